# SPDX-License-Identifier: GPL-3.0-or-later
"""Unusual file names, files that vanish and stale locks do not prevent a backup."""

from __future__ import annotations

import fcntl
import math
import os
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Mapping
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import binary_logs, database
from trivet.node.services.backup import files as files_module
from trivet.node.services.backup import repository as module
from trivet.node.services.backup.files import copy_files
from trivet.node.services.backup.repository import PRUNE_MARKER, Repository
from trivet.node.services.backup.restore import restore_files
from trivet.node.services.backup.settings import Settings
from trivet.node.specs import solr
from trivet.node.specs.files import MOUNT

TAGS = {"backup": "a", "part": "files"}
NAMES = ("bild\x85.jpg", "a\u2028b", "two\nlines", "a[1]*?.jpg", "back\\slash", "umläut", "-option", " ")


@pytest.fixture
def shared(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The shared files."""
    monkeypatch.setattr(files_module, "is_mounted", lambda _root: True)
    folder = tmp_path / "shared"
    folder.mkdir()
    return folder


def node(shared: Path) -> SimpleNamespace:
    return SimpleNamespace(terms={MOUNT: shared, solr.ENABLED: False})


def held(settings: Settings, host: str = "") -> subprocess.Popen[bytes]:
    """Start a restic process and wait until it holds an exclusive lock."""
    environment: Mapping[str, str] = {
        **os.environ,
        "RESTIC_REPOSITORY": settings.repository,
        "RESTIC_PASSWORD": settings.password,
        "RESTIC_CACHE_DIR": f"{settings.repository}-cache",
    }
    argv = ["restic", "prune"]
    if host:
        argv = ["unshare", "--uts", "sh", "-c", f"hostname {host} && exec restic prune"]
    process = subprocess.Popen(argv, env=environment, stdout=subprocess.DEVNULL)
    locks = Path(settings.repository) / "locks"
    while not any("-tmp-" not in path.name for path in locks.iterdir()):
        assert process.poll() is None
        time.sleep(0.002)
    return process


def killed(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()


def test_backs_up_and_restores_unusual_names(settings: Settings, shared: Path) -> None:
    for name in NAMES:
        (shared / name).write_text(f"content of {name!r}")
    old = time.time() - 3600
    for path in shared.iterdir():
        os.utime(path, (old, old))
    store = Repository(settings)
    taken, unread = copy_files(node(shared), settings, store, TAGS)
    assert (taken.number, unread) == (len(NAMES), ())
    assert set(taken.sample) == {str(shared / name) for name in NAMES}
    backup = SimpleNamespace(id="a", files=taken)
    for name in ("a[1]*?.jpg", "back\\slash"):
        (shared / name).unlink()
        restore_files(node(shared), store, backup, name, "")
        assert (shared / name).read_text() == f"content of {name!r}"


def test_files_that_vanish_meanwhile_are_no_failure(settings: Settings, shared: Path) -> None:
    for number in range(300):
        (shared / f"{number:05}").write_bytes(os.urandom(200))
    store = Repository(settings)
    # restic lists the directory, and then waits to open its first file until this lease ends.
    first = os.open(shared / "00000", os.O_RDONLY)
    fcntl.fcntl(first, fcntl.F_SETSIG, signal.SIGURG)
    fcntl.fcntl(first, fcntl.F_SETLEASE, fcntl.F_WRLCK)

    def vanish() -> None:
        while fcntl.fcntl(first, fcntl.F_GETLEASE) == fcntl.F_WRLCK:
            time.sleep(0.01)
        for number in range(100, 200):
            (shared / f"{number:05}").unlink()
        os.close(first)

    remover = threading.Thread(target=vanish, daemon=True)
    remover.start()
    taken, unread = copy_files(node(shared), settings, store, TAGS)
    remover.join()
    assert taken.number == 200
    assert unread == ()


def test_unreadable_file_is_reported_and_skipped(settings: Settings, shared: Path) -> None:
    (shared / "whole").write_text("whole")
    # Not even root can read memory at address 0.
    saved = Repository(settings).upload([str(shared), "/proc/self/mem"], TAGS, allow_unreadable=True)
    assert [item.path for item in saved.unread] == ["/proc/self/mem"]
    assert saved.files == 1
    with pytest.raises(AgentError, match=r"(?i)cannot read /proc/self/mem: .*input/output error"):
        Repository(settings).upload([str(shared), "/proc/self/mem"], TAGS)


def test_removes_the_lock_of_a_dead_process(settings: Settings, shared: Path) -> None:
    killed(held(settings))
    assert Repository(settings).upload([str(shared)], TAGS).snapshot


def test_waits_for_and_reports_the_lock_of_another_node(
    settings: Settings, shared: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    killed(held(settings, "demo-3"))
    store = Repository(settings)
    monkeypatch.setattr(module, "LOCK_WAIT_SECONDS", 0.0)
    with pytest.raises(AgentError, match=r"the store is locked: locked exclusively by PID \d+ on demo-3 .*, since 20"):
        store.upload([str(shared)], TAGS)
    monkeypatch.setattr(module, "LOCK_WAIT_SECONDS", 60.0)
    monkeypatch.setattr(module, "RETRY_SECONDS", 0.1)
    threading.Timer(3, lambda: [path.unlink() for path in (Path(settings.repository) / "locks").iterdir()]).start()
    assert store.upload([str(shared)], TAGS).snapshot


def test_converge_opens_a_repository_that_another_node_has_locked(settings: Settings) -> None:
    killed(held(settings, "demo-3"))
    assert Repository(settings).ensure() is False
    assert any((Path(settings.repository) / "locks").iterdir())
    with pytest.raises(AgentError, match="backup_password does not match"):
        Repository(replace(settings, password="another one")).ensure()


def test_expired_binary_logs_are_deleted_after_the_lock_of_another_node(
    settings: Settings, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = Repository(settings)
    store.save("log", "content", {"part": binary_logs.PART})
    logs = store.snapshots()
    monkeypatch.setattr(module, "RETRY_SECONDS", 0.1)
    monkeypatch.setattr(store, "snapshots", lambda **_tags: logs)
    killed(held(settings, "demo-3"))
    threading.Timer(8, lambda: [path.unlink() for path in (Path(settings.repository) / "locks").iterdir()]).start()
    binary_logs.prune(settings, store, math.inf)
    assert Repository(settings).snapshots() == []


def test_node_removes_its_own_stale_lock(settings: Settings) -> None:
    killed(held(settings))
    module.PRUNE_MARKER.touch()
    Repository(settings).remove_stale_prune_lock()
    assert not any((Path(settings.repository) / "locks").iterdir())
    assert not module.PRUNE_MARKER.exists()
    assert module.PRUNE_MARKER != PRUNE_MARKER


def test_damaged_snapshot_does_not_fail_a_backup(settings: Settings, shared: Path, tmp_path: Path) -> None:
    store = Repository(settings)
    first, second = (store.upload([str(shared)], {**TAGS, "backup": name}) for name in ("a", "b"))
    path = next((tmp_path / "store" / "snapshots").glob(f"{first.snapshot}*"))
    path.chmod(0o600)
    path.write_bytes(path.read_bytes()[:20])
    shutil.rmtree(tmp_path / "cache")
    assert store.upload([str(shared)], TAGS).snapshot != second.snapshot


def test_a_reader_waits_for_a_lock_that_is_taken_at_the_last_moment(
    settings: Settings, shared: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    store = Repository(settings)
    snapshot = store.save("note", "content", TAGS).snapshot
    monkeypatch.setattr(module, "RETRY_SECONDS", 0.1)
    monkeypatch.setattr(store, "wait_until_unlocked", lambda: None)

    def locked() -> None:
        killed(held(settings, "demo-3"))
        threading.Timer(5, lambda: [path.unlink() for path in (Path(settings.repository) / "locks").iterdir()]).start()

    locked()
    with pytest.raises(SystemExit, match=r"^0$"):
        store.run_and_exit(["dump", snapshot, "/note"])
    assert capfd.readouterr().out == "content"
    locked()
    store.run(["restore", snapshot, "--target", str(shared)])
    assert (shared / "note").read_text() == "content"


@pytest.fixture
def copy_database(settings: Settings, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    """A function that backs up a stream that stands in for mariadb-backup's. Like it, that reports a broken pipe."""
    stream = ["sh", "-c", "trap '' PIPE; head --bytes=1000000 /dev/zero"]
    monkeypatch.setattr(database, "_backup_command", lambda *_arguments: stream)
    monkeypatch.setattr(database, "DIRECTORY", SimpleNamespace(default=tmp_path))
    monkeypatch.setattr(database, "RowCounter", nullcontext)
    monkeypatch.setattr(database, "run_sql", lambda *_arguments: "")
    config, tags = SimpleNamespace(members=["one"]), {"backup": "a", "part": "database"}
    return lambda source: database.copy_database(config, source, Repository(source), tags, "test", print)


def test_the_database_is_copied_again_if_the_repository_was_locked(
    copy_database, settings: Settings, monkeypatch: pytest.MonkeyPatch
) -> None:
    killed(held(settings, "demo-3"))
    locks = list((Path(settings.repository) / "locks").iterdir())
    monkeypatch.setattr(Repository, "wait_until_unlocked", lambda _repository: [path.unlink() for path in locks])
    assert copy_database(settings).bytes == 1_000_000
    assert len(Repository(settings).snapshots(part="database")) == 1


def test_a_failed_copy_of_the_database_reports_the_error_of_restic(copy_database, settings: Settings) -> None:
    with pytest.raises(AgentError, match="backup_password does not match"):
        copy_database(replace(settings, password="other"))
