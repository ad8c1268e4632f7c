---
# The embedded lab: nodes, addresses and secrets come from the state that `trivet lab up` writes.
plugin: trivet.commerce.lab
lab: lab
