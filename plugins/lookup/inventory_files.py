# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lookup for the unmodified files of this run's inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
name: inventory_files
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Read the unmodified files of this run's inventory
description:
  - Returns the inventory and the files in its C(group_vars) and C(host_vars).
  - If the run has several inventories, the last one is used.
  - Signing keys in its directory that C(php_source) or C(database_source) refer to are included.
  - Vault files stay encrypted, whereas the C(file) lookup would decrypt them.
options:
  _terms:
    description: The destination directory on the node.
    required: true
"""

EXAMPLES = r"""
- name: Keep a copy of the inventory
  trivet.commerce.files:
    files: "{{ query('trivet.commerce.inventory_files', '/var/lib/inventory') }}"
"""

RETURN = r"""
_raw:
  description: One entry for M(trivet.commerce.files) per file, readable only by its owner.
  type: list
  elements: dict
"""

import base64
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

SUFFIXES = (".yml", ".yaml", ".ini")


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, str]]:
        self.set_options(var_options=variables, direct=kwargs)
        if len(terms) != 1:
            raise AnsibleLookupError("inventory_files takes one term, the destination directory")
        sources = [Path(str(item)) for item in (variables or {}).get("ansible_inventory_sources", [])]
        # Use the last inventory that is a path; a host list on the command line is not.
        source = next((path for path in reversed(sources) if path.exists()), None)
        if source is None:
            return []
        directory = source if source.is_dir() else source.parent
        candidates = [*(directory.iterdir() if source.is_dir() else [source])]
        candidates += [path for name in ("group_vars", "host_vars") for path in (directory / name).rglob("*")]
        paths = sorted(path for path in candidates if path.is_file() and path.suffix in SUFFIXES)
        contents = {path: {"content": path.read_text(encoding="utf-8")} for path in paths}
        for key in module("trivet.model.package_sources").key_files(variables or {}, source).values():
            if key.is_file() and key.is_relative_to(directory) and ".." not in key.parts:
                contents[key] = {"content_base64": base64.b64encode(key.read_bytes()).decode()}
        return [
            {"dest": str(Path(str(terms[0]), path.relative_to(directory))), **content, "mode": "0600"}
            for path, content in contents.items()
        ]
