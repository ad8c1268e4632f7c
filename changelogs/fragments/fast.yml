---
minor_changes:
  - rollout - a node returns to service before its search engine has started. If the engine does not start, the rollout halts in the
    step ``soak`` instead of ``start``.
  - all commands - the listing of an unchanged inventory is cached, encrypted, instead of being read from Ansible again.
  - search - starts with a larger metaspace. After the next converge, ``trivet status`` shows a pending restart.
  - haproxy - ``haproxy_silent_node_seconds`` (default 3) limits how long a request waits for a node that has lost power.
  - converge - ``--tags`` runs individual roles.
  - deploy - takes half as long with a small application.
  - rollout - a gateway address returns to its node in the step ``soak`` instead of ``undrain``, and the writer no longer monitors
    its workers for ten seconds.
  - search - OpenSearch starts one JVM instead of seven if its options are unchanged.
  - environment create - a new environment responds sooner, and waiting for its services uses less CPU time.
bugfixes:
  - build - a push no longer waits for a minute while the grid machine builds the image for backup verification.
  - test probe - the mix ``toolkit`` never abandoned a cart, which made a shop look faster. It now uses the operation ``abandoned-cart``.
  - files - reading a file that another node had just replaced failed with a stale handle for up to a second. Converge before the next deploy or rollback.
  - site.yml - ``--tags`` no longer skips web nodes.
  - rollout - no node is stopped while another node's search engine is outside the cluster.
  - haproxy - stopping waits only for established connections.
