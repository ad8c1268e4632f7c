# SPDX-License-Identifier: GPL-3.0-or-later
"""The lxcfs check and Debian mirror detection."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.containers import machine
from trivet.errors import GridError


def test_lxcfs_works_if_its_file_is_readable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(machine, "LXCFS_MOUNT", tmp_path)
    assert "proc/meminfo" in machine._lxcfs_problem()
    (tmp_path / "proc").mkdir()
    (tmp_path / "proc" / "meminfo").write_text("MemTotal: 1 kB\n")
    assert machine._lxcfs_problem() == ""


SOURCES = "Types: deb\nURIs: {}\nSuites: bookworm\nComponents: main\n"


@pytest.mark.parametrize(
    ("main", "security"),
    [
        ("http://mirror.example/debian", "http://mirror.example/debian-security"),
        ("https://mirror.example/debian/", "https://mirror.example/debian-security/"),
        ("mirror+file://{apt}/mirrors/debian.list", "mirror+file:{apt}/mirrors/security.list"),
    ],
)
def test_finds_the_mirror_in_each_source_format(
    main: str, security: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(machine, "APT", tmp_path)
    (tmp_path / "mirrors").mkdir()
    (tmp_path / "mirrors" / "debian.list").write_text("https://mirror.example/debian\thigh\n")
    (tmp_path / "mirrors" / "security.list").write_text("https://mirror.example/debian-security\n")
    (tmp_path / "sources.list.d").mkdir()
    text = SOURCES.format(main.format(apt=tmp_path)) + "\n" + SOURCES.format(security.format(apt=tmp_path))
    (tmp_path / "sources.list.d" / "debian.sources").write_text(text)
    assert machine.debian_mirror() == ("http://mirror.example/debian", "http://mirror.example/debian-security")


def test_reports_a_missing_mirror(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(machine, "APT", tmp_path)
    (tmp_path / "sources.list").write_text("deb mirror+file:/nowhere bookworm main\n")
    with pytest.raises(GridError, match="no Debian mirror"):
        machine.debian_mirror()


@pytest.mark.parametrize(("is_container", "advice"), [(True, "reboot this container"), (False, "journalctl")])
def test_advice_for_missing_lxcfs(is_container: bool, advice: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(machine, "is_systemd_running", lambda: True)
    monkeypatch.setattr(machine, "succeeds", lambda _command: is_container)
    assert machine._lxcfs_advice().startswith(advice)
