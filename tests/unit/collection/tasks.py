# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the task files of the roles."""

from __future__ import annotations


def flatten(tasks):
    for task in tasks or ():
        yield from flatten([*task["block"], *task.get("rescue", ())]) if "block" in task else [task]
