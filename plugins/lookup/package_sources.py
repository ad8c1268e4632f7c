# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""The apt configuration for the inventory's package sources."""

from __future__ import annotations

DOCUMENTATION = r"""
name: package_sources
author: Trivet (@trivet)
version_added: 0.3.0
short_description: The apt configuration for C(php_source) and C(database_source)
description:
  - Validates both settings, and verifies each key against its fingerprint. It fails if one does not match.
  - The key of a preset is downloaded on the controller on first use.
  - The suite is the Debian release of the host.
options:
  release:
    description: Debian release to use instead of the host's, for an upgrade.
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
    - One dictionary. C(files) and C(absent) are arguments for M(trivet.commerce.files).
    - Each entry of C(sources) has C(setting), C(address), C(host), C(suite), C(component), C(key) in base64, the
      required C(packages) with their version prefixes, and C(checksums) in C(sha256sum) format.
  type: list
  elements: dict
"""

import base64
import dataclasses
import hashlib
from typing import Any

from ansible.errors import AnsibleLookupError
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import (
    detected_release,
    inventory_source,
    module,
    user_set_names,
)

SERIES = "database_series"
RELEASE = "base_debian_release"


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, Any]]:
        self.set_options(var_options=variables, direct=kwargs)
        variables = variables or {}
        model = module("trivet.model.package_sources")
        settings = {name: variables[name] for name in (*model.SETTINGS, SERIES) if name in variables}
        values = {name: self._templar.template(settings[name]) for name in user_set_names(settings)}
        if release := self.get_option("release") or detected_release(variables) or variables.get(RELEASE):
            values[RELEASE] = self._templar.template(release)
        try:
            sources = {
                source: source.apt_files() for source in model.configured_sources(values, inventory_source(variables))
            }
        except module("trivet.errors").InputError as error:
            raise AnsibleLookupError("; ".join(filter(None, (error.message, error.next_command)))) from None
        files = {path: content for source_files in sources.values() for path, content in source_files.items()}
        paths = [path for setting in model.SETTINGS for path in dataclasses.astuple(model.apt_paths(setting))]
        return [
            {
                "files": [_file(path, content) for path, content in files.items()],
                "absent": [path for path in paths if path not in files],
                "sources": [_description(source, source_files) for source, source_files in sources.items()],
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
