---
bugfixes:
  - rolling changes - a halted restart, patch, upgrade or replacement no longer suggests ``rollback``, which it refuses.
  - status - an unreachable node names the page on outages.
  - chaos - the sum no longer counts scenarios that the lab cannot have as passed.
