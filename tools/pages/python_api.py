# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the blocks of docs/reference/python.md: examples and the members of ``trivet.api``."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from typing import Any

from pages.paths import ROOT
from trivet import api

CLASSES = "Environment Database Mounts Variables Crons Cache Metrics Magento Lab Grid Branch"


def example(name: str) -> str:
    """Return a file of docs/examples as a code block, without its license line."""
    code = (ROOT / "docs/examples" / name).read_text(encoding="utf-8").partition("\n")[2]
    return f"```python\n{code}```"


def members() -> str:
    """List the members of each class."""
    return "\n".join(line for name in CLASSES.split() for line in _section(getattr(api, name)))


def functions(*names: str) -> str:
    """List these functions."""
    return "\n".join(_row(name, getattr(api, name)) for name in names)


def _section(kind: type) -> Iterator[str]:
    yield from (f"### {kind.__name__}", "")
    yield from (_row(name, getattr(kind, name)) for name in vars(kind) if _is_documented(kind, name))
    yield ""


def _is_documented(kind: type, name: str) -> bool:
    member = getattr(kind, name)
    return not name.startswith("_") and (inspect.isroutine(member) or isinstance(member, property))


def _row(name: str, member: Any) -> str:
    """Return a list item with the member's required parameters and the first line of its docstring."""
    if not isinstance(member, property):
        parameters = [item for item in inspect.signature(member).parameters.values() if item.name != "self"]
        required = [item.name for item in parameters if item.default is item.empty]
        name += f"({','.join([*required, *['…'] * (len(required) < len(parameters))])})"
    summary = (inspect.getdoc(member) or "").partition("\n")[0].replace("``", "`")
    return f"- `{name.replace(',', ', ')}`: {summary}"
