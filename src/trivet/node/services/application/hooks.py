# SPDX-License-Identifier: GPL-3.0-or-later
"""Run hooks and commands in transient units, as the instance's user and with the same mounts as its PHP-FPM."""

from __future__ import annotations

import json
import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Sequence
from typing import Any

from trivet.node.common.command import run_command, transient
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import wait_until
from trivet.node.services.application.instance import (
    NO_OVERRIDES,
    Instance,
    Overrides,
    is_active,
    mount_settings,
    php_cli_settings,
)
from trivet.node.specs.application import HOME

SHELL = "/bin/bash"
"""The shell used on Magento Cloud clusters (ece-tools pull request 789)."""
WAIT_OPTIONS = ("--collect", "--wait", "--pipe")
POLL_SECONDS = 0.2
READ_BYTES = 65536
RESULT_MARKER = "\ntrivet-answer:"
"""Marks the start of a PHP program's result, because its libraries may also print output."""
LAST_LINES = 3
MAX_LINE_LENGTH = 200
"""Maximum characters kept per line. A command's usage text can be thousands of characters on one line."""


def unit_of(instance: Instance, hook: str) -> str:
    """Return a hook's unit name. The name is fixed so that a hook can be found after its runner has died."""
    return f"trivet-hook-{hook}-{instance.name}.service"


def run_hook(instance: Instance, hook: str, seconds: float, overrides: Overrides = NO_OVERRIDES) -> None:
    """Run a hook, if the instance defines it, and stream its output to standard error.

    A run left over from an earlier runner is awaited and then repeated. Its outcome is unknown, and hooks must be
    repeatable (Platform.sh runs them at every redeploy).

    Raises:
        AgentError: The hook failed or timed out.
    """
    if hook in instance.hooks:
        run_script(instance, hook, instance.hooks[hook], seconds, overrides)


def run_script(instance: Instance, hook: str, script: str, seconds: float, overrides: Overrides) -> None:
    unit = unit_of(instance, hook)
    wait_for_previous_run(instance, hook, seconds)
    argv = instance_command(instance, unit, seconds, [SHELL, "-c", script], overrides=overrides)
    code, last_lines = run_streaming(argv, seconds)
    if code != 0:
        raise AgentError(f"the {hook} hook failed with status code {code}" + (f": {last_lines}" if last_lines else ""))


def evaluate_php(instance: Instance, program: str, seconds: float, *properties: str) -> dict[str, Any]:
    """Run PHP code in the hook environment and return the value it assigns to ``$answer``.

    Raises:
        AgentError: The code failed. The message contains its last lines of output.
    """
    error_handler = "set_exception_handler(function ($error) { echo PHP_EOL, $error->getMessage(); exit(1); });"
    print_result = f"echo {json.dumps(RESULT_MARKER)}, json_encode((object) $answer, JSON_THROW_ON_ERROR), PHP_EOL;"
    unit = f"trivet-run-{time.time_ns()}.service"
    php = [str(instance.php_program), "-r", f"{error_handler}{program}{print_result}"]
    argv = instance_command(instance, unit, seconds, php, *properties)
    result = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    other_output, marker, payload = result.stdout.partition(RESULT_MARKER.encode())
    if result.returncode != 0 or not marker:
        last_lines = LastLines()
        last_lines.take(result.stderr + other_output)
        raise AgentError(last_lines.end() or f"PHP exited with status code {result.returncode}")
    return dict(json.loads(payload.partition(b"\n")[0]))


def as_user(user: str, *words: str) -> list[str]:
    """Build the command that runs a program as ``user``, outside any instance."""
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--no-new-privs", *words]


def instance_command(
    instance: Instance,
    unit: str,
    seconds: float | None,
    argv: Sequence[str],
    *properties: str,
    run_options: Sequence[str] = WAIT_OPTIONS,
    overrides: Overrides = NO_OVERRIDES,
) -> list[str]:
    """Build the systemd-run command that runs a program inside an instance. Arguments are passed literally.

    Args:
        seconds: Run time limit, or None for no limit.
        properties: Additional unit properties.
        run_options: systemd-run options for standard streams and waiting.

    Raises:
        AgentError: An argument exceeds the kernel's length limit.
    """
    settings = (
        f"User={instance.user}",
        f"WorkingDirectory={HOME}",
        f"EnvironmentFile={instance.directory}/environment",
        *([f"RuntimeMaxSec={seconds:.0f}"] if seconds is not None else []),
        "NoNewPrivileges=yes",
        "PrivateTmp=yes",
        *php_cli_settings(instance),
        *mount_settings(instance, overrides),
        *properties,
    )
    options = [f"--property={item}" for item in settings]
    return transient([*run_options, f"--unit={unit}", *options], *argv)


def shell_line(argv: Sequence[str]) -> str:
    """Quote arguments as a bash command line.

    systemd accepts only UTF-8 arguments, so other bytes are escaped as ``$'\\xff'``.
    """
    return " ".join(map(_quoted, argv))


def _quoted(word: str) -> str:
    if not re.search("[\udc80-\udcff]", word):
        return shlex.quote(word)
    return "$'" + "".join(f"\\x{byte:02x}" for byte in os.fsencode(word)) + "'"


def run_streaming(argv: Sequence[str], seconds: float) -> tuple[int, str]:
    """Run a command and stream its output to standard error.

    Returns:
        The exit code, and the last non-empty lines, truncated for use in a message.
    """
    last_lines = LastLines()
    with subprocess.Popen(
        argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0
    ) as process:
        assert process.stdout is not None
        while chunk := process.stdout.read(READ_BYTES):
            last_lines.take(chunk)
            sys.stderr.buffer.write(chunk)
            sys.stderr.flush()
        code = process.wait(seconds)
    return code, last_lines.end()


class LastLines:
    """The last non-empty lines of a stream, truncated for use in a message."""

    def __init__(self) -> None:
        self._lines: list[str] = []
        self._partial = b""

    def take(self, chunk: bytes) -> None:
        """Add a chunk of output. A carriage return also ends a line."""
        first, *others = re.split(rb"[\r\n]", chunk)
        self._add(first)
        for piece in others:
            self._finish_line()
            self._add(piece)

    def end(self) -> str:
        """Return the retained lines, including an unterminated last line."""
        self._finish_line()
        return "; ".join(self._lines)

    def _add(self, piece: bytes) -> None:
        # A character is at most four bytes. One extra character reveals that the line was truncated.
        remaining = 4 * (MAX_LINE_LENGTH + 1) - len(self._partial)
        self._partial += (piece if self._partial else piece.lstrip())[:remaining]

    def _finish_line(self) -> None:
        if text := self._partial.decode(errors="replace").strip():
            shortened = text if len(text) <= MAX_LINE_LENGTH else f"{text[:MAX_LINE_LENGTH]}…"
            self._lines = [*self._lines[-LAST_LINES + 1 :], shortened]
        self._partial = b""


def wait_for_previous_run(instance: Instance, hook: str, seconds: float) -> None:
    unit = unit_of(instance, hook)
    if not wait_until(lambda: not is_active(unit), seconds, POLL_SECONDS):
        raise AgentError(f"timed out waiting for {unit} from an earlier run to finish")


def stop_hooks(instance: Instance) -> None:
    for hook in instance.hooks:
        unit = unit_of(instance, hook)
        if is_active(unit):
            run_command(["systemctl", "stop", unit], 60.0)
