# SPDX-License-Identifier: GPL-3.0-or-later
"""The entry point: help, version, error handling and lazy imports."""

from __future__ import annotations

import re
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

import pytest
import typer
from typer.testing import CliRunner

from trivet.cli.main import app, create_app, report_errors

PROJECT = Path(__file__).resolve().parents[3] / "pyproject.toml"


def test_prints_the_project_version() -> None:
    result = CliRunner().invoke(app, ["--version"])
    version = tomllib.loads(PROJECT.read_text())["project"]["version"]
    assert (result.exit_code, result.output) == (0, f"trivet {version}\n")


def test_help_lists_the_first_steps() -> None:
    result = CliRunner().invoke(app, ["--help"])
    assert result.exit_code == 0 and "First steps" in result.output


def test_every_visible_command_has_a_help_panel() -> None:
    panels = {item.name: item.rich_help_panel for item in app.registered_commands if not item.hidden}
    panels |= {item.name: item.rich_help_panel for item in app.registered_groups if not item.hidden}
    assert [name for name, panel in panels.items() if not isinstance(panel, str)] == []


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    for variable in ("XDG_CACHE_HOME", "XDG_STATE_HOME", "XDG_CONFIG_HOME"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setattr("sys.argv", ["trivet", "variable", "set", "shop", "hidden"])
    return tmp_path


def test_unexpected_error_prints_one_message_and_writes_a_log(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as ended, report_errors():
        raise ValueError("no such luck")
    log = next((home / ".local/state/trivet/errors").iterdir())
    stderr = capsys.readouterr().err
    assert ended.value.code == 3
    assert "ValueError: no such luck" in stderr and str(log) in stderr and "Traceback" not in stderr
    assert "Traceback" in log.read_text() and "hidden" not in log.read_text().splitlines()[0]


def test_log_falls_back_to_a_temporary_directory(
    home: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    (home / "file").touch()
    monkeypatch.setenv("HOME", str(home / "file"))
    monkeypatch.setattr("tempfile.tempdir", str(home))
    with pytest.raises(SystemExit) as ended, report_errors():
        raise ValueError("no such luck")
    assert ended.value.code == 3
    assert next(home.glob("trivet-error-*/*.log")).name in capsys.readouterr().err


@pytest.mark.usefixtures("home")
def test_a_missing_program_names_its_package(capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit), report_errors():
        subprocess.run(["ssh"], env={"PATH": "/nonexistent"})
    assert capsys.readouterr().err == "error: ssh is not installed\n  next: apt-get install openssh-client\n"


def test_broken_pipe_exits_quietly(tmp_path: Path) -> None:
    program = (
        "from trivet.cli.main import report_errors\nwith report_errors():\n  while True: print('x' * 999, flush=True)"
    )
    words = f'{sys.executable} -c "$0" | head -n 1; echo ${{PIPESTATUS[0]}}'
    ended = subprocess.run(["bash", "-c", words, program], capture_output=True, text=True, check=False)
    assert (ended.stdout.split()[-1], ended.stderr) == ("141", "")


def commands(group: Any = None, before: str = "") -> list[tuple[str, Any]]:
    """Return every visible command with its path."""
    found = []
    for name, command in (group or typer.main.get_command(app)).commands.items():
        if command.hidden:
            continue
        if hasattr(command, "commands"):
            found += commands(command, f"{before}{name} ")
        else:
            found.append((f"{before}{name}", command))
    return found


@pytest.mark.parametrize(("name", "command"), commands())
def test_help_has_an_example_with_valid_options(name: str, command: Any) -> None:
    examples = [line.partition(f"trivet {name}")[2] for line in command.help.splitlines() if f"trivet {name}" in line]
    assert examples, command.help
    options = {option for parameter in command.params for option in parameter.opts}
    for example in examples:
        # Ignore the options after `--`, a quote or another command.
        own = re.split(r" -- |[;`]", example)[0]
        assert set(re.findall(r"(?<= )--?[a-z][a-z-]*", own)) <= options, example


@pytest.mark.parametrize(("name", "command"), commands())
def test_help_starts_with_a_short_summary(name: str, command: Any) -> None:
    assert len(command.help.splitlines()[0]) <= 70, name


def test_summary_help_matches_the_full_help() -> None:
    listed, whole = (CliRunner().invoke(made, ["--help"]) for made in (create_app(["--help"]), app))
    assert listed.output == whole.output and "upscale" in listed.output


@pytest.mark.parametrize(("words", "unneeded"), [("--help", "trivet.node"), ("status --help", "trivet.changes")])
def test_a_command_loads_only_what_it_needs(words: str, unneeded: str) -> None:
    program = [sys.executable, "-v", "-m", "trivet.cli.main", *words.split()]
    loaded = subprocess.run(program, capture_output=True, text=True, check=True).stderr
    assert "import 'trivet.cli.commands'" in loaded and f"import '{unneeded}'" not in loaded


def test_submodules_do_not_shadow_api_functions() -> None:
    program = (
        "import trivet.api.clean, trivet.api.recover\nfrom trivet.api import *\nimport trivet.api as api\n"
        "assert all(callable(getattr(api, name)) and name in dir(api) for name in api.__all__)\n"
        "assert plan_recovery.__name__ == 'plan' and not hasattr(api, 'nothing')"
    )
    subprocess.run([sys.executable, "-c", program], check=True)
