---
plugin: trivet.commerce.lab
lab: old
