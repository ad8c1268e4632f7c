---
bugfixes:
  - deploy - after a hold, requests that had waited were served after newer ones, and could wait three times as long as the hold.
  - converge - HAProxy is no longer reloaded because a certificate was renewed.
  - files - glusterd starts after the brick's disk is mounted, also with ``nofail``. After the next converge, GlusterFS waits for a restart.
  - status - on one node, a pending restart no longer advises ``trivet restart``, which needs three nodes.
