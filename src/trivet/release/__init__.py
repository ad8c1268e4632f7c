# SPDX-License-Identifier: GPL-3.0-or-later
"""Application releases: project files, builds and runtime configuration."""
