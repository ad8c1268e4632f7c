---
# SPDX-License-Identifier: GPL-3.0-or-later
security_fixes:
  - logs - a log directory with a symbolic link below its mount is no longer read. A contributor could read other logs of a node as root.
