# SPDX-License-Identifier: GPL-3.0-or-later
"""Instances and releases on a node."""

from __future__ import annotations

import errno
import fcntl
import hashlib
import io
import json
import os
import resource
import shutil
import socket
import stat
import subprocess
import tarfile
import tempfile
import threading
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance, releases, web
from trivet.node.services.application.instance import Instance, Mount
from trivet.node.services.application.releases import Store
from trivet.node.services.application.schedule import Cron
from trivet.node.specs.application import INSTANCES, RELEASES, SOCKETS
from trivet.node.specs.service_spec import SettingValues

RELEASE = "shop-0123456789ab"
GIVEN = Instance(
    name=f"{RELEASE}-01234567",
    release=RELEASE,
    application="shop",
    user="shop",
    archive_sha256="0" * 64,
    health_page="/health_check.php",
    domain="shop.example",
    nginx="location / { return 200; }",
    mounts=(Mount("/srv/shared/var", "/app/var", shared=True), Mount("/srv/local/shop/log", "/app/log", shared=False)),
    crons=(
        Cron("cronrun", "true", ((0,), (0,), (1,), (1,), (0,)), any_day=False, timeout_seconds=1, shutdown_seconds=1),
    ),
    workers={"consumer": "php bin/magento queue:consumers:start"},
)


def test_ignores_unknown_keys_from_a_newer_version() -> None:
    """A node that has not been converged yet must still run the instance."""
    told = GIVEN.to_dict()
    later = {
        **told,
        "later": 1,
        "mounts": [{**mount, "later": 1} for mount in told["mounts"]],
        "crons": [{**cron, "later": 1} for cron in told["crons"]],
    }
    assert Instance.from_dict(json.loads(json.dumps(later))) == GIVEN


def test_description_round_trips_through_json() -> None:
    assert Instance.from_dict(GIVEN.to_dict()) == GIVEN


def test_description_from_an_earlier_agent_has_no_crons_or_workers() -> None:
    data = GIVEN.to_dict()
    del data["crons"], data["workers"]
    assert Instance.from_dict(data) == replace(GIVEN, crons=(), workers={})


def test_companions_round_trip_through_json() -> None:
    other = replace(GIVEN, name="api-0123456789ab-01234567", release="api-0123456789ab", address="127.0.0.3")
    both = replace(GIVEN, beside=(other,))
    assert Instance.from_dict(json.loads(json.dumps(both.to_dict()))) == both
    with pytest.raises(AgentError, match="is not a loopback address"):
        Instance.from_dict(replace(GIVEN, beside=(replace(other, address="10.0.0.1"),)).to_dict())


def test_retains_recent_releases_per_application() -> None:
    shop, api = ([f"{name}-{number:012x}" for number in range(7)] for name in ("shop", "api"))
    mixed = [name for pair in zip(shop, api, strict=True) for name in pair]
    assert releases.expired_releases(mixed) == [shop[0], api[0], shop[1], api[1]]
    assert releases.expired_releases(shop[:5]) == []


@pytest.mark.parametrize(
    ("changed", "words"),
    [
        ({"name": "../../etc-0123456789ab-01234567"}, "is not a valid instance name"),
        ({"name": "other-0123456789ab-01234567"}, "is not a valid instance name"),
        ({"files": {"../../../etc/passwd": ""}}, "outside the instance directory"),
        ({"files": {"/etc/passwd": ""}}, "outside the instance directory"),
        ({"mounts": (Mount("/srv/shared/x", "/etc", shared=True),)}, "outside the application directory"),
        ({"mounts": (Mount("/srv/shared/x", "/app/../etc", shared=True),)}, "outside the application directory"),
        ({"workers": {"a b": "true"}}, "not a valid cron or worker name"),
    ],
)
def test_rejects_invalid_names_and_escaping_paths(changed: dict[str, object], words: str) -> None:
    with pytest.raises(AgentError, match=words):
        Instance.from_dict({**GIVEN.to_dict(), **replace(GIVEN, **changed).to_dict()})  # type: ignore[arg-type]


@pytest.mark.parametrize("value", ["plain", 'a "quote"', "back\\slash", "$HOME `id`", "two\nlines", "end\\"])
def test_environment_file_preserves_values(value: str, tmp_path: Path) -> None:
    # For the four special characters, systemd follows the shell's double-quote rules.
    path = tmp_path / "environment"
    path.write_text(instance.environment_file({"VALUE": value}), encoding="utf-8")
    said = subprocess.run(
        ["sh", "-c", '. "$1"; printf %s "$VALUE"', "sh", str(path)], capture_output=True, text=True, check=True
    ).stdout
    assert said == value


