# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the node program of trivet.commerce.files, run in a temporary directory."""

from __future__ import annotations

import base64
import importlib.util
import json
import os
import stat
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.unit.power_failure import assert_synced

SOURCE = Path(__file__).resolve().parents[3] / "plugins" / "plugin_utils" / "tree.py"
specification = importlib.util.spec_from_file_location("tree", SOURCE)
assert specification and specification.loader
module = importlib.util.module_from_spec(specification)
specification.loader.exec_module(module)

ME = {"owner": str(os.getuid()), "group": str(os.getgid())}
Run = Callable[..., dict[str, Any]]


@pytest.fixture
def run(capsys: pytest.CaptureFixture[str]) -> Run:
    """Return a function that runs the program. `check` and `diff` select Ansible's modes."""

    def call(check: bool = False, diff: bool = False, **arguments: Any) -> dict[str, Any]:
        options = {kind: arguments.get(kind, []) for kind in ("files", "directories", "links", "absent", "pending")}
        options["pending"] = [{"reload": None, "restart": None, "path": "", **entry} for entry in options["pending"]]
        options["files"] = [{**ME, "mode": "0644", "force": True, **entry} for entry in options["files"]]
        options["directories"] = [{**ME, "mode": "0755", **entry} for entry in options["directories"]]
        module.main({**options, "check_mode": check, "diff": diff})
        result: dict[str, Any] = json.loads(capsys.readouterr().out)
        return result

    return call


def contents(folder: Path) -> dict[str, str]:
    """Map each path under a directory to its text, its link target, or "folder"."""
    entries = {}
    for path in sorted(folder.rglob("*")):
        name = str(path.relative_to(folder))
        if path.is_symlink():
            entries[name] = f"-> {path.readlink()}"
        else:
            entries[name] = "folder" if path.is_dir() else path.read_text()
    return entries


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


def test_files_survive_a_power_failure(run: Run, tmp_path: Path) -> None:
    with assert_synced(tmp_path):
        run(files=[{"dest": str(tmp_path / name), "content": "key"} for name in "ab"])


def test_applying_a_tree_is_idempotent(run: Run, tmp_path: Path) -> None:
    tree = {
        "directories": [{"path": str(tmp_path / "etc" / "inner"), "mode": "0750"}],
        "files": [
            {"dest": str(tmp_path / "etc" / "text"), "content": "a\n", "mode": "0640"},
            {"dest": str(tmp_path / "etc" / "inner" / "binary"), "content_base64": base64.b64encode(b"b\n").decode()},
        ],
        "links": [{"path": str(tmp_path / "link"), "target": "etc/text"}],
        "absent": [str(tmp_path / "old")],
    }
    (tmp_path / "old").write_text("gone\n")
    first = run(**tree)
    assert first["changed"]
    assert sorted(first["changed_files"]) == sorted(
        str(tmp_path / name) for name in ("etc/inner", "etc/text", "etc/inner/binary", "link", "old")
    )
    assert contents(tmp_path) == {
        "etc": "folder",
        "etc/inner": "folder",
        "etc/inner/binary": "b\n",
        "etc/text": "a\n",
        "link": "-> etc/text",
    }
    assert (mode(tmp_path / "etc/inner"), mode(tmp_path / "etc/text")) == (0o750, 0o640)
    before = (tmp_path / "etc/text").stat()
    second = run(**tree)
    assert (second["changed"], second["changed_files"]) == (False, [])
    assert (tmp_path / "etc/text").stat() == before, "an equal file must not even be replaced"


def test_failed_validation_changes_no_file(run: Run, tmp_path: Path) -> None:
    (tmp_path / "first").write_text("old first\n")
    (tmp_path / "second").write_text("old second\n")
    (tmp_path / "obsolete").write_text("still needed by the old files\n")
    before = contents(tmp_path)
    result = run(
        files=[
            {"dest": str(tmp_path / "first"), "content": "new first\n", "validate": "grep -q new %s"},
            {"dest": str(tmp_path / "second"), "content": "new second\n", "validate": "grep wrong %s"},
        ],
        links=[{"path": str(tmp_path / "link"), "target": "first"}],
        absent=[str(tmp_path / "obsolete")],
    )
    assert result["failed"]
    assert f"{tmp_path / 'second'} was not written, nothing was changed" in result["msg"]
    assert contents(tmp_path) == before


