# SPDX-License-Identifier: GPL-3.0-or-later
"""Service specs: the ports, paths, units and backends of each service, shared by agent, controller and roles."""
