---
minor_changes:
  - status - a healthy environment is reported from the healers' cached facts, with their age (``age_seconds``). ``--fresh`` collects all facts again.
  - Python API - ``status`` and ``watch`` use cached facts with ``fresh=False``.
  - console - no longer requests the GlusterFS heal report from every node every five seconds.
