---
bugfixes:
  - A converge no longer fails with a traceback when systemd takes more than 3 s to report the state of MariaDB.
