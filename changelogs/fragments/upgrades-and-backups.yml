---
bugfixes:
  - branches - an environment created by an earlier Trivet accepts pushes again. Its next deploy updates its agent.
  - backup - ``status`` lists tables that are not InnoDB, because a backup of three nodes may lack their rows.
  - restore - rejects the binary logs of a member that restarted its transaction numbering, instead of silently missing changes.
  - secrets - are no longer written to disk in plain text before they are encrypted.
  - grid machine - gets the Trivet that pip installed, not a package of the same name from a registry.
  - project check - warns of a size in ``php.ini`` that PHP reads as bytes, such as ``2GB``.
