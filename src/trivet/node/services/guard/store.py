# SPDX-License-Identifier: GPL-3.0-or-later
"""This machine's copy of the rule set, and its earlier versions."""

from __future__ import annotations

import fcntl
import functools
import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.formats import LaterFormat
from trivet.node.services.guard.rule_set import RuleSet
from trivet.node.specs.guard import DIRECTORY

CURRENT = "rules.json"
KEPT_VERSIONS = 20


@contextmanager
def locked() -> Iterator[None]:
    DIRECTORY.default.mkdir(mode=0o700, parents=True, exist_ok=True)
    with (DIRECTORY.default / "lock").open("a") as stream:
        fcntl.flock(stream, fcntl.LOCK_EX)
        yield


def read(path: Path) -> RuleSet:
    """Return the set in a file, or version 0 without the file. Raise ``ValueError`` if it is invalid."""
    try:
        status = path.stat()
    except FileNotFoundError:
        return RuleSet()
    return _parse(path, status.st_ino, status.st_mtime_ns)


@functools.lru_cache(maxsize=2)
def _parse(path: Path, _inode: int, _modified: int) -> RuleSet:
    try:
        return RuleSet.from_dict(json.loads(path.read_text(encoding="utf-8")))
    except LaterFormat:
        raise
    except ValueError as error:
        raise ValueError(f"cannot read {path}: {error}") from error


def load() -> RuleSet:
    return read(DIRECTORY.default / CURRENT)


def stored_order() -> tuple[int, float]:
    """Return the order of this machine's set. Any set replaces a damaged one."""
    try:
        return load().order
    except LaterFormat:
        raise
    except ValueError:
        return RuleSet().order


def earlier(version: int) -> RuleSet:
    if (rule_set := read(DIRECTORY.default / f"rules.{version}.json")).version != version:
        raise AgentError(f"this machine does not have version {version} of the rules")
    return rule_set


def save(rule_set: RuleSet, *, is_first: bool = False) -> bool:
    """Store a set if it is newer, and return whether it was.

    Args:
        is_first: No machine has it yet, so it must not replace another set of the same version.
    """
    with locked():
        stored = stored_order()
        if rule_set.order <= stored or (is_first and rule_set.version == stored[0]):
            return False
        for name in (f"rules.{rule_set.version}.json", CURRENT):
            replace_file(DIRECTORY.default / name, json.dumps(rule_set.to_dict()), PRIVATE)
        versions = sorted(DIRECTORY.default.glob("rules.*.json"), key=lambda path: int(path.name.split(".")[1]))
        for path in versions[:-KEPT_VERSIONS]:
            path.unlink()
    return True


def newer_than(version: int, changed: float) -> dict[str, object]:
    """Answer another machine that asks for a newer set than its own."""
    rule_set = load()
    return {"rules": rule_set.to_dict() if rule_set.order > (version, changed) else None}
