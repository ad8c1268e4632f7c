# SPDX-License-Identifier: GPL-3.0-or-later
"""MariaDB with Galera: every node holds all data, and one node is the writer."""
