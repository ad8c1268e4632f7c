# SPDX-License-Identifier: GPL-3.0-or-later
"""YAML that Trivet writes into an inventory: read back before it takes an older file's place."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from trivet.errors import InputError
from trivet.user_input import too_large


def yaml_of(content: Mapping[str, Any], path: Path, head: str) -> str:
    """A content as text that Ansible reads as the same content.

    Args:
        content: keys and plain values.
        path: of the file that it is for.
        head: what the text begins with.

    Raises:
        InputError: there is no such text, since a value has a character that YAML cannot hold, or it is too large.
    """
    wanted = dict(content)
    for readable in (True, False):
        try:
            text = head + yaml.dump(wanted, Dumper=yaml.CSafeDumper, sort_keys=True, allow_unicode=readable)
            if why := too_large(len(text.encode())):
                raise InputError(f"with this value {path} {why}; nothing was written")
            # As Ansible does, which has libyaml read its files.
            if yaml.load(text, Loader=yaml.CSafeLoader) == wanted:
                return text
        except (yaml.YAMLError, UnicodeError):
            continue
    raise InputError(f"{path}: a value has characters that no file of variables can hold; nothing was written")
