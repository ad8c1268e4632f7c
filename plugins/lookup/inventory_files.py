# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The files of the inventory of this run, as they are."""

from __future__ import annotations

DOCUMENTATION = r"""
name: inventory_files
author: Trivet (@trivet)
version_added: 0.2.0
short_description: The files of the inventory of this run, as they are
description:
  - Gives the inventory, and what C(group_vars) and C(host_vars) beside it have.
  - Of several inventories it is the last one.
  - Signing keys in its folder, which C(php_source) and C(database_source) name, are included.
  - What is encrypted by C(ansible-vault) stays so. The lookup C(file) would decrypt it.
options:
  _terms:
    description: The folder of the node that they go to.
    required: true
"""

EXAMPLES = r"""
- name: Keep a copy of the inventory
  trivet.commerce.files:
    files: "{{ query('trivet.commerce.inventory_files', '/var/lib/inventory') }}"
"""

RETURN = r"""
_raw:
  description: For each file a dictionary as M(trivet.commerce.files) takes it. Only its owner may read it.
  type: list
  elements: dict
"""

import base64
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

ENDINGS = (".yml", ".yaml", ".ini")


class LookupModule(LookupBase):
    """Called with the folder that they go to."""

    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, str]]:
        """Read the files of the folder that the run's inventory is in."""
        self.set_options(var_options=variables, direct=kwargs)
        if len(terms) != 1:
            raise AnsibleLookupError("inventory_files takes a folder")
        sources = [Path(str(item)) for item in (variables or {}).get("ansible_inventory_sources", [])]
        # Of several the last one wins. A list of hosts on the command line is no file.
        source = next((path for path in reversed(sources) if path.exists()), None)
        if source is None:
            return []
        folder = source if source.is_dir() else source.parent
        found = [*(folder.iterdir() if source.is_dir() else [source])]
        found += [path for name in ("group_vars", "host_vars") for path in (folder / name).rglob("*")]
        paths = sorted(path for path in found if path.is_file() and path.suffix in ENDINGS)
        contents = {path: {"content": path.read_text(encoding="utf-8")} for path in paths}
        for key in module("trivet.model.package_sources").key_files(variables or {}, source).values():
            if key.is_file() and key.is_relative_to(folder) and ".." not in key.parts:
                contents[key] = {"content_base64": base64.b64encode(key.read_bytes()).decode()}
        return [
            {"dest": str(Path(str(terms[0]), path.relative_to(folder))), **content, "mode": "0600"}
            for path, content in contents.items()
        ]
