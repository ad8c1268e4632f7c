# SPDX-License-Identifier: GPL-3.0-or-later
"""A release of an application: its project files, its build, and the configuration that it runs with."""
