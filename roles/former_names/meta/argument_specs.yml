---
# SPDX-License-Identifier: GPL-3.0-or-later
argument_specs:
  main:
    short_description: What plays need that were written for an earlier Trivet
    options: {}
