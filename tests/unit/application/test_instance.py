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
from trivet.node.specs.contract import SettingValues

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


def test_what_a_later_trivet_says_beside_is_passed_over() -> None:
    """A node that is not converged yet serves all the same."""
    told = GIVEN.to_dict()
    later = {
        **told,
        "later": 1,
        "mounts": [{**mount, "later": 1} for mount in told["mounts"]],
        "crons": [{**cron, "later": 1} for cron in told["crons"]],
    }
    assert Instance.from_dict(json.loads(json.dumps(later))) == GIVEN


def test_a_description_survives_its_json() -> None:
    assert Instance.from_dict(GIVEN.to_dict()) == GIVEN


def test_one_of_an_earlier_agent_has_neither_crons_nor_workers() -> None:
    data = GIVEN.to_dict()
    del data["crons"], data["workers"]
    assert Instance.from_dict(data) == replace(GIVEN, crons=(), workers={})


def test_instances_beside_one_survive_its_json() -> None:
    other = replace(GIVEN, name="api-0123456789ab-01234567", release="api-0123456789ab", address="127.0.0.3")
    both = replace(GIVEN, beside=(other,))
    assert Instance.from_dict(json.loads(json.dumps(both.to_dict()))) == both
    with pytest.raises(AgentError, match="no address of this node alone"):
        Instance.from_dict(replace(GIVEN, beside=(replace(other, address="10.0.0.1"),)).to_dict())


def test_the_last_releases_of_each_application_stay() -> None:
    shop, api = ([f"{name}-{number:012x}" for number in range(7)] for name in ("shop", "api"))
    mixed = [name for pair in zip(shop, api, strict=True) for name in pair]
    assert releases.surplus(mixed) == [shop[0], api[0], shop[1], api[1]]
    assert releases.surplus(shop[:5]) == []


@pytest.mark.parametrize(
    ("changed", "words"),
    [
        ({"name": "../../etc-0123456789ab-01234567"}, "is no instance"),
        ({"name": "other-0123456789ab-01234567"}, "is no instance"),
        ({"files": {"../../../etc/passwd": ""}}, "leads out"),
        ({"files": {"/etc/passwd": ""}}, "leads out"),
        ({"mounts": (Mount("/srv/shared/x", "/etc", shared=True),)}, "leads out"),
        ({"mounts": (Mount("/srv/shared/x", "/app/../etc", shared=True),)}, "leads out"),
        ({"workers": {"a b": "true"}}, "no name"),
    ],
)
def test_what_could_lead_out_of_its_folders_is_refused(changed: dict[str, object], words: str) -> None:
    with pytest.raises(AgentError, match=words):
        Instance.from_dict({**GIVEN.to_dict(), **replace(GIVEN, **changed).to_dict()})  # type: ignore[arg-type]


@pytest.mark.parametrize("value", ["plain", 'a "quote"', "back\\slash", "$HOME `id`", "two\nlines", "end\\"])
def test_systemd_reads_the_variables_that_were_given(value: str, tmp_path: Path) -> None:
    # The same rules as of a shell's double quotes, for the four characters that matter.
    path = tmp_path / "environment"
    path.write_text(instance.environment_file({"VALUE": value}), encoding="utf-8")
    said = subprocess.run(
        ["sh", "-c", '. "$1"; printf %s "$VALUE"', "sh", str(path)], capture_output=True, text=True, check=True
    ).stdout
    assert said == value


def packed(folder: Path) -> bytes:
    """An archive as a build makes it."""
    (folder / "app" / "pub").mkdir(parents=True)
    (folder / "app" / "pub" / "index.php").write_text("<?php", encoding="utf-8")
    words = ["tar", "--create", "--zstd", "--directory", str(folder), "app"]
    return subprocess.run(words, capture_output=True, check=True).stdout


