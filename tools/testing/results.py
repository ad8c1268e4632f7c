# SPDX-License-Identifier: GPL-3.0-or-later
"""Record the latest result of each piece of the long tests, and choose the piece to run next.

``bin/test`` runs this from the repository root. Standard input has one line per piece: its name and test directory.
"""

from __future__ import annotations

import argparse
import ast
import csv
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from dataclasses import astuple, dataclass, fields
from datetime import UTC, datetime
from enum import IntEnum
from fnmatch import fnmatch
from functools import cache
from pathlib import Path

FILE = Path("tests/results.tsv")
PASSED, FAILED = "passed", "failed"
MAX_NEXT_SECONDS = 1800
"""Longer pieces are left to ``stale``."""
DEADLINE_VARIABLE = "TRIVET_TEST_DEADLINE"
"""The Unix time by which ``next`` should end. CI runs it after the usual parts, within a time limit."""
SLOWDOWN = 1.5
"""How much longer than last time a piece may take, on a slower machine."""
LAB_SECONDS = 720
"""The time to build the largest lab. A recorded duration does not include it if the lab was cached."""
DEFAULT_SECONDS = 900
"""The minimum estimate for a piece that has not passed: a failed run may have ended early."""
NEVER_COVERED = (
    str(FILE),
    ".ci/*",
    "*.md",
    "docs/*",
    "benchmarks/*",
    "changelogs/*",
    "tests/stored/*",
    "tests/unit/*",
    "tools/pages/*",
    "tools/surface/*",
    "tools/testing/*",
)
COVERED_BY_ALL = ("docs/examples/*", "molecule/shared/*", "tests/applications/*")
PARTS_WITH_BRANCHES = (
    *("api", "branches", "console-lab", "features", "first-day", "installed"),
    *("magento", "members", "push", "takeover", "third-parties", "versions"),
)
PIECES_THAT_PATCH = ("failures/[16]", "grow/4", "versions/*")
ONLY_COVERED_BY = {
    "src/trivet/branches/images.py": tuple(f"{part}/*" for part in PARTS_WITH_BRANCHES),
    "src/trivet/changes/grow/*": ("grow/*", "hetzner/*"),
    "playbooks/grow/*": ("grow/*", "hetzner/*"),
    "playbooks/rotation/upgrade.yml": ("upgrade/*",),
    "playbooks/rotation/patch.yml": PIECES_THAT_PATCH,
    "playbooks/tasks/apt.yml": ("upgrade/*", *PIECES_THAT_PATCH),
    "src/trivet/console_backend/watch.py": ("console-lab/*", "features/[127]", "third-parties/*"),
}
"""Product code that only one command or feature runs, and the pieces that use it."""
TEST_FILES = "*/test_*.py"
PIECE_MARK = re.compile(r"pytest\.mark\.piece\(number=(\d+)\)")
MODULE = re.compile(r"\b(tests(?:\.\w+)*)(?: import (\([^)]*|.*))?")


@dataclass(frozen=True)
class Result:
    """One row of tests/results.tsv."""

    piece: str
    commit: str
    result: str
    seconds: str
    finished: str


class State(IntEnum):
    """State of a test piece. Pieces with lower values run first."""

    FAILED = 0
    TESTS_CHANGED = 1
    NOT_RUN = 2
    CODE_CHANGED = 3
    CURRENT = 4


STALE_NOTES = {State.TESTS_CHANGED: "  tests changed since", State.CODE_CHANGED: "  code changed since"}


def git(*arguments: str) -> str:
    """Run a Git command and return its output."""
    return subprocess.run(["git", *arguments], check=True, capture_output=True, text=True).stdout.strip()


def read() -> dict[str, Result]:
    """Return the recorded results by piece."""
    with FILE.open(encoding="utf-8", newline="") as file:
        return {row["piece"]: Result(**row) for row in csv.DictReader(file, delimiter="\t")}


def record(result: Result) -> None:
    """Save a result, replacing the piece's previous one."""
    rows = sorted(astuple(item) for item in (read() | {result.piece: result}).values())
    lines = ["\t".join(row) + "\n" for row in [tuple(field.name for field in fields(Result)), *rows]]
    staged = FILE.with_suffix(".new")
    staged.write_text("".join(lines), encoding="utf-8")
    staged.replace(FILE)


@cache
def changed_since(commit: str) -> list[str] | None:
    """Return the working tree's files that differ from a commit, or None if this clone lacks the commit."""
    try:
        tracked = git("diff", "--name-only", "--no-renames", "-z", commit, "--")
    except subprocess.CalledProcessError:
        return None
    return [
        name for name in f"{tracked}\0{git('ls-files', '--others', '--exclude-standard', '-z')}".split("\0") if name
    ]


def mentioned_modules(file: Path) -> Iterator[Path]:
    """Yield the modules of tests/ that a file imports or runs, and the scripts beside it that it names."""
    text = file.read_text(encoding="utf-8")
    for module, names in MODULE.findall(text):
        path = Path(*module.split("."))
        yield path.with_suffix(".py")
        yield from (path / f"{name}.py" for name in re.findall(r"\w+", names))
    yield from (file.with_name(name) for name in re.findall(r'"(\w+\.py)"', text))


@cache
def helpers_of(folder: str) -> set[Path]:
    """Return the Python files that the tests in a directory use, directly or indirectly."""
    found: set[Path] = set()
    pending = [*Path(folder).rglob("*.py"), *Path("molecule/shared").rglob("*.py"), Path("tests/conftest.py")]
    while pending:
        if (file := pending.pop()) not in found and file.is_file():
            found.add(file)
            pending += mentioned_modules(file)
    return found


