# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The apt configuration for the inventory's package sources."""

from __future__ import annotations

DOCUMENTATION = r"""
name: package_sources
author: Trivet (@trivet)
version_added: 0.2.0
short_description: The apt configuration for C(php_source) and C(database_source)
description:
  - Validates both settings, and verifies each key against its fingerprint. It fails if one does not match.
  - The key of a preset is downloaded on the controller when it is first needed.
  - The suite is the Debian release of the host.
options:
  release:
    description: Another Debian release than the host's, for an upgrade.
    type: str
"""

EXAMPLES = r"""
- name: Write the package sources
  trivet.commerce.files:
    files: "{{ lookup('trivet.commerce.package_sources').files }}"
"""

RETURN = r"""
_raw:
  description:
    - One dictionary. C(files) and C(absent) are as M(trivet.commerce.files) takes them.
    - C(sources) has, for each source, C(setting), C(address), C(host), C(suite), C(component), C(key) in base64,
      C(packages) that it must have with the start of their version, and C(checksums) as C(sha256sum) prints them.
  type: list
  elements: dict
"""

import base64
import dataclasses
import hashlib
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import inventory_source, module, own, seen_release

SERIES = "database_series"
RELEASE = "base_debian_release"


class LookupModule(LookupBase):
    """Called without terms."""

    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, Any]]:
        """The configuration for this host."""
        self.set_options(var_options=variables, direct=kwargs)
        variables = variables or {}
        model = module("trivet.model.package_sources")
        settings = {name: variables[name] for name in (*model.SETTINGS, SERIES) if name in variables}
        values = {name: self._templar.template(settings[name]) for name in own(settings)}
        if release := self.get_option("release") or seen_release(variables) or variables.get(RELEASE):
            values[RELEASE] = self._templar.template(release)
        try:
            sources = {
                source: source.apt_files() for source in model.configured_sources(values, inventory_source(variables))
            }
        except module("trivet.errors").InputError as error:
            raise AnsibleLookupError("; ".join(filter(None, (error.message, error.next_command)))) from None
        files = {path: content for of_source in sources.values() for path, content in of_source.items()}
        paths = [path for setting in model.SETTINGS for path in dataclasses.astuple(model.apt_paths(setting))]
        return [
            {
                "files": [_file(path, content) for path, content in files.items()],
                "absent": [path for path in paths if path not in files],
                "sources": [_description(source, of_source) for source, of_source in sources.items()],
            }
        ]


def _file(path: str, content: bytes) -> dict[str, str]:
    if path.endswith(".gpg"):
        return {"dest": path, "content_base64": base64.b64encode(content).decode()}
    return {"dest": path, "content": content.decode()}


def _description(source: Any, files: dict[str, bytes]) -> dict[str, Any]:
    return {
        **{name: getattr(source, name) for name in ("setting", "address", "host", "suite", "component")},
        "key": base64.b64encode(source.public_key()).decode(),
        "packages": source.required_packages,
        "checksums": [f"{hashlib.sha256(content).hexdigest()}  {path}" for path, content in files.items()],
    }
