---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - logs - ``trivet logs`` takes several logs, ``--since`` and ``--grep``, and filters on the nodes. In Python, use ``LogReader``. Converge
    first, or redeploy a branch environment.
bugfixes:
  - logs - ``--follow`` missed the ``php`` and ``worker`` lines of later deploys, and reported a failed node only at the end.
  - logs - a log on the shared volume was printed once per node, and time zones were ignored when merging.
  - logs - a symlink among the application's logs was read as root. It is now omitted.
