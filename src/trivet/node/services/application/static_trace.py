# SPDX-License-Identifier: GPL-3.0-or-later
"""Record which of the project's own classes Magento loads while it generates static content."""

from __future__ import annotations

import contextlib
import os
import shutil
from pathlib import Path

from trivet.node.services.application import generated
from trivet.node.services.application.instance import Instance, account_of
from trivet.node.specs.application import HOME

LOADED = "loaded"
FILES = {
    "trace.ini": 'auto_prepend_file = "@DIRECTORY@/trace.php"\n',
    # Each forked job runs the shutdown function too.
    "trace.php": f"""<?php
if (in_array('setup:static-content:deploy', $_SERVER['argv'] ?? [], true)) {{
    register_shutdown_function(function () {{
        file_put_contents(__DIR__ . '/{LOADED}', implode("\\n", get_included_files()) . "\\n", FILE_APPEND | LOCK_EX);
    }});
}}
""",
    LOADED: "",
}


def _directory(instance: Instance) -> Path:
    return generated.directory_of(instance) / ".trace"


def start(instance: Instance) -> str:
    """Return the shell command that enables the trace. A project's own ``auto_prepend_file`` takes precedence."""
    directory = _directory(instance)
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir()
    directory.chmod(0o755)
    for name, text in FILES.items():
        (directory / name).write_text(text.replace("@DIRECTORY@", str(directory)), encoding="utf-8")
        (directory / name).chmod(0o644)
    os.chown(directory / LOADED, *account_of(instance))
    return f'export PHP_INI_SCAN_DIR="{directory}:$PHP_INI_SCAN_DIR"; '


def finish(instance: Instance) -> list[str] | None:
    """Return the loaded files below ``app/code``; None if nothing was traced."""
    lines: set[str] = set()
    with contextlib.suppress(OSError):
        lines = set(os.fsdecode((_directory(instance) / LOADED).read_bytes()).splitlines())
    shutil.rmtree(_directory(instance), ignore_errors=True)
    own = (line.removeprefix(f"{HOME}/") for line in lines if line.startswith(f"{HOME}/app/code/"))
    return sorted(own) if lines else None
