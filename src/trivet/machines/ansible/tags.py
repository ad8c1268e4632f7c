# SPDX-License-Identifier: GPL-3.0-or-later
"""The tags that select parts of a playbook. Ansible takes any word for one, runs nothing, and reports success."""

from __future__ import annotations

from pathlib import Path

import yaml

from trivet.paths import collection_root

IMPORT = "ansible.builtin.import_playbook"


def tags_of(playbook: str) -> set[str]:
    """The tags of the plays and tasks of a playbook below playbooks/, and of those that it imports."""
    return _tags(collection_root() / "playbooks" / playbook) - {"always"}


def _tags(path: Path) -> set[str]:
    found: set[str] = set()
    for play in yaml.safe_load(path.read_bytes()):
        if IMPORT in play:
            found |= _tags(path.parent / play[IMPORT])
        found |= {item["tags"] for item in (play, *play.get("tasks", ())) if "tags" in item}
    return found
