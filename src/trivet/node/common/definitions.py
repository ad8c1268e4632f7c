# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert dumps of triggers and routines to UTF-8. mariadb-dump writes each in its original character set."""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence

_CLIENT_CHARSET = re.compile(rb"(?m)^(/\*!\d+ SET character_set_client += )(\w+)(?= \*/)")


def base64_command(dump: Sequence[str]) -> list[str]:
    """Wrap a dump command so that it prints base64, for :func:`decode_definitions`."""
    return ["bash", "-o", "pipefail", "-c", '"$@" | base64', "bash", *dump]


def decode_definitions(output: str) -> str:
    """Decode a base64 dump for a UTF-8 client. Raise ``ValueError`` if a definition cannot be converted."""
    head, *rest = _CLIENT_CHARSET.split(base64.b64decode(output))
    parts = [head.decode()]
    for statement, name, body in zip(rest[::3], rest[1::3], rest[2::3], strict=True):
        try:
            parts.append((statement + name + body).decode())
        except UnicodeDecodeError:
            try:
                # MariaDB's latin1 is Windows-1252.
                parts.append(f"{statement.decode()}utf8mb4{body.decode(name.decode().replace('latin1', 'cp1252'))}")
            except (LookupError, UnicodeDecodeError) as error:
                raise ValueError(f"a trigger or routine in {name.decode()} cannot be converted to UTF-8") from error
    return "".join(parts)
