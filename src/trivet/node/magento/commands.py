# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the programs that the recipe consists of."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

from trivet.node.common.errors import AgentError

STATIC_FOLDER = Path("pub/static")
PREPROCESSED_FOLDER = Path("var/view_preprocessed")
MOST_JOBS = 4
"""Processes that generate static content. Each needs some 300 MiB."""


def log(message: str) -> None:
    """Print a progress line."""
    print(message, flush=True)


def run(*argv: str, label: str = "", folder: Path = Path()) -> None:
    """Run a program and pass its output through.

    Args:
        label: Names it in the log and in errors, where ``argv`` has a secret.

    Raises:
        AgentError: It failed.
    """
    label = label or " ".join(argv)
    log(f"Running {label}")
    if code := subprocess.run(argv, cwd=folder, stdin=subprocess.DEVNULL, check=False).returncode:
        raise AgentError(f"{label} failed with exit code {code}")


def magento(command: str, *options: str) -> None:
    """Run a command of ``bin/magento``."""
    run("php", "bin/magento", command, "--no-ansi", "--no-interaction", *options, label=f"bin/magento {command}")


def generate_static_content(*options: str) -> None:
    """Replace the static content. Templates are minified on demand, so a changed template needs no new content."""
    clear(STATIC_FOLDER)
    clear(PREPROCESSED_FOLDER)
    jobs = min(len(os.sched_getaffinity(0)), MOST_JOBS)
    magento("setup:static-content:deploy", "--force", "--no-html-minify", f"--jobs={jobs}", *options)


def clear(folder: Path) -> None:
    """Remove the content of a folder, which may be a mount point or be absent."""
    for path in folder.iterdir() if folder.is_dir() else ():
        remove(path)


def remove(path: Path) -> None:
    """Remove a file, link or folder if it exists."""
    if path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)
