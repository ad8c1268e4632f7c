# SPDX-License-Identifier: GPL-3.0-or-later
"""YAML that Trivet writes into an inventory: read back before it takes an older file's place."""

from __future__ import annotations

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import yaml

from trivet.errors import InputError
from trivet.user_input import too_large

UNSAFE = "!unsafe"


class Literal(str):
    """A value that a user typed. Ansible must not evaluate ``{{``, ``{%`` or ``{#`` in it."""

    __slots__ = ()


class Loader(yaml.CSafeLoader):
    """Reads a file of variables with libyaml, as Ansible does."""


class _Dumper(yaml.CSafeDumper):
    pass


def _represent(dumper: yaml.CSafeDumper, value: Literal) -> yaml.Node:
    # Only where needed: earlier releases of Trivet cannot read the tag.
    if re.search(r"\{[{%#]", value):
        return dumper.represent_scalar(UNSAFE, "".join(value), style='"')
    return dumper.represent_str("".join(value))


Loader.add_constructor(UNSAFE, lambda _loader, node: Literal(node.value))
_Dumper.add_representer(Literal, _represent)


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
            text = head + yaml.dump(wanted, Dumper=_Dumper, sort_keys=True, allow_unicode=readable)
            if why := too_large(len(text.encode())):
                raise InputError(f"with this value {path} {why}; nothing was written")
            if yaml.load(text, Loader=Loader) == wanted:
                return text
        except (yaml.YAMLError, UnicodeError):
            continue
    raise InputError(f"{path}: a value has characters that no file of variables can hold; nothing was written")
