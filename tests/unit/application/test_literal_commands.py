# SPDX-License-Identifier: GPL-3.0-or-later
"""Hooks, crons and commands reach their shell unchanged, although systemd parses them first."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Mapping
from dataclasses import replace

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from tests.unit.application.test_instance import GIVEN
from trivet.node.common.command import MAX_ARGUMENT_BYTES, escape_for_systemd, transient
from trivet.node.common.errors import AgentError
from trivet.node.services.application import hooks
from trivet.node.services.application.cron import units
from trivet.node.services.application.instance import Mount, mount_settings, quote_path, unit_lines
from trivet.node.services.application.schedule import Cron

VARIABLES = {"HOME": "/root", "a": "b c"}
SCRIPT = 'dir=/tmp/x; rm -rf "${dir}/"; echo $$ $HOME'
TEXT = st.text(st.characters(exclude_characters="\0") | st.sampled_from("${}aHOME "))


def expanded(word: str, variables: Mapping[str, str]) -> list[str]:
    """Expand a command argument as systemd does (systemd.service, *Command lines*)."""
    if found := re.fullmatch(r"\$([A-Za-z_][A-Za-z0-9_]*)", word):
        return variables.get(found[1], "").split()
    return [re.sub(r"\$(?:\$|\{([^}]*)\})", lambda part: variables.get(part[1], "") if part[1] else "$", word)]


def test_systemd_would_expand_an_unescaped_script() -> None:
    assert expanded(SCRIPT, VARIABLES) == ['dir=/tmp/x; rm -rf "/"; echo $ $HOME']


@settings(derandomize=True, max_examples=300, deadline=None)
@given(TEXT)
@example("$HOME")
@example("$$HOME")
@example("${a}$${a}$$$")
def test_arguments_are_passed_literally(word: str) -> None:
    assert expanded(escape_for_systemd(word), VARIABLES) == [word]


@settings(derandomize=True, max_examples=60, deadline=None)
@given(st.lists(st.binary(max_size=20) | TEXT.map(str.encode), max_size=4))
@example([b"\xff$a'\\", "ä\n".encode(), b""])
def test_command_line_preserves_every_byte(words: list[bytes]) -> None:
    given_words = [os.fsdecode(word.replace(b"\0", b"")) for word in words]
    line = hooks.shell_line(["printf", r"%s\0", "begun", *given_words])
    line.encode()
    said = subprocess.run([hooks.SHELL, "-c", line], stdout=subprocess.PIPE, check=True).stdout
    assert said.split(b"\0") == [b"begun", *map(os.fsencode, given_words), b""]


def test_options_end_before_the_program() -> None:
    assert transient(["--pipe"], "/bin/echo", "--wait", "$a") == [
        *("systemd-run", "--quiet", "--pipe", "--", "/bin/echo", "--wait", "$$a")
    ]


def test_all_runners_pass_the_command_literally(monkeypatch: pytest.MonkeyPatch) -> None:
    ran: list[list[str]] = []
    monkeypatch.setattr(hooks, "wait_for_previous_run", lambda *_unused: None)
    monkeypatch.setattr(hooks, "run_streaming", lambda words, _seconds: (ran.append(words), (0, ""))[1])
    hooks.run_hook(replace(GIVEN, hooks={"deploy": SCRIPT}), "deploy", 10)
    cron = Cron("a", SCRIPT, (), any_day=False, timeout_seconds=10, shutdown_seconds=10)
    ran.append(units.start_command(GIVEN, cron, "a.service"))
    for words in ran:
        inside = words[words.index("--") + 1 :]
        assert [expanded(word, VARIABLES) for word in inside] == [["/bin/bash"], ["-c"], [SCRIPT]]
    assert not {"--wait", "--pipe", "--collect"} & set(ran[1])
    assert {"--property=Nice=15", "--property=CPUWeight=20"} <= set(ran[1])


def test_rejects_a_command_over_the_kernel_limit() -> None:
    transient([], "bash", "-c", "x" * MAX_ARGUMENT_BYTES)
    with pytest.raises(AgentError, match=r"`echo \$.* is too long .131077 bytes.*move it into a script"):
        transient([], "bash", "-c", "echo " + "$" * 65536)


def test_quotes_any_mount_path_as_one_field() -> None:
    assert quote_path("/app/var") == "/app/var"
    assert quote_path('/app/a "b":c\\d') == r'"/app/a \"b\":c\\d"'
    mounts = (Mount("/srv/100% sure", "/app/100% sure", shared=True),)
    assert (
        unit_lines(mount_settings(replace(GIVEN, mounts=mounts)))[1] == 'BindPaths="/srv/100%% sure":"/app/100%% sure"'
    )
