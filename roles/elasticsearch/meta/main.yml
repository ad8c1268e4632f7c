---
# SPDX-License-Identifier: GPL-3.0-or-later
galaxy_info:
  role_name: elasticsearch
  author: Trivet
  description: Deprecated name of the search role
  license: GPL-3.0-or-later
  min_ansible_version: "2.19"
dependencies: [{role: trivet.commerce.former_names}]
