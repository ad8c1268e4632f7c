# SPDX-License-Identifier: GPL-3.0-or-later
"""Branch environments (Integration): one set of unprivileged containers per Git branch, on the grid machine."""
