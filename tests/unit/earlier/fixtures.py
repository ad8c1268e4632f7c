# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers for the tests of ``tests/stored/COMMIT``, which are in ``test_COMMIT.py``."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import asdict
from pathlib import Path
from typing import Any, TypeVar

STORED = Path(__file__).parents[2] / "stored"
NOW, OWNER, SECRET, GENERATED_SECRET = 1798416000.0, "anna@laptop:1", "not-a-secret", "not-a-secret-at-all"
"""The inputs of ``tests/stored/write.py``."""
RELEASES = "[0-9]*.*.*"

Test = TypeVar("Test", bound=Callable[..., None])


def opens(*patterns: str) -> Callable[[Test], Test]:
    """Name the files that a test opens. The fixture ``stored`` copies only these."""

    def decorate(test: Test) -> Test:
        vars(test)["opens"] = patterns
        return test

    return decorate


def directories_of(commit: str) -> list[Path]:
    """Return a commit's directory, and those with the same kinds of file as each later release wrote them."""
    return [STORED / commit, *sorted(STORED.glob(f"{RELEASES}/{commit}"))]


def matching(folder: Path, *patterns: str) -> set[Path]:
    """Return the files that match glob patterns, including those inside matching directories."""
    matches = [path for pattern in patterns for path in folder.glob(pattern)]
    return {path for match in matches for path in (match, *match.rglob("*")) if path.is_file()}


def data(path: Path) -> Any:
    """Return the content of a JSON file."""
    return json.loads(path.read_bytes())


def lines(path: Path) -> list[Any]:
    """Return the records of a JSON Lines file."""
    return [json.loads(row) for row in path.read_text().splitlines()]


def has(read: Any, written: Any) -> bool:
    """Return whether a reader returned every stored value. It may return more keys."""
    if isinstance(written, dict):
        return all(has(read[key], value) for key, value in written.items())
    if isinstance(written, list):
        return all(has(*pair) for pair in zip(read, written, strict=True))
    return bool(read == written)


def is_whole(read: Any, path: Path) -> bool:
    """Return whether the result of a reader has every value of a JSON file."""
    return has(json.loads(json.dumps(read, default=asdict)), data(path))
