# SPDX-License-Identifier: GPL-3.0-or-later
"""List a playbook's tags for validation: given an unknown tag, Ansible runs nothing and reports success."""

from __future__ import annotations

from pathlib import Path

import yaml

from trivet.paths import collection_root

IMPORT = "ansible.builtin.import_playbook"


def playbook_tags(playbook: str | Path) -> set[str]:
    """Return the tags of the plays and tasks in a playbook under playbooks/, including imported playbooks."""
    path = collection_root() / "playbooks" / playbook
    tags: set[str] = set()
    for play in yaml.safe_load(path.read_bytes()):
        if IMPORT in play:
            tags |= playbook_tags(path.parent / play[IMPORT])
        tags |= {item["tags"] for item in (play, *play.get("tasks", ())) if "tags" in item}
    return tags - {"always"}
