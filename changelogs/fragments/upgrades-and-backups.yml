---
bugfixes:
  - branches - an environment of an earlier Trivet takes pushes again. Its next deploy updates its agent.
  - backup - ``status`` names tables that are not InnoDB, since a backup of three nodes may lack their rows.
  - restore - refuses binary logs of a member that numbered its changes anew, instead of missing changes.
  - secrets - are no longer written to disk in plain text before they are encrypted.
  - grid machine - gets the Trivet that pip installed, and no package of that name from a registry.
  - project check - warns of a size in ``php.ini`` that PHP reads as bytes, such as ``2GB``.
