---
# Loads the collection's shared variables. Every other file here overrides them.
plugin: trivet.commerce.shared
