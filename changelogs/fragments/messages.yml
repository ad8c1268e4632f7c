---
bugfixes:
  - rollout - a halted restart, patch, upgrade or replacement no longer suggests ``rollback``, which it does not support.
  - status - for an unreachable node, the output refers to the documentation on outages.
  - test chaos - the summary no longer counts scenarios that the lab cannot run as passed.
