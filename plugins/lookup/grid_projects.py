# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lookup that validates the grid machine's projects."""

from __future__ import annotations

DOCUMENTATION = r"""
name: grid_projects
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Validate and normalize C(trivet_projects)
description:
  - Uses the validation of the Python package C(trivet), so the command and the playbooks reject the same input.
options:
  _terms:
    description: The value of C(trivet_projects).
    required: true
"""

EXAMPLES = r"""
- name: Check the projects
  ansible.builtin.set_fact:
    projects: "{{ lookup('trivet.commerce.grid_projects', trivet_projects) }}"
"""

RETURN = r"""
_raw:
  description:
    - One dictionary. C(projects) maps each name to its C(branches), C(pushers), C(roles) and any C(previews). C(keys)
      lists each SSH key once, with its C(name). C(roles) lists the valid roles.
  type: list
  elements: dict
"""

from dataclasses import asdict
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, Any]]:
        self.set_options(var_options=variables, direct=kwargs)
        if len(terms) != 1:
            raise AnsibleLookupError("grid_projects takes one term, the value of trivet_projects")
        projects = module("trivet.model.projects")
        try:
            validated = projects.projects_of(terms[0], "the inventory")
        except module("trivet.errors").InputError as error:
            raise AnsibleLookupError(error.message) from error
        return [
            {
                "projects": {
                    name: {
                        "branches": dict(project.branches),
                        "pushers": list(project.pushers),
                        "integration": project.integration,
                        "origin": project.origin,
                        "roles": {name: dict(user_roles) for name, user_roles in project.roles.items()},
                        **({"previews": asdict(project.previews)} if project.previews else {}),
                    }
                    for name, project in validated.items()
                },
                "roles": list(module("trivet.model.roles").ROLES),
                "keys": [
                    {"name": name, "key": key}
                    for name, key in dict.fromkeys(pair for project in validated.values() for pair in project.keys)
                ],
            }
        ]
