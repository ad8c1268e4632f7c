# Application variables, managed by `trivet variable`. You can also edit this file by hand.
---
trivet_variables:
  env:PHONE: '0612345670'
