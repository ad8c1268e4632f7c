# SPDX-License-Identifier: GPL-3.0-or-later
"""Hooks and commands of an instance: run as its account, seeing what its PHP-FPM sees, outside of the agent."""

from __future__ import annotations

import base64
import json
import os
import pwd
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Mapping, Sequence
from typing import Any

from trivet.node.common.command import run_command, transient
from trivet.node.common.errors import AgentError
from trivet.node.services.application.instance import Instance, command_line, is_active, namespace
from trivet.node.specs.application import HOME

SHELL = "/bin/bash"
"""As on the platform's clusters (ece-tools, pull request 789)."""
WAITED_FOR = ("--collect", "--wait", "--pipe")
POLL_SECONDS = 0.2
READ_BYTES = 65536
NOTHING: Mapping[str, str] = {}
ANSWER = "\ntrivet-answer:"
"""Stands before the answer of a program of PHP, whose libraries may print, too."""
LAST_LINES = 3
LONGEST_LINE = 200
"""Characters of each of the last lines: the usage of a command can be one line of thousands."""


def unit_of(instance: Instance, hook: str) -> str:
    """The transient unit of a hook: one that runs on although its runner died is found by it."""
    return f"trivet-hook-{hook}-{instance.name}.service"


def run_hook(instance: Instance, hook: str, seconds: float, seen: Mapping[str, str] = NOTHING) -> None:
    """Run a hook to its end; what it says goes to standard error as it comes. Nothing where there is none.

    One that an earlier runner began and that still runs is waited for, and then run again: what became of it is not
    known, and a hook may be repeated (Platform.sh runs it at every redeploy).

    Args:
        seen: folders that it sees in the place of the instance's mounts, by path.

    Raises:
        AgentError: its exit code is not 0, or it did not end in time.
    """
    if hook in instance.hooks:
        run_script(instance, hook, instance.hooks[hook], seconds, seen)


def run_script(instance: Instance, hook: str, script: str, seconds: float, seen: Mapping[str, str]) -> None:
    """Run a script in the place of a hook, as :func:`run_hook` does."""
    unit = unit_of(instance, hook)
    wait_for_earlier(instance, hook, seconds)
    words = within(instance, unit, seconds, [SHELL, "-c", script], seen=seen)
    code, last = shown(words, seconds)
    if code != 0:
        raise AgentError(f"the {hook} hook failed with status code {code}" + (f": {last}" if last else ""))


def ask_php(instance: Instance, program: str, seconds: float, *properties: str) -> dict[str, Any]:
    """What a program of PHP leaves in ``$answer``. It runs as hooks do.

    Raises:
        AgentError: it does not get to its end; with what it said last.
    """
    failed = "set_exception_handler(function ($error) { echo PHP_EOL, $error->getMessage(); exit(1); });"
    told = f"echo {json.dumps(ANSWER)}, json_encode((object) $answer, JSON_THROW_ON_ERROR), PHP_EOL;"
    unit = f"trivet-run-{time.time_ns()}.service"
    words = within(instance, unit, seconds, [str(instance.php_program), "-r", f"{failed}{program}{told}"], *properties)
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    other, mark, answer = done.stdout.partition(ANSWER.encode())
    if done.returncode != 0 or not mark:
        last = LastLines()
        last.take(done.stderr + other)
        raise AgentError(last.end() or f"PHP ended with status code {done.returncode}")
    return dict(json.loads(answer.partition(b"\n")[0]))


def variables_of(instance: Instance) -> dict[str, Any]:
    """What its hooks find in ``MAGENTO_CLOUD_VARIABLES``."""
    return dict(json.loads(base64.b64decode(instance.environment.get("MAGENTO_CLOUD_VARIABLES", "")) or b"{}"))


def account_of(instance: Instance) -> tuple[int, int]:
    """Numbers of its user and group.

    Raises:
        AgentError: this node has no such account.
    """
    try:
        entry = pwd.getpwnam(instance.user)
    except KeyError as problem:
        raise AgentError(f"this node has no account {instance.user}") from problem
    return entry.pw_uid, entry.pw_gid


