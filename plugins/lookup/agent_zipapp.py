# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lookup that builds the agent's zip application on the controller."""

from __future__ import annotations

DOCUMENTATION = r"""
name: agent_zipapp
author: Trivet (@trivet)
version_added: 0.1.0
short_description: The node agent as a zip application, in base64
description:
  - Packs C(trivet.node), which uses only the standard library, into a zip application.
  - The source is the collection's C(src/trivet), or else the installed Python package C(trivet).
  - The archive is reproducible, so the file on a node changes only when the agent does.
options: {}
"""

EXAMPLES = r"""
- name: Install the agent
  trivet.commerce.files:
    files:
      - content_base64: "{{ lookup('trivet.commerce.agent_zipapp') }}"
        dest: /usr/local/lib/trivet/agent.pyz
"""

RETURN = r"""
_raw:
  description: The zip application in base64.
  type: list
  elements: str
"""

import base64
import importlib.util
from pathlib import Path
from types import ModuleType
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import package_root


def load_archive_module(root: Path) -> ModuleType:
    """Load ``trivet.node.agent.archive`` by path, because the package may not be importable."""
    spec = importlib.util.spec_from_file_location("trivet_agent_archive", root / "node/agent/archive.py")
    if spec is None or spec.loader is None:
        raise AnsibleLookupError(f"{root}/node/agent/archive.py cannot be loaded")
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[str]:
        self.set_options(var_options=variables, direct=kwargs)
        if terms:
            raise AnsibleLookupError("agent_zipapp takes no terms")
        root = package_root()
        return [base64.b64encode(load_archive_module(root).build(root)).decode("ascii")]
