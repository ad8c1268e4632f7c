# SPDX-License-Identifier: GPL-3.0-or-later
"""``compile``: byte-compile the agent for this node's Python.

The agent is shipped as source, because the controller does not know the node's Python version. Compiling at every start
would take a third of a command's time, and a megabyte in each daemon. The output directory is named after the archive's
checksum and the Python version, so its content is never stale.
"""

from __future__ import annotations

import argparse
import compileall
import shutil
import sys
import tempfile
import zipfile
from pathlib import Path

from trivet.node.common.arguments import Config, Response, Subparsers, add_command
from trivet.node.common.atomic import sync_tree
from trivet.node.common.errors import AgentError

RETAINED_VERSIONS = 2
"""Includes the previous version, which running processes may still use."""


def add_commands(subparsers: Subparsers) -> None:
    add_command(subparsers, "compile", run_compile, "byte-compile the agent for this Python")


def run_compile(_args: argparse.Namespace, _config: Config) -> Response:
    """Compile the archive that this process runs from."""
    target = Path(sys.path[0])
    changed = not target.is_dir()
    if changed:
        compile_archive(Path(sys.argv[0]), target)
        remove_old_versions(target.parent)
    return {"compiled": str(target), "changed": changed}


def compile_archive(archive: Path, target: Path) -> None:
    """Compile an archive's modules into a directory, which is created atomically."""
    target.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent) as temporary:
        staged = Path(temporary) / "modules"
        with zipfile.ZipFile(archive) as content:
            content.extractall(staged, [name for name in content.namelist() if name.startswith("trivet/")])
        if not compileall.compile_dir(staged, ddir=str(archive), quiet=1, legacy=True):
            raise AgentError(f"cannot compile {archive}")
        for source in staged.rglob("*.py"):
            source.unlink()
        sync_tree(staged)
        staged.rename(target)


def remove_old_versions(directory: Path) -> None:
    versions = sorted(directory.iterdir(), key=lambda path: path.stat().st_mtime, reverse=True)
    for path in versions[RETAINED_VERSIONS:]:
        shutil.rmtree(path, ignore_errors=True)