def as_user(user: str, *words: str) -> list[str]:
    """What runs a program of the node under an account, outside of any instance."""
    return ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--no-new-privs", *words]


def within(
    instance: Instance,
    unit: str,
    seconds: float | None,
    words: Sequence[str],
    *properties: str,
    ways: Sequence[str] = WAITED_FOR,
    seen: Mapping[str, str] = NOTHING,
) -> list[str]:
    """What runs a command as the instance's own processes are run. The command gets its words as they are written.

    Args:
        seconds: after which it is ended; None for never.
        properties: further ones of its unit.
        ways: options of systemd-run that say what becomes of its streams and of its end.
        seen: folders that it sees in the place of the instance's mounts, by path.

    Raises:
        AgentError: a word is longer than the kernel takes.
    """
    settings = (
        f"User={instance.user}",
        f"WorkingDirectory={HOME}",
        f"EnvironmentFile={instance.directory}/environment",
        *([f"RuntimeMaxSec={seconds:.0f}"] if seconds is not None else []),
        "NoNewPrivileges=yes",
        "PrivateTmp=yes",
        *command_line(instance),
        *namespace(instance, seen),
        *properties,
    )
    options = [f"--property={item}" for item in settings]
    return transient([*ways, f"--unit={unit}", *options], *words)


def shell_line(words: Sequence[str]) -> str:
    """The line by which bash runs a command with exactly these words.

    systemd takes arguments in UTF-8 alone: any other byte is written out, as ``$'\\xff'``.
    """
    return " ".join(map(_quoted, words))


def _quoted(word: str) -> str:
    if not re.search("[\udc80-\udcff]", word):
        return shlex.quote(word)
    return "$'" + "".join(f"\\x{byte:02x}" for byte in os.fsencode(word)) + "'"


def shown(words: Sequence[str], seconds: float) -> tuple[int, str]:
    """Run a command; every byte that it says goes to standard error, as it comes.

    Returns:
        Its exit code, and its last lines that are not empty, shortened for a message.
    """
    last = LastLines()
    with subprocess.Popen(
        list(words),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        bufsize=0,
    ) as process:
        assert process.stdout is not None
        while chunk := process.stdout.read(READ_BYTES):
            last.take(chunk)
            sys.stderr.buffer.write(chunk)
            sys.stderr.flush()
        code = process.wait(seconds)
    return code, last.end()


class LastLines:
    """Keeps the last lines that are not empty, and of each no more than a message shows."""

    def __init__(self) -> None:
        self._whole: list[str] = []
        self._begun = b""

    def take(self, chunk: bytes) -> None:
        """What came. A carriage return ends a line as well."""
        first, *others = re.split(rb"[\r\n]", chunk)
        self._add(first)
        for piece in others:
            self._close()
            self._add(piece)

    def end(self) -> str:
        """All of them; a last line needs no end."""
        self._close()
        return "; ".join(self._whole)

    def _add(self, piece: bytes) -> None:
        # A character has at most four bytes, and one more than are shown says that there are more.
        room = 4 * (LONGEST_LINE + 1) - len(self._begun)
        self._begun += (piece if self._begun else piece.lstrip())[:room]

    def _close(self) -> None:
        if text := self._begun.decode(errors="replace").strip():
            shortened = text if len(text) <= LONGEST_LINE else f"{text[:LONGEST_LINE]}…"
            self._whole = [*self._whole[-LAST_LINES + 1 :], shortened]
        self._begun = b""


def wait_for_earlier(instance: Instance, hook: str, seconds: float) -> None:
    """Wait for a hook that an earlier runner began.

    Raises:
        AgentError: it does not end in time.
    """
    unit = unit_of(instance, hook)
    end = time.monotonic() + seconds
    while is_active(unit):
        if time.monotonic() > end:
            raise AgentError(f"{unit} of an earlier run does not end")
        time.sleep(POLL_SECONDS)


def stop_hooks(instance: Instance) -> None:
    """End the hooks of an instance that still run. Harmless when none does."""
    for hook in instance.hooks:
        unit = unit_of(instance, hook)
        if is_active(unit):
            run_command(["systemctl", "stop", unit], 60.0)
