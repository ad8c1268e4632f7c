# Variables of the application, for `trivet variable`; edit them by hand as you like.
---
trivet_variables:
  env:PHONE: '0612345670'
