# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``bin/test`` does before and after a part."""
