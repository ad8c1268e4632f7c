# SPDX-License-Identifier: GPL-3.0-or-later
"""The use cases of the guard: build rules from input, apply them, and report on requests."""
