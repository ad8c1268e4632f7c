---
removed_features:
  - >-
    roles - the verbs ``drain`` and ``undrain``, and ``hand_over`` of ``gateway``: nodes are drained by ``trivet-agent drain``, and
    a gateway address is moved by the commands of ``docs/how-to/by-hand.md``. With them go their settings
    (``*_drain_timeout``, ``*_drain_owner``, ``*_drain_expires``, ``search_green_timeout``, ``gateway_connections_timeout_seconds``),
    ``haproxy_node_address``, which nothing read, and ``database_databases``, which nobody set.
  - collection - ``ansible.posix`` and ``amazon.aws`` are no dependencies any more; the latter is needed by provider ``aws`` alone.
breaking_changes:
  - >-
    roles - the verbs ``early``, ``begin`` and ``begin_stop`` are ``bootstrap``, ``start_async`` and ``stop_async`` now;
    ``docs/internals/contracts.md`` has the whole list.
  - >-
    roles - ``database_start_timeout``, ``database_stop_timeout``, ``redis_start_timeout``, ``redis_role_wait`` and
    ``search_start_timeout`` end with ``_seconds`` now, and ``database_drain_owner``, ``database_drain_expires``,
    ``search_drain_owner`` and ``search_drain_expires`` are ``*_disable_owner`` and ``*_disable_expires_seconds``.
