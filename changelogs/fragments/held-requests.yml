---
bugfixes:
  - deploy - after a hold, held requests were served after newer ones, and could wait three times as long as the hold.
  - converge - HAProxy is no longer reloaded because a certificate was renewed.
  - files - glusterd starts after the brick's disk is mounted, also with ``nofail``. After the next converge, GlusterFS has a pending restart.
  - status - with a single node, a pending restart no longer suggests ``trivet node restart``, which needs three nodes.
