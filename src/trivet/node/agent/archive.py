# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the agent's zipapp on the controller, to install it or to compare it with a node's.

The lookup plugin loads this module by path, so it must not import from Trivet.
"""

from __future__ import annotations

import hashlib
import io
import json
import zipfile
from pathlib import Path

STARTER = """\
import sys

# The output of `trivet-agent compile` for these sources and this Python. If it is missing, the sources are used.
sys.path.insert(0, f"/usr/local/lib/trivet/compiled/{key}-{{sys.implementation.cache_tag}}")

from trivet.node.agent.__main__ import main

sys.exit(main())
"""
PACKAGE = "# SPDX-License-Identifier: GPL-3.0-or-later\n"
TIMESTAMP = (1980, 1, 1, 0, 0, 0)
"""The earliest time that the zip format supports."""


def build(root: Path) -> bytes:
    """Build the zipapp from the package ``trivet`` in ``root``.

    The build is reproducible for one zlib version. The result of ``starter`` does not depend on zlib.
    """
    sources = _sources(root)
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in sorted({**sources, "__main__.py": _starter(sources)}.items()):
            entry = zipfile.ZipInfo(name, TIMESTAMP)
            entry.compress_type = zipfile.ZIP_DEFLATED
            entry.external_attr = 0o644 << 16
            archive.writestr(entry, content)
    return b"#!/usr/bin/env python3\n" + buffer.getvalue()


def starter(root: Path) -> str:
    """Return the zipapp's ``__main__.py``, which contains a checksum of all sources."""
    return _starter(_sources(root))


def _sources(root: Path) -> dict[str, str]:
    """Return the source files by their path in the archive."""
    contents = {"trivet/__init__.py": PACKAGE}
    for path in sorted((root / "node").rglob("*.py")):
        contents[f"trivet/{path.relative_to(root).as_posix()}"] = path.read_text(encoding="utf-8")
    return contents


def _starter(sources: dict[str, str]) -> str:
    return STARTER.format(key=hashlib.sha256(json.dumps(sources, sort_keys=True).encode()).hexdigest()[:16])
