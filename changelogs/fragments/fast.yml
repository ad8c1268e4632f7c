---
minor_changes:
  - rolling changes - a node serves again before its search engine has started. If the engine does not start, the change halts in ``soak`` instead of ``start``.
  - every command - keeps the listing of an unchanged inventory, encrypted, instead of asking Ansible again.
  - search - starts with a larger metaspace. After the next converge, ``trivet status`` notes that it waits for a restart.
  - haproxy - ``haproxy_silent_node_seconds`` (3) bounds the wait of a request for a node without power.
bugfixes:
  - rolling changes - no node is stopped while the search engine of another node is in no cluster.
  - haproxy - a stop waits only for connections that are established.
