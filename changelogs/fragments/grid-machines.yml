---
minor_changes:
  - >-
    trivet - branch environments live on several machines: further hosts of the group ``trivet_grid`` take them. ``trivet grid`` lists the
    machines, and ``trivet grid evacuate`` empties one for maintenance. Where one is lost, its environments start elsewhere from their last
    copy (``docs/how-to/branches.md``).
  - >-
    role grid - ``grid_replicate_hours`` says how often another machine gets a copy of the data of each branch environment.
  - >-
    trivet lab up - ``--grid-machines`` makes several grid machines.
