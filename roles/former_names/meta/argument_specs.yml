---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: Support plays written for earlier Trivet versions
    options: {}