def test_validation_sees_the_new_content_suffix_and_mode(run: Run, tmp_path: Path) -> None:
    script = tmp_path / "check.sh"
    script.write_text(
        f'#!/bin/sh\nstat -c %a "$1" > {tmp_path}/seen; cat "$1" >> {tmp_path}/seen\n'
        'case "$1" in *.cnf) ;; *) exit 1 ;; esac\n'
    )
    script.chmod(0o755)
    result = run(
        files=[{"dest": str(tmp_path / "a.cnf"), "content": "x\n", "mode": "0600", "validate": f"{script} %s"}]
    )
    assert result.get("failed") is None
    assert (tmp_path / "seen").read_text() == "600\nx\n"


def test_failed_validation_reports_its_output(run: Run, tmp_path: Path) -> None:
    result = run(
        files=[{"dest": str(tmp_path / "a"), "content": "x", "validate": "sh -c 'echo line 7: no; exit 1' %s"}]
    )
    assert result["detail"] == "line 7: no"


@pytest.mark.parametrize("diff", [False, True])
def test_check_mode_reports_without_changing(diff: bool, run: Run, tmp_path: Path) -> None:
    (tmp_path / "changed").write_text("old\n")
    (tmp_path / "old").write_text("gone\n")
    tree = {
        "directories": [{"path": str(tmp_path / "new")}],
        "files": [
            {"dest": str(tmp_path / "changed"), "content": "new\n", "validate": "grep -q new %s"},
            {"dest": str(tmp_path / "new" / "file"), "content": "x\n", "validate": "program-that-is-not-installed %s"},
        ],
        "links": [{"path": str(tmp_path / "link"), "target": "changed"}],
        "absent": [str(tmp_path / "old")],
    }
    before = contents(tmp_path)
    dry = run(check=True, diff=diff, **tree)
    assert contents(tmp_path) == before
    tree["files"][1].pop("validate")
    assert dry["changed_files"] == run(diff=diff, **tree)["changed_files"]


def test_check_mode_validates_too(run: Run, tmp_path: Path) -> None:
    result = run(check=True, files=[{"dest": str(tmp_path / "a"), "content": "x", "validate": "grep wrong %s"}])
    assert result["failed"]
    assert contents(tmp_path) == {}


def test_diff_mode_shows_each_changed_file(run: Run, tmp_path: Path) -> None:
    (tmp_path / "same").write_text("same\n")
    (tmp_path / "changed").write_text("old\n")
    files = [{"dest": str(tmp_path / name), "content": f"{name}\n"} for name in ("same", "changed", "new")]
    result = run(diff=True, files=files)
    assert [(entry["after_header"], entry["before"], entry["after"]) for entry in result["diff"]] == [
        (str(tmp_path / "changed"), "old\n", "changed\n"),
        (str(tmp_path / "new"), "", "new\n"),
    ]


def test_wrong_mode_counts_as_a_change(run: Run, tmp_path: Path) -> None:
    path = tmp_path / "secret"
    path.write_text("x")
    path.chmod(0o644)
    tree = {"files": [{"dest": str(path), "content": "x", "mode": "0600"}]}
    assert run(**tree)["changed_files"] == [str(path)]
    assert mode(path) == 0o600
    assert not run(**tree)["changed"]


def test_force_false_keeps_an_existing_file(run: Run, tmp_path: Path) -> None:
    kept, fresh = tmp_path / "kept", tmp_path / "fresh"
    kept.write_text("the daemon's own\n")
    kept.chmod(0o644)
    tree = {"files": [{"dest": str(path), "content": "x", "mode": "0600", "force": False} for path in (kept, fresh)]}
    assert run(**tree)["changed_files"] == [str(fresh)]
    assert (kept.read_text(), mode(kept)) == ("the daemon's own\n", 0o644)
    assert not run(**tree)["changed"]


def test_force_false_replaces_an_empty_file(run: Run, tmp_path: Path) -> None:
    """A full disk can truncate Sentinel's file, which a converge must then rewrite."""
    path = tmp_path / "sentinel.conf"
    path.touch()
    owned = {"files": [{"dest": str(path), "content": "port 26379\n", "force": False}]}
    assert run(**owned)["changed"] and path.read_text() == "port 26379\n"
    assert not run(**owned)["changed"]
    nothing = {"files": [{"dest": str(tmp_path / "empty"), "content": "", "force": False}]}
    assert run(**nothing)["changed"] and not run(**nothing)["changed"]


