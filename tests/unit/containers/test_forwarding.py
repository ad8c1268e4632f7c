# SPDX-License-Identifier: GPL-3.0-or-later
"""What is forwarded for a bridge where Docker closed the chain. `iptables` is a script here that keeps its rules."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from trivet.containers import forwarding

IPTABLES = """#!/bin/bash
# Rules are lines of a file; the first is the policy.
rules=$(dirname "$0")/rules verb=$2
shift 3
case $verb in
  --list-rules) cat "$rules" ;;
  --check) grep --quiet --line-regexp --fixed-strings -- "$*" "$rules" ;;
  --insert) echo "$*" >>"$rules" ;;
  --delete) left=$(grep --invert-match --line-regexp --fixed-strings -- "$*" "$rules"); echo "$left" >"$rules" ;;
esac
"""


@pytest.fixture
def closed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[str], Path]:
    """Has the program, with a policy of the chain; gives the file of its rules."""

    def install(policy: str) -> Path:
        program = tmp_path / "iptables"
        program.write_text(IPTABLES)
        program.chmod(0o755)
        (tmp_path / "rules").write_text(f"-P FORWARD {policy}\n")
        monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
        return tmp_path / "rules"

    return install


def test_a_bridge_passes_a_closed_chain_once_and_leaves_nothing(closed: Callable[[str], Path]) -> None:
    rules = closed("DROP")
    forwarding.let_pass("lab1")
    forwarding.let_pass("lab1")
    assert rules.read_text().splitlines()[1:] == [
        "--in-interface lab1 --jump ACCEPT",
        "--out-interface lab1 --match conntrack --ctstate RELATED,ESTABLISHED --jump ACCEPT",
    ]
    forwarding.forget("lab1")
    assert rules.read_text() == "-P FORWARD DROP\n"


def test_an_open_chain_is_left_alone(closed: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch) -> None:
    rules = closed("ACCEPT")
    forwarding.let_pass("lab1")
    assert rules.read_text() == "-P FORWARD ACCEPT\n"
    monkeypatch.setenv("PATH", "/nowhere")
    forwarding.let_pass("lab1")
