# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Ports, paths and names of the services, as they hold for the host that asks."""

from __future__ import annotations

DOCUMENTATION = r"""
name: contract
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Ports, paths and names of the services
description:
  - What the services rely on of each other, from their contracts (C(src/trivet/node/specs)).
  - A setting has the value of the variable of its name, else the contract's default. Set it in the inventory, for all
    nodes alike. Everything else is fixed.
  - Which Debian it has a node knows better than C(base_debian_release), once M(trivet.commerce.node_facts) has looked.
    In the middle of an upgrade the nodes differ in it, and in all that follows from it.
options:
  _terms:
    description:
      - Names of ports, paths and other terms, or C(settings), C(backends), C(firewall), C(reserved_ports), C(units).
      - Without any, a dictionary of everything.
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
  description: The values asked for, or one dictionary.
  type: list
"""

from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import own, registry, seen_release


class LookupModule(LookupBase):
    """Called with names, or without."""

    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[Any]:
        """The values that hold for this host."""
        self.set_options(var_options=variables, direct=kwargs)
        contracts = registry()
        variables = variables or {}
        given = {name: variables[name] for name in contracts.SETTINGS if name in variables}
        values = {name: self._value(given[name]) for name in own(given)}
        try:
            found = contracts.for_roles(contracts.terms_on(values, seen_release(variables)))
        except ValueError as problem:
            raise AnsibleLookupError(str(problem)) from problem
        unknown = [name for name in terms if name not in found]
        if unknown:
            raise AnsibleLookupError(f"no contract has {', '.join(map(str, unknown))}")
        return [found[name] for name in terms] if terms else [found]

    def _value(self, value: Any) -> Any:
        return self._templar.template(value)
