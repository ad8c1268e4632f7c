---
# What every Trivet environment shares comes with the collection. Every other file here wins over it.
plugin: trivet.commerce.shared
