# SPDX-License-Identifier: GPL-3.0-or-later
"""Forwarding rules for a bridge under a DROP policy, tested with a fake `iptables` script."""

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
    """Return a function that installs the fake with a given policy and returns its rules file."""

    def install(policy: str) -> Path:
        program = tmp_path / "iptables"
        program.write_text(IPTABLES)
        program.chmod(0o755)
        (tmp_path / "rules").write_text(f"-P FORWARD {policy}\n")
        monkeypatch.setenv("PATH", f"{tmp_path}:/usr/bin:/bin")
        return tmp_path / "rules"

    return install


def test_adds_rules_once_and_removes_them(closed: Callable[[str], Path]) -> None:
    rules = closed("DROP")
    forwarding.allow_bridge("lab1")
    forwarding.allow_bridge("lab1")
    assert rules.read_text().splitlines()[1:] == [
        "--in-interface lab1 --jump ACCEPT",
        "--out-interface lab1 --match conntrack --ctstate RELATED,ESTABLISHED --jump ACCEPT",
    ]
    forwarding.remove_rules("lab1")
    assert rules.read_text() == "-P FORWARD DROP\n"


def test_adds_no_rules_under_an_accept_policy(closed: Callable[[str], Path], monkeypatch: pytest.MonkeyPatch) -> None:
    rules = closed("ACCEPT")
    forwarding.allow_bridge("lab1")
    assert rules.read_text() == "-P FORWARD ACCEPT\n"
    monkeypatch.setenv("PATH", "/nowhere")
    forwarding.allow_bridge("lab1")
