# SPDX-License-Identifier: GPL-3.0-or-later
"""Large inventories and variables: time grows linearly, and oversized input is rejected early."""

from __future__ import annotations

import time
from pathlib import Path

import pytest

from trivet.errors import InputError
from trivet.machines.ansible import load_environment, sources, variables
from trivet.model import Environment

ALIASES = "a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [{f'*a{n}, ' * 10}]\n" for n in range(10))


@pytest.mark.parametrize(
    ("name", "text", "wanted"),
    [
        # From 1,000 levels, newer versions of PyYAML reject the file with their own message.
        ("all.yml", "a: " + "[" * 900 + "]" * 900, "line 1: .*more than 100 levels"),
        ("all.yml", ALIASES, "aliases expand to more than"),
        ("all.yml", "#" * 5 * 2**20, "is 5.0 MiB"),
        ("hosts", "#" * 5 * 2**20, "is 5.0 MiB"),
    ],
    ids=["depth", "aliases", "size", "size of INI"],
)
def test_rejects_an_oversized_file_before_running_ansible(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, text: str, wanted: str
) -> None:
    # This would fail if Ansible were started.
    monkeypatch.setenv("ANSIBLE_CONFIG", str(tmp_path / "missing.cfg"))
    (tmp_path / name).write_text(text)
    with pytest.raises(InputError, match=wanted):
        load_environment(str(tmp_path))


def test_allows_keys_and_archives_in_an_inventory(tmp_path: Path) -> None:
    (tmp_path / "vendor.gpg").write_bytes(b"\x99\x02\xff")
    (tmp_path / "dump.sql").write_bytes(b"-" * 5 * 2**20)
    sources.check_sources(tmp_path, [])


def test_time_grows_linearly_with_the_number_of_variables(tmp_path: Path) -> None:
    def seconds(number: int) -> float:
        names = [f"nginx_site_{index}_root" for index in range(number)]
        (tmp_path / "all.yml").write_text("".join(f"{name}: '{{{{ home }}}}'\n" for name in names))
        start = time.process_time()
        sources.check_sources(tmp_path, names)
        return time.process_time() - start

    assert 30 * max(seconds(100), 0.05) > seconds(1000)


def test_rejects_a_variable_that_makes_its_file_too_large(tmp_path: Path) -> None:
    held = {f"env:V{index}": "x" * 2**20 for index in range(3)}
    environment = Environment("test", tmp_path, (), (), "6", ("shop.example",), {variables.PLAIN: held})
    path = variables.variables_file(environment)
    path.parent.mkdir(parents=True)
    path.write_text(text := f"{variables.PLAIN}: {held}\n")
    with pytest.raises(InputError, match="the limit is 4 MiB; nothing was written"):
        variables.set_variable(environment, "env:MORE", "x" * 2**20, sensitive=False)
    assert path.read_text() == text


def test_rejects_an_oversized_value() -> None:
    with pytest.raises(InputError, match="the value of env:KEY is larger than 4 MiB"):
        variables.check_value("env:KEY", "x" * 5 * 2**20)
