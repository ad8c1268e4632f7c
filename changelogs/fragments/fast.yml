---
minor_changes:
  - rolling changes - a node serves again before its search engine has started. If the engine does not start, the change halts in ``soak`` instead of ``start``.
  - every command - keeps the listing of an unchanged inventory, encrypted, instead of asking Ansible again.
  - search - starts with a larger metaspace. After the next converge, ``trivet status`` notes that it waits for a restart.
  - haproxy - ``haproxy_silent_node_seconds`` (3) bounds the wait of a request for a node without power.
  - converge - ``--tags`` runs single roles.
  - deploy - takes half as long with a small application.
  - rolling changes - a gateway address comes home in ``soak`` instead of ``undrain``, and the writer need not watch its workers for ten seconds.
  - search - OpenSearch starts one Java instead of seven while its options stay the same.
  - branch - a new environment answers sooner, and waiting for its services takes less processor time.
bugfixes:
  - build - a push waited for a minute while the grid machine built the image for the proof of a backup.
  - probe - the mix ``toolkit`` abandoned no cart, which made a shop look faster. The operation ``abandoned-cart`` does.
  - files - a file that another node had just replaced failed with a stale handle for up to a second. Converge before the next deploy or rollback.
  - site.yml - ``--tags`` left web nodes out.
  - rolling changes - no node is stopped while the search engine of another node is in no cluster.
  - haproxy - a stop waits only for connections that are established.
