# SPDX-License-Identifier: GPL-3.0-or-later
"""A malformed inventory or environment variable gives one clear error, and changes no machine."""

from __future__ import annotations

import io
import os
import tempfile
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from trivet.cli.main import app, report_errors
from trivet.machines.ansible import load_environment
from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, inventory_files

pytestmark = pytest.mark.slow

FILES = inventory_files(
    InventoryRequest(
        kind=EnvironmentKind.PRODUCTION,
        name="shop",
        nodes=["10.0.0.11", "10.0.0.12", "10.0.0.13"],
        gateways=["10.0.0.21", "10.0.0.22", "10.0.0.23"],
        domains=["shop.example"],
    )
)
NAMES = [name for name in FILES if name.endswith(".yml")]
ODD = ["", "[", "{{", "{{ none }}", "{{ 1 / 0 }}", "*here", "!!python/object:os.system x", "\t", "\x00", "é" * 300]
ODD += ["null", "-1", "1e999", "[[]]", "{a: {b: c}}", "- x", "$(touch here)", "'; touch here; '", "2026-01-01"]
VARIABLES = ["ANSIBLE_CONFIG", "ANSIBLE_FORKS", "ANSIBLE_REMOTE_USER", "ANSIBLE_SSH_ARGS", "ANSIBLE_TIMEOUT"]
VARIABLES += ["TRIVET_VAULT_PASSWORD_FILE", "TRIVET_LABS", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "HOME", "TMPDIR"]
VERBS = [["converge"], ["doctor"], ["status"], ["recover"], ["restart", "--yes"], ["upscale", "--size", "12", "--yes"]]


@st.composite
def inventories(draw: st.DrawFn) -> dict[str, str]:
    """Generate the files of an inventory, one of which is corrupt."""
    name = draw(st.sampled_from(NAMES))
    lines = FILES[name].splitlines(keepends=True)
    place = draw(st.integers(0, len(lines) - 1))
    odd = draw(st.sampled_from(ODD) | st.text(max_size=20))
    key = lines[place].partition(":")[0]
    lines[place] = draw(st.sampled_from(["", f"{key}: {odd}\n", f"{odd}{lines[place]}", lines[place][: len(odd)]]))
    return {**FILES, name: "".join(lines)}


@st.composite
def variables(draw: st.DrawFn) -> dict[str, str]:
    """Generate environment variables, one of which may be invalid."""
    odd = [text for text in ODD if "\x00" not in text]
    return draw(st.dictionaries(st.sampled_from(VARIABLES), st.sampled_from(odd), max_size=1))


def run_trivet(words: list[str]) -> tuple[object, str]:
    """Run `trivet`, and return its exit code and standard error."""
    said = io.StringIO()
    with redirect_stderr(said), redirect_stdout(io.StringIO()), pytest.raises(SystemExit) as end, report_errors():
        app(words)
    return end.value.code, said.getvalue()


@settings(max_examples=50, derandomize=True, deadline=None)
@given(inventories(), variables(), st.sampled_from(VERBS))
def test_reports_bad_input_and_changes_nothing(files: dict[str, str], beside: dict[str, str], verb: list[str]) -> None:
    with tempfile.TemporaryDirectory() as directory, pytest.MonkeyPatch.context() as patch:
        inventory = Path(directory, "shop")
        for name, text in files.items():
            (inventory / name).parent.mkdir(parents=True, exist_ok=True)
            (inventory / name).write_text(text, encoding="utf-8")
        touched = Path(directory, "touched")
        for program in ("ssh", "ansible-playbook"):
            Path(directory, program).write_text(f"#!/bin/sh\necho {program} >>{touched}\nexit 255\n")
            Path(directory, program).chmod(0o755)
        patch.chdir(directory)
        patch.setenv("PATH", f"{directory}:{os.environ['PATH']}")
        patch.setenv("HOME", directory)
        for name, value in beside.items():
            patch.setenv(name, value)
        code, stderr = run_trivet([verb[0], "./shop", *verb[1:]])
        assert "Traceback" not in stderr and "unexpected" not in stderr, stderr
        assert code in (1, 2, 3) and (stderr or code == 2)
        assert not list(Path(directory).rglob("here"))
        if touched.exists():
            # The input was valid, and the machines are unreachable.
            assert load_environment("./shop").nodes and "ansible" not in touched.read_text()