def covers(folder: str, path: str) -> bool:
    """Return whether a file can affect the tests in a directory: product code can, and the helpers that they use."""
    if any(fnmatch(path, pattern) for pattern in (f"{folder}/*.py", *COVERED_BY_ALL)):
        return True
    if fnmatch(path, "tests/*.py"):
        return Path(path) in helpers_of(folder)
    return not any(fnmatch(path, pattern) for pattern in (TEST_FILES, *NEVER_COVERED))


def piece_numbers(source: str) -> set[str]:
    """Return the numbers of the pieces that have tests in a test file. A test without a mark belongs to piece 1."""
    numbers = set(PIECE_MARK.findall(source))
    if re.search(rf"^pytestmark = .*{PIECE_MARK.pattern}", source, re.MULTILINE):
        return numbers
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and node.name.startswith("test"):
            marked = any(PIECE_MARK.fullmatch(ast.unparse(decorator)) for decorator in node.decorator_list)
            numbers |= set() if marked else {"1"}
    return numbers


def belongs_to_other_pieces(piece: str, folder: str, path: str) -> bool:
    """Return whether a file is code that only other pieces run, or tests of other pieces that no module imports."""
    for pattern, pieces in ONLY_COVERED_BY.items():
        if fnmatch(path, pattern):
            return not any(fnmatch(piece, name) for name in pieces)
    if not fnmatch(path, f"tests/{TEST_FILES}") or not (file := Path(path)).is_file():
        return False
    source = file.read_text(encoding="utf-8")
    numbers = piece_numbers(source)
    if not numbers or piece.rpartition("/")[2] in numbers or "every_piece" in source:
        return False
    return not any(file in mentioned_modules(other) for other in helpers_of(folder) - {file})


def state(result: Result | None, folder: str) -> State:
    """Return the state of a piece, given its last result and the changes since then."""
    if result is None:
        return State.NOT_RUN
    if result.result != PASSED:
        return State.FAILED
    if (changed := changed_since(result.commit)) is None:
        return State.CODE_CHANGED
    covered = [
        path for path in changed if covers(folder, path) and not belongs_to_other_pieces(result.piece, folder, path)
    ]
    if any(path.startswith(f"{folder}/") for path in covered):
        return State.TESTS_CHANGED
    return State.CODE_CHANGED if covered else State.CURRENT


def by_urgency(folders: Mapping[str, str]) -> list[tuple[str, State]]:
    """Return the pieces sorted by state, then by oldest result."""
    results = read()
    states = [(piece, state(results.get(piece), folder)) for piece, folder in folders.items()]
    return sorted(states, key=lambda item: (item[1], results[item[0]].finished if item[0] in results else ""))


def estimated_seconds(result: Result | None) -> int:
    """Return the expected duration of a piece, given its last result."""
    if result is None:
        return DEFAULT_SECONDS
    return max(int(result.seconds), 0 if result.result == PASSED else DEFAULT_SECONDS)


def next_piece(folders: Mapping[str, str]) -> str:
    """Return the most urgent piece that fits in the time left, or an empty string if none does."""
    limit: float = MAX_NEXT_SECONDS
    if deadline := os.environ.get(DEADLINE_VARIABLE):
        limit = min(limit, (int(deadline) - time.time() - LAB_SECONDS) / SLOWDOWN)
    results = read()
    return next((piece for piece, _ in by_urgency(folders) if estimated_seconds(results.get(piece)) <= limit), "")


def print_status(folders: Mapping[str, str]) -> bool:
    """Print the recorded results, and return whether every piece has passed."""
    results = {piece: result for piece, result in read().items() if piece in folders}
    states = dict(by_urgency(folders))
    for piece in folders:
        if (result := results.get(piece)) is None:
            print(f"{piece:<18}not run")
            continue
        columns = f"{piece:<18}{result.result:<8}{result.seconds:>5} s  {result.commit}  {result.finished}"
        print(columns + STALE_NOTES.get(states[piece], ""))
    passed = sum(result.result == PASSED for result in results.values())
    minutes = round(sum(int(result.seconds) for result in results.values()) / 60)
    stale = sum(piece_state in STALE_NOTES for piece_state in states.values())
    stale_note = f" ({stale} stale: run `bin/test stale`)" if stale else ""
    counts = f"{passed} passed{stale_note}, {len(results) - passed} failed, {len(folders) - len(results)} not run"
    print(f"{counts}; {minutes} minutes in all")
    return passed == len(folders)


def tested_commit(folder: str) -> str:
    """Return the hash of HEAD, or an empty string if uncommitted changes affect the tests or this is not a clone."""
    changed = changed_since("HEAD")
    if changed is None or any(covers(folder, path) for path in changed):
        return ""
    return git("rev-parse", "--short=10", "HEAD")


def main() -> int:
    """Run a command, and return its exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    for name in ("status", "next", "stale"):
        commands.add_parser(name)
    commands.add_parser("commit").add_argument("piece")
    recording = commands.add_parser("record")
    recording.add_argument("piece")
    recording.add_argument("commit")
    recording.add_argument("result", choices=(PASSED, FAILED))
    recording.add_argument("seconds")
    args = parser.parse_args()
    directories = dict(line.split() for line in sys.stdin)
    match args.command:
        case "status":
            return 0 if print_status(directories) else 1
        case "next":
            print(next_piece(directories))
        case "stale":
            print(*(piece for piece, piece_state in by_urgency(directories) if piece_state is not State.CURRENT))
        case "commit":
            print(tested_commit(directories[args.piece]))
        case "record":
            finished = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
            record(Result(args.piece, args.commit, args.result, args.seconds, finished))
    return 0


if __name__ == "__main__":
    sys.exit(main())
