---
# Created by `trivet lab up` and never overwritten. See docs/how-to/push.md
trivet_projects:
  shop:
    branches: {production: old}
    integration: true
    keys: [{name: lab, key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f}]
