# SPDX-License-Identifier: GPL-3.0-or-later
"""Generators for bin/docs: whole pages, and blocks inside manually maintained pages.

Each function in ``WHOLE_PAGES`` returns page texts by path. A block is the text between
``<!-- bin/docs: NAME ARGUMENT… -->`` and ``<!-- end -->``. ``BLOCKS`` maps each NAME to a function that takes the
arguments and returns the text, which may be a table or an inline value.
"""
