---
minor_changes:
  - command line - commands are grouped under 37 names, such as ``trivet node restart`` and ``trivet rollout resume``.
    The earlier spellings still work; see ``docs/reference/earlier-versions.md``.
  - messages, help, console and manual use standard terms. JSON keys and values for steps and states are unchanged.
  - converge - comments in generated configuration files changed. The first converge after the upgrade reloads services,
    and ``trivet status`` shows a pending restart for the clustered ones. That restart can wait.
bugfixes:
  - web scale-out, web scale-in - the prompt warns if ``--probe`` will place real orders.
