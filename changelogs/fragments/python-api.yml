---
minor_changes:
  - Python API - ``Environment`` can deploy, back up, restore and sync, and gives access to the database, mounts, variables, crons, cache and metrics.
  - Python API - ``Lab``, ``Grid``, ``Branch``, ``create_inventory`` and ``run_probe`` are new. ``trivet.api.types`` has the arguments and results.
  - environment list - ``--json`` also reports ``machine``, ``lost`` and ``warnings``.
