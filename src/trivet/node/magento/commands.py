# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the programs that the recipe consists of."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from trivet.node.common.errors import AgentError

STATIC_DIRECTORY = Path("pub/static")
PREPROCESSED_DIRECTORY = Path("var/view_preprocessed")
PROGRESS = re.compile(r"^\[Progress: \d+ / \d+\]$| \d+/\d+ .*\d+% ")
STATIC_FAILURE = re.compile("Compilation from source.* failed|Error happened during deploy process")
"""With several jobs, ``setup:static-content:deploy`` exits with 0 although a job failed."""
MAX_JOBS = 4
"""The maximum number of processes that generate static content. Each needs about 300 MiB."""


def log(message: str) -> None:
    print(message, flush=True)


def run(*argv: str, label: str = "", directory: Path = Path(), failure: re.Pattern[str] | None = None) -> None:
    """Run a program and pass its output through, without the thousands of progress lines that Magento prints.

    Args:
        label: Replaces ``argv``, which may contain a secret, in the log and in errors.
        failure: Matches a line of output that means failure, regardless of the exit code.
    """
    label = label or " ".join(argv)
    log(f"Running {label}")
    last_module = reported = ""
    streams: dict[str, Any] = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(argv, cwd=directory, encoding="utf-8", errors="replace", **streams) as process:
        for line in map(str.strip, process.stdout or ()):
            if failure is not None and (match := failure.search(line)):
                reported = reported or line[match.start() :]
            if line.startswith("Module '"):
                last_module = line.partition(":")[0]
            elif line and not PROGRESS.search(line):
                log(line)
    if reported:
        raise AgentError(f"{label} failed: {reported}")
    if process.returncode != 0:
        module = f" after reaching {last_module}" if last_module else ""
        raise AgentError(f"{label} failed with exit code {process.returncode}{module}")


def magento(command: str, *options: str, failure: re.Pattern[str] | None = None) -> None:
    """Run a command of ``bin/magento``."""
    argv = ("php", "bin/magento", command, "--no-ansi", "--no-interaction", *options)
    run(*argv, label=f"bin/magento {command}", failure=failure)


def generate_static_content(*options: str) -> None:
    """Replace the static content. Templates are minified on demand, so a changed template needs no new content."""
    clear(PREPROCESSED_DIRECTORY)
    jobs = min(len(os.sched_getaffinity(0)), MAX_JOBS)
    options = ("--force", "--no-html-minify", f"--jobs={jobs}", *options)
    with _emptied(STATIC_DIRECTORY):
        magento("setup:static-content:deploy", *options, failure=STATIC_FAILURE)


@contextmanager
def _emptied(directory: Path) -> Iterator[None]:
    """Empty a directory, and restore its content after a failure: in a branch, the active release still needs it."""
    saved = directory / ".previous"
    # If it exists, an earlier attempt was killed, and the directory has only that attempt's partial content.
    if not saved.is_dir():
        saved.mkdir(parents=True)
        for path in _entries_except(saved):
            path.rename(saved / path.name)
    for path in _entries_except(saved):
        remove(path)
    try:
        yield
    except BaseException:
        for path in _entries_except(saved):
            remove(path)
        for path in list(saved.iterdir()):
            path.rename(directory / path.name)
        saved.rmdir()
        raise
    remove(saved)


def _entries_except(excluded: Path) -> list[Path]:
    return [path for path in excluded.parent.iterdir() if path != excluded]


def clear(directory: Path) -> None:
    """Remove the content of a directory, which may be a mount point or be absent."""
    for path in directory.iterdir() if directory.is_dir() else ():
        remove(path)


def remove(path: Path) -> None:
    """Remove a file, link or directory if it exists."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)
