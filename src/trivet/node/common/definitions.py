# SPDX-License-Identifier: GPL-3.0-or-later
"""Dumps of triggers and routines as text. mariadb-dump writes each in the character set that it was created in."""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence

_CLIENT_CHARSET = re.compile(rb"(?m)^(/\*!\d+ SET character_set_client += )(\w+)(?= \*/)")


def in_base64(dump: Sequence[str]) -> list[str]:
    """A command that prints a dump for :func:`as_text`."""
    return ["bash", "-o", "pipefail", "-c", '"$@" | base64', "bash", *dump]


def as_text(output: str) -> str:
    """The same definitions, for a client that sends UTF-8.

    Raises:
        ValueError: One cannot be converted.
    """
    head, *rest = _CLIENT_CHARSET.split(base64.b64decode(output))
    parts = [head.decode()]
    for statement, name, body in zip(rest[::3], rest[1::3], rest[2::3], strict=True):
        try:
            parts.append((statement + name + body).decode())
        except UnicodeDecodeError:
            try:
                # MariaDB's latin1 is Windows-1252.
                parts.append(f"{statement.decode()}utf8mb4{body.decode(name.decode().replace('latin1', 'cp1252'))}")
            except (LookupError, UnicodeDecodeError) as problem:
                raise ValueError(f"a trigger or routine in {name.decode()} cannot be converted to UTF-8") from problem
    return "".join(parts)
