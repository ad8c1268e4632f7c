---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - rollout - an error that suggests a command of its own, such as ``trivet status``, now also says how to continue the halted rollout.
