---
# Written once by `trivet lab up`, and yours from then on: docs/how-to/push.md
trivet_projects:
  shop:
    branches: {production: old}
    integration: true
    keys: [{name: lab, key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f}]
