# SPDX-License-Identifier: GPL-3.0-or-later
"""Command lines that run a command in an Incus instance. They replace ``incus exec``, which can lose output."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from pathlib import Path

from trivet.containers import exec_client

PYTHON_OPTIONS = ("-I", "-S", "-X", "utf8")


def exec_program(*, is_local: bool = True) -> tuple[str, ...]:
    """Return the argv of the client. For another machine it includes the source, as its Trivet may be older."""
    if is_local:
        return (sys.executable, *PYTHON_OPTIONS, exec_client.__file__)
    return ("/usr/bin/python3", *PYTHON_OPTIONS, "-c", Path(exec_client.__file__).read_text(encoding="utf-8"))


def exec_argv(instance: str, command: Iterable[str], **options: str | int) -> list[str]:
    """Return the argv that runs a command without a terminal. Options are ``project``, ``user``, ``group``, ``cwd``."""
    return [*exec_program(), *(f"--{name}={value}" for name, value in options.items()), instance, "--", *command]
