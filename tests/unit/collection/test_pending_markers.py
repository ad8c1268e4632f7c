# SPDX-License-Identifier: GPL-3.0-or-later
"""A step that follows a change of files must survive a failure in between, so it depends on a marker on the node."""

from __future__ import annotations

import re

import yaml

from tests.unit.collection.tasks import flatten
from trivet.paths import collection_root

CHANGED = re.compile(r"changed_files|is changed|\.changed\b")


def test_no_step_depends_on_a_change_in_the_same_run():
    found = {
        (file.parents[1].name, task["name"])
        for file in collection_root().glob("roles/*/tasks/*.yml")
        for task in flatten(yaml.safe_load(file.read_text()))
        for value in (task.get("when"), task.get("vars"), task.get("trivet.commerce.unit"))
        if CHANGED.search(str(value)) and "ansible_check_mode" not in str(value)
    }
    # Every installation and patch fetches the lists again.
    assert found == {("base", "Fetch the package lists of the changed sources")}