@pytest.fixture
def store(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Store:
    """A shared volume, and places for releases and instances."""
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


def test_an_archive_is_taken_whole_or_not_at_all(store: Store, tmp_path: Path) -> None:
    archive = packed(tmp_path / "made")
    sha256 = hashlib.sha256(archive).hexdigest()
    with pytest.raises(AgentError, match="did not arrive whole"):
        store.receive(RELEASE, sha256, io.BytesIO(archive[:-1]))
    assert not store.archive(RELEASE).exists()
    assert store.receive(RELEASE, sha256, io.BytesIO(archive))
    assert not store.receive(RELEASE, sha256, io.BytesIO(b"")), "what is there is not taken again"


def test_a_release_is_unpacked_once_and_only_the_one_that_was_built(store: Store, tmp_path: Path) -> None:
    archive = packed(tmp_path / "made")
    sha256 = hashlib.sha256(archive).hexdigest()
    store.receive(RELEASE, sha256, io.BytesIO(archive))
    with pytest.raises(AgentError, match="not the one that was built"):
        releases.unpack(store, RELEASE, "0" * 64)
    assert releases.unpack(store, RELEASE, sha256)
    assert (RELEASES.default / RELEASE / "app" / "pub" / "index.php").read_text(encoding="utf-8") == "<?php"
    assert not releases.unpack(store, RELEASE, sha256)
    releases.make_mount_points(GIVEN)
    assert (GIVEN.code / "var").is_dir() and (GIVEN.code / "log").is_dir()


def test_unpacking_takes_no_longer_than_its_folders_grow(store: Store) -> None:
    """A Magento has 27,000 folders. Comparing each with all others takes tar many seconds."""
    folders = [tarfile.TarInfo(f"app/vendor/{number:05}") for number in range(27_000)]
    for folder in folders:
        folder.type, folder.mode = tarfile.DIRTYPE, 0o755
    plain = b"".join(folder.tobuf() for folder in folders) + bytes(tarfile.RECORDSIZE)
    archive = subprocess.run(["zstd"], input=plain, capture_output=True, check=True).stdout
    store.receive(RELEASE, sha256 := hashlib.sha256(archive).hexdigest(), io.BytesIO(archive))
    before = resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime
    assert releases.unpack(store, RELEASE, sha256)
    assert resource.getrusage(resource.RUSAGE_CHILDREN).ru_utime - before < 1.5


def test_an_archive_that_the_volume_cannot_keep_leaves_nothing(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    def full(_descriptor: int) -> None:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    monkeypatch.setattr(os, "fsync", full)
    with pytest.raises(AgentError, match=r"cannot be kept on .*/shared: No space left on device"):
        store.receive(RELEASE, "0" * 64, io.BytesIO(b"archive"))
    assert list(store.archive(RELEASE).parent.iterdir()) == []


def test_an_archive_that_does_not_unpack_leaves_nothing(store: Store, tmp_path: Path) -> None:
    half = packed(tmp_path / "made")[:-20]
    store.receive(RELEASE, sha256 := hashlib.sha256(half).hexdigest(), io.BytesIO(half))
    with pytest.raises(AgentError, match="tar"):
        releases.unpack(store, RELEASE, sha256)
    assert [path.name for path in RELEASES.default.iterdir()] == [releases.LOCK]


def test_what_killed_agents_left_goes_with_old_releases(store: Store) -> None:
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
    """As ``umask 077`` in the profile of root has it."""
    before = os.umask(0o077)
    yield
    os.umask(before)


def rights(folder: Path) -> set[int]:
    return {stat.S_IMODE(path.stat().st_mode) for path in (folder, *folder.rglob("*"))}


@pytest.mark.usefixtures("_narrow")
def test_all_read_a_release_whatever_umask_root_has(store: Store, tmp_path: Path) -> None:
    made = tmp_path / "made"
    archive = packed(made)
    for path in made.rglob("*"):
        path.chmod(0o755 if path.is_dir() else 0o644)
    archive = subprocess.run(["tar", "-c", "--zstd", "-C", str(made), "app"], capture_output=True, check=True).stdout
    store.receive(RELEASE, sha256 := hashlib.sha256(archive).hexdigest(), io.BytesIO(archive))
    assert releases.unpack(store, RELEASE, sha256)
    assert rights(RELEASES.default / RELEASE) == {0o755, 0o644}
    # As an earlier agent left it.
    subprocess.run(["chmod", "-R", "go=", str(RELEASES.default)], check=True)
    assert releases.unpack(store, RELEASE, sha256)
    assert rights(RELEASES.default / RELEASE) == {0o755, 0o644}
    assert stat.S_IMODE(RELEASES.default.stat().st_mode) == 0o755
    assert not releases.unpack(store, RELEASE, sha256)


def test_a_node_tells_what_still_fits(store: Store) -> None:
    store.ready()
    said = releases.facts_of_store(store)["room"]
    assert said["code"]["path"] == str(RELEASES.default) and said["volume"]["path"] == str(store.mount)
    free = shutil.disk_usage(store.mount).free
    assert 0 <= said["volume"]["bytes"] <= free


def test_what_is_recorded_is_what_a_node_that_comes_back_takes(store: Store) -> None:
    assert store.recorded() is None
    store.record(GIVEN)
    assert store.recorded() == GIVEN


def test_an_unmounted_volume_says_nothing(store: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os.path, "ismount", lambda _path: False)
    with pytest.raises(AgentError, match="is not mounted"):
        store.recorded()


def test_the_last_releases_stay(store: Store) -> None:
    names = [f"shop-{number:012x}" for number in range(8)]
    for age, name in enumerate(names):
        (RELEASES.default / name).mkdir(parents=True)
        os.utime(RELEASES.default / name, (age, age))
    assert releases.prune({names[0]}) == names[1:3]
    assert releases.present() == [names[0], *names[3:]]


def test_the_volume_keeps_archives_by_its_own_age_and_what_is_recorded(store: Store) -> None:
    store.ready()
    names = [f"shop-{number:012x}" for number in range(8)]
    for age, name in enumerate(names):
        made = replace(GIVEN, name=f"{name}-01234567", release=name)
        store.record(made)
        store.archive(name).write_bytes(b"")
        os.utime(store.archive(name), (age, age))
    store.record(replace(GIVEN, name=f"{names[0]}-01234567", release=names[0]))
    assert store.prune() == names[1:3]
    assert store.described(f"{names[0]}-01234567").release == names[0]
    assert store.described(f"{names[3]}-01234567").release == names[3]
    with pytest.raises(AgentError, match="has no instance"):
        store.described(f"{names[1]}-01234567")


@pytest.fixture
def short() -> Iterator[Path]:
    """A folder whose name leaves room for that of a socket: a path of one has 107 characters at most."""
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        yield Path(folder)


def test_a_candidate_is_asked_when_nginx_listens_and_not_before(short: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(web, "SOCKETS", replace(SOCKETS, default=short))
    monkeypatch.setattr(web, "TAKEN_SECONDS", 10.0)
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
