# SPDX-License-Identifier: GPL-3.0-or-later
"""The node agent, ``trivet-agent``. The role ``agent`` installs it as a zipapp."""
