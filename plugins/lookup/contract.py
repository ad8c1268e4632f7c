# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lookup for the ports, paths and names of the services on the current host."""

from __future__ import annotations

DOCUMENTATION = r"""
name: contract
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Ports, paths and names of the services
description:
  - Returns values from the service specs (C(src/trivet/node/specs)).
  - A setting has the value of the variable with the same name, or else its default. Set it in the inventory for all
    nodes. All other values are fixed.
  - After M(trivet.commerce.node_facts) has run, the node's actual Debian release overrides C(base_debian_release).
    During an upgrade, the release and the values that depend on it differ between nodes.
options:
  _terms:
    description:
      - Names of ports, paths or other values, or C(settings), C(backends), C(firewall), C(reserved_ports), C(units).
      - Without terms, the lookup returns a dictionary of all values.
    type: list
    elements: str
"""

EXAMPLES = r"""
redis_cache_port: "{{ lookup('trivet.commerce.contract', 'redis_cache_port') }}"

# In a template:
# {% set contract = lookup('trivet.commerce.contract') %}
# bind 127.0.0.1:{{ contract.backends.db_writer.local }}
"""

RETURN = r"""
_raw:
  description: The requested values, or one dictionary.
  type: list
"""

from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import detected_release, registry, user_set_names


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[Any]:
        self.set_options(var_options=variables, direct=kwargs)
        specs = registry()
        variables = variables or {}
        raw_values = {name: variables[name] for name in specs.SETTINGS if name in variables}
        values = {name: self._value(raw_values[name]) for name in user_set_names(raw_values)}
        try:
            resolved = specs.for_roles(specs.terms_on(values, detected_release(variables)))
        except ValueError as error:
            raise AnsibleLookupError(str(error)) from error
        unknown = [name for name in terms if name not in resolved]
        if unknown:
            raise AnsibleLookupError(f"no service spec defines {', '.join(map(str, unknown))}")
        return [resolved[name] for name in terms] if terms else [resolved]

    def _value(self, value: Any) -> Any:
        return self._templar.template(value)
