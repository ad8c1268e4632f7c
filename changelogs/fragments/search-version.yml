---
breaking_changes:
  - >-
    role search - nodes of Debian 13 get OpenSearch 3.8.0 by default. Set ``search_version: 2.19.4`` to keep the former one
    (``docs/how-to/set-up.md``).
minor_changes:
  - >-
    trivet deploy - a project that asks for a newer MariaDB, Redis, Valkey, OpenSearch or RabbitMQ than the nodes have is refused, with the
    release of Debian that has it.
  - packaging/search/build - ``--version`` names a version of the engine.
bugfixes:
  - role search - a rotation brings the version of ``search_version``; it restarted the former one.
  - role search - ``trivet patch`` leaves the engine of the vendor's apt source at ``search_version``.
