# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the health report of an environment from the parts of all services.

``collect`` gathers the local node's facts, ``facts`` parses them, and ``assess`` evaluates those of all nodes. Standard
library only.
"""