def packed(folder: Path) -> bytes:
    """Create a release archive as a build does."""
    (folder / "app" / "pub").mkdir(parents=True)
    (folder / "app" / "pub" / "index.php").write_text("<?php", encoding="utf-8")
    words = ["tar", "--create", "--zstd", "--directory", str(folder), "app"]
    return subprocess.run(words, capture_output=True, check=True).stdout


@pytest.fixture
def store(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Store:
    """A shared volume, with temporary directories for releases and instances."""
    mount = tmp_path / "shared"
    mount.mkdir()
    monkeypatch.setattr(os.path, "ismount", lambda path: Path(path) == mount)
    for term, folder in ((RELEASES, "releases"), (INSTANCES, "instances")):
        object.__setattr__(term, "default", tmp_path / folder)
        monkeypatch.setattr(releases, "RELEASES", RELEASES)
    config = NodeConfig("test", "node-1", 1, "192.0.2.11", "eth0", (), terms=SettingValues({"files_mount": str(mount)}))
    return Store(config)


@pytest.fixture(autouse=True)
def _places() -> object:
    before = RELEASES.default, INSTANCES.default
    yield
    object.__setattr__(RELEASES, "default", before[0])
    object.__setattr__(INSTANCES, "default", before[1])


def test_stores_an_archive_atomically(store: Store, tmp_path: Path) -> None:
    archive = packed(tmp_path / "made")
    sha256 = hashlib.sha256(archive).hexdigest()
    with pytest.raises(AgentError, match="is incomplete: checksum mismatch"):
        store.receive(RELEASE, sha256, io.BytesIO(archive[:-1]))
    assert not store.archive(RELEASE).exists()
    assert store.receive(RELEASE, sha256, io.BytesIO(archive))
    assert not store.receive(RELEASE, sha256, io.BytesIO(b"")), "what is there is not taken again"


def test_unpacks_a_release_once_and_verifies_its_checksum(store: Store, tmp_path: Path) -> None:
    archive = packed(tmp_path / "made")
    sha256 = hashlib.sha256(archive).hexdigest()
    store.receive(RELEASE, sha256, io.BytesIO(archive))
    with pytest.raises(AgentError, match="does not match the build's checksum"):
        releases.unpack(store, RELEASE, "0" * 64)
    assert releases.unpack(store, RELEASE, sha256)
    assert (RELEASES.default / RELEASE / "app" / "pub" / "index.php").read_text(encoding="utf-8") == "<?php"
    assert not releases.unpack(store, RELEASE, sha256)
    releases.create_mount_points(GIVEN)
    assert (GIVEN.code / "var").is_dir() and (GIVEN.code / "log").is_dir()


def test_unpack_time_is_linear_in_the_number_of_directories(store: Store) -> None:
    """Magento has 27,000 directories, so quadratic behaviour in tar would take many seconds."""
    folders = [tarfile.TarInfo(f"app/vendor/{number:05}") for number in range(27_000)]
    for folder in folders:
        folder.type, folder.mode = tarfile.DIRTYPE, 0o755
    plain = b"".join(folder.tobuf() for folder in folders) + bytes(tarfile.RECORDSIZE)
    archive = subprocess.run(["zstd"], input=plain, capture_output=True, check=True).stdout
    store.receive(RELEASE, sha256 := hashlib.sha256(archive).hexdigest(), io.BytesIO(archive))
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
    assert releases.unpack(store, RELEASE, sha256)
    assert resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before < 1.5


def test_full_volume_leaves_no_partial_archive(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(_descriptor: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(AgentError, match=r"cannot store the archive of .* on .*/shared: No space left on device"):
        store.receive(RELEASE, "0" * 64, io.BytesIO(b"archive"))
    assert list(store.archive(RELEASE).parent.iterdir()) == []


def test_failed_unpack_leaves_no_partial_release(store: Store, tmp_path: Path) -> None:
    half = packed(tmp_path / "made")[:-20]
    store.receive(RELEASE, sha256 := hashlib.sha256(half).hexdigest(), io.BytesIO(half))
    with pytest.raises(AgentError, match="tar"):
        releases.unpack(store, RELEASE, sha256)
    assert [path.name for path in RELEASES.default.iterdir()] == [releases.LOCK]


def test_pruning_removes_leftovers_of_killed_agents(store: Store) -> None:
    store.ready()
    for name, age in (("killed", 2 * releases.ABANDONED_SECONDS), ("coming", 0)):
        path = store.archive(RELEASE).with_name(f"{name}.part")
        path.write_bytes(b"half")
        os.utime(path, (time.time() - age, time.time() - age))
    (RELEASES.default / f".{RELEASE}" / "app").mkdir(parents=True)
    with (RELEASES.default / releases.LOCK).open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        releases.prune([])
        assert (RELEASES.default / f".{RELEASE}").is_dir(), "another agent unpacks it"
    releases.prune([])
    store.prune()
    assert [path.name for path in RELEASES.default.iterdir()] == [releases.LOCK]
    assert [path.name for path in store.archive(RELEASE).parent.iterdir()] == ["coming.part"]


@pytest.fixture
def _narrow() -> Iterator[None]:
    """Simulate ``umask 077`` in root's profile."""
    before = os.umask(0o077)
    yield
    os.umask(before)


def rights(folder: Path) -> set[int]:
    return {stat.S_IMODE(path.stat().st_mode) for path in (folder, *folder.rglob("*"))}


@pytest.mark.usefixtures("_narrow")
def test_release_is_world_readable_under_any_umask(store: Store, tmp_path: Path) -> None:
    made = tmp_path / "made"
    archive = packed(made)
    for path in made.rglob("*"):
        path.chmod(0o755 if path.is_dir() else 0o644)
    archive = subprocess.run(["tar", "-c", "--zstd", "-C", str(made), "app"], capture_output=True, check=True).stdout
    store.receive(RELEASE, sha256 := hashlib.sha256(archive).hexdigest(), io.BytesIO(archive))
    assert releases.unpack(store, RELEASE, sha256)
    assert rights(RELEASES.default / RELEASE) == {0o755, 0o644}
    # Simulate a release unpacked by an earlier agent.
    subprocess.run(["chmod", "-R", "go=", str(RELEASES.default)], check=True)
    assert releases.unpack(store, RELEASE, sha256)
    assert rights(RELEASES.default / RELEASE) == {0o755, 0o644}
    assert stat.S_IMODE(RELEASES.default.stat().st_mode) == 0o755
    assert not releases.unpack(store, RELEASE, sha256)


def test_reports_available_disk_space(store: Store) -> None:
    store.ready()
    said = releases.store_facts(store)["room"]
    assert said["code"]["path"] == str(RELEASES.default) and said["volume"]["path"] == str(store.mount)
    free = shutil.disk_usage(store.mount).free
    assert 0 <= said["volume"]["bytes"] <= free


def test_reads_back_the_recorded_instance(store: Store) -> None:
    assert store.recorded() is None
    store.record(GIVEN)
    assert store.recorded() == GIVEN


def test_unmounted_volume_is_an_error(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os.path, "ismount", lambda _path: False)
    with pytest.raises(AgentError, match="is not mounted"):
        store.recorded()


def test_retains_recent_releases(store: Store) -> None:
    names = [f"shop-{number:012x}" for number in range(8)]
    for age, name in enumerate(names):
        (RELEASES.default / name).mkdir(parents=True)
        os.utime(RELEASES.default / name, (age, age))
    assert releases.prune({names[0]}) == names[1:3]
    assert releases.list_names() == [names[0], *names[3:]]


def test_volume_retains_recent_and_recorded_archives(store: Store) -> None:
    store.ready()
    names = [f"shop-{number:012x}" for number in range(8)]
    for age, name in enumerate(names):
        made = replace(GIVEN, name=f"{name}-01234567", release=name)
        store.record(made)
        store.archive(name).write_bytes(b"")
        os.utime(store.archive(name), (age, age))
    store.record(replace(GIVEN, name=f"{names[0]}-01234567", release=names[0]))
    assert store.prune() == names[1:3]
    assert store.load_instance(f"{names[0]}-01234567").release == names[0]
    assert store.load_instance(f"{names[3]}-01234567").release == names[3]
    with pytest.raises(AgentError, match="has no instance"):
        store.load_instance(f"{names[1]}-01234567")


@pytest.fixture
def short() -> Iterator[Path]:
    """A directory with a short path, because a socket path is limited to 107 characters."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        yield Path(folder)


def test_waits_for_nginx_before_warming_a_candidate(short: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(web, "SOCKETS", replace(SOCKETS, default=short))
    monkeypatch.setattr(web, "RELOAD_SECONDS", 10.0)
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as server:
        server.bind(str(short / f"{GIVEN.name}.candidate"))

        def answer() -> None:
            time.sleep(0.5)
            server.listen()
            for expected in (b"", b"GET /health_check.php"):
                connection, _address = server.accept()
                with connection:
                    assert connection.recv(4096).startswith(expected)
                    if expected:
                        connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")

        answering = threading.Thread(target=answer)
        answering.start()
        (page,) = web.warm(GIVEN)
        answering.join(10)
    assert (page.path, page.status) == ("/health_check.php", 200), page.error
