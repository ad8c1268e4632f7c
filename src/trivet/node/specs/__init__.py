# SPDX-License-Identifier: GPL-3.0-or-later
"""The ports, paths, units and backends of each service, which agent, controller and roles all read."""
