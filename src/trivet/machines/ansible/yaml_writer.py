# SPDX-License-Identifier: GPL-3.0-or-later
"""Serialize YAML for an inventory, and verify that it parses back to the same data."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from trivet.errors import InputError
from trivet.user_input import size_limit_error

UNSAFE = "!unsafe"


class Literal(str):
    """A value that a user typed. Ansible must not evaluate ``{{``, ``{%`` or ``{#`` in it."""

    __slots__ = ()


class Loader(yaml.CSafeLoader):
    """Load a variables file with libyaml, as Ansible does."""


class _Dumper(yaml.CSafeDumper):
    pass


def _represent(dumper: yaml.CSafeDumper, value: Literal) -> yaml.Node:
    # Only where needed: earlier releases of Trivet cannot read the tag.
    if re.search(r"\{[{%#]", value):
        return dumper.represent_scalar(UNSAFE, "".join(value), style='"')
    return dumper.represent_str("".join(value))


Loader.add_constructor(UNSAFE, lambda _loader, node: Literal(node.value))
_Dumper.add_representer(Literal, _represent)


def dump_yaml(content: Mapping[str, Any], path: Path, header: str) -> str:
    """Serialize ``content`` so that Ansible reads it back unchanged.

    Args:
        path: The destination, for error messages.
        header: Text to prepend.

    Raises:
        InputError: A value has a character that YAML cannot represent, or the result is too large.
    """
    data = dict(content)
    for allow_unicode in (True, False):
        try:
            text = header + yaml.dump(data, Dumper=_Dumper, sort_keys=True, allow_unicode=allow_unicode)
            if size_error := size_limit_error(len(text.encode())):
                raise InputError(f"with this value {path} {size_error}; nothing was written")
            if yaml.load(text, Loader=Loader) == data:
                return text
        except (yaml.YAMLError, UnicodeError):
            continue
    raise InputError(f"{path}: a value has characters that YAML cannot represent; nothing was written")