def test_links_are_replaced_but_directories_are_not(run: Run, tmp_path: Path) -> None:
    (tmp_path / "link").symlink_to("elsewhere")
    (tmp_path / "file").write_text("x")
    (tmp_path / "folder").mkdir()
    for name in ("link", "file"):
        assert run(links=[{"path": str(tmp_path / name), "target": "target"}])["changed"]
        assert (tmp_path / name).readlink() == Path("target")
    assert "is a directory" in run(links=[{"path": str(tmp_path / "folder"), "target": "target"}])["msg"]
    assert "is a directory" in run(absent=[str(tmp_path / "folder")])["msg"]
    assert "is not a file" in run(files=[{"dest": str(tmp_path / "folder"), "content": "x"}])["msg"]
    assert (tmp_path / "folder").is_dir()


def test_file_replaces_a_link_and_not_its_target(run: Run, tmp_path: Path) -> None:
    (tmp_path / "target").write_text("untouched")
    (tmp_path / "link").symlink_to("target")
    run(files=[{"dest": str(tmp_path / "link"), "content": "x"}])
    assert contents(tmp_path) == {"link": "x", "target": "untouched"}


def test_missing_directory_or_user_is_reported(run: Run, tmp_path: Path) -> None:
    missing = tmp_path / "missing" / "file"
    result = run(files=[{"dest": str(missing), "content": "x"}])
    assert result["msg"] == f"the directory of {missing} does not exist"
    result = run(files=[{"dest": str(tmp_path / "a"), "content": "x", "owner": "nobody-of-that-name"}])
    assert result["msg"] == "user 'nobody-of-that-name' does not exist on this node"
    assert contents(tmp_path) == {}


# ---- pending markers


@pytest.fixture
def marks(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the marker directory."""
    folder = tmp_path_factory.mktemp("trivet")
    monkeypatch.setattr(module, "MARKER_ROOT", str(folder))
    return folder


def marked(folder: Path) -> dict[str, list[str]]:
    """Map each marker to the names of its files."""
    return {
        str(path.relative_to(folder)): [Path(name).name for name in json.loads(path.read_text())["files"]]
        for path in sorted(folder.rglob("*"))
        if path.is_file()
    }


def test_markers_list_only_the_matching_changes(run: Run, tmp_path: Path, marks: Path) -> None:
    (tmp_path / "old").write_text("gone")
    tree = {
        "directories": [{"path": str(tmp_path / "folder")}],
        "files": [
            {"dest": str(tmp_path / "live.cnf"), "content": "x"},
            {"dest": str(tmp_path / "90.cnf"), "content": "x"},
        ],
        "links": [{"path": str(tmp_path / "link"), "target": "90.cnf"}],
        "absent": [str(tmp_path / "old")],
        "pending": [
            {"reload": "mariadb", "path": "live"},
            {"restart": "mariadb", "path": "/90"},
            {"reload": "links", "path": "/link$"},
            {"reload": "removed", "path": "/old$"},
            {"reload": "folders", "path": "/folder$"},
        ],
    }
    run(check=True, **tree)
    assert marked(marks) == {}
    run(**tree)
    assert marked(marks) == {
        "pending-reload/links": ["link"],
        "pending-reload/mariadb": ["live.cnf"],
        "pending-reload/removed": ["old"],
        "pending-restart/mariadb": ["90.cnf"],
    }
    for path in marks.rglob("*/*"):
        path.unlink()
    run(**tree)
    assert marked(marks) == {}, "an unchanged tree must not write markers"


def test_marker_keeps_the_time_and_files_of_an_earlier_run(run: Run, tmp_path: Path, marks: Path) -> None:
    def write(name: str) -> dict[str, Any]:
        run(files=[{"dest": str(tmp_path / name), "content": "x"}], pending=[{"reload": "nginx"}])
        marker: dict[str, Any] = json.loads((marks / "pending-reload" / "nginx").read_text())
        return marker

    first, second = write("b"), write("a")
    assert second["since"] == first["since"]
    assert second["reason"] == f"changed: {tmp_path / 'a'}, {tmp_path / 'b'}"
    assert second != first, "a running reload must be able to detect the new change"


def test_marker_is_written_before_the_change(
    run: Run, tmp_path: Path, marks: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def killed(*_unused: Any) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(module.Tree, "apply", killed)
    with pytest.raises(KeyboardInterrupt):
        run(files=[{"dest": str(tmp_path / "a"), "content": "x"}], pending=[{"reload": "haproxy"}])
    assert not (tmp_path / "a").exists()
    assert marked(marks) == {"pending-reload/haproxy": ["a"]}


def test_rejected_change_writes_no_marker(run: Run, tmp_path: Path, marks: Path) -> None:
    files = [{"dest": str(tmp_path / "a"), "content": "x", "validate": "grep wrong %s"}]
    assert run(files=files, pending=[{"reload": "haproxy"}])["failed"]
    assert marked(marks) == {}
