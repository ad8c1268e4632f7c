# SPDX-License-Identifier: GPL-3.0-or-later
"""Inside of the application that serves: its shell, database, mounts, crons and logs, by a node of the environment."""
