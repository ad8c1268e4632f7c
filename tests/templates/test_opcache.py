# SPDX-License-Identifier: GPL-3.0-or-later
"""The agent reads, fills and invalidates the OPcache of a real PHP-FPM."""

from __future__ import annotations

import json
import shutil
import subprocess
import uuid
from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from trivet.node.common.wait import wait_until
from trivet.node.services.web import fastcgi, opcache

NAME = "shop"
POOL = """[global]
error_log = {home}/log
[www]
user = www-data
listen = {home}/shop.sock
pm = static
pm.max_children = 1
"""
CACHED = "<?php echo json_encode(array_keys(opcache_get_status()['scripts']));"


@dataclass
class Pool:
    root: Path
    home: Path

    def write(self, **sources):
        for name, source in sources.items():
            (self.root / self.path(name).lstrip("/")).write_text(f"<?php {source}")
        return [self.path(name) for name in sources]

    def path(self, name):
        return f"{self.home}/app/{name}.php"

    def run(self, path, body=b""):
        return fastcgi.run_script(opcache.SOCKETS.default / f"{NAME}.sock", Path(path), body, 10)

    def cached(self):
        paths = map(Path, json.loads(self.run(self.home / "cached.php")))
        return {path.stem for path in paths if path.parent.name == "app"}


@pytest.fixture(params=["daemons", "daemons_of_trixie"])
def pool(request, monkeypatch):
    daemons, home = request.getfixturevalue(request.param), Path("/tmp", f"opcache-{uuid.uuid4().hex[:8]}")
    outside = daemons.root / home.relative_to("/")
    files = {f"{NAME}/{name}": text for name, text in opcache.SCRIPTS.items()}
    files |= {"fpm.conf": POOL.format(home=home), "cached.php": CACHED, "app/empty": ""}
    daemons.write({str(home / name): text for name, text in files.items()})
    monkeypatch.setattr(opcache, "INSTANCES", replace(opcache.INSTANCES, default=home))
    monkeypatch.setattr(opcache, "SOCKETS", replace(opcache.SOCKETS, default=outside))
    program = next((daemons.root / "usr/sbin").glob("php-fpm*")).name
    settings = ("-dzend_extension=opcache", "-dopcache.file_update_protection=0", "-dopcache.validate_timestamps=0")
    command = ["chroot", daemons.root, program, "-n", "--nodaemonize", "-y", home / "fpm.conf", *settings]
    with subprocess.Popen(command) as process:
        try:
            assert wait_until(lambda: opcache.invalidate(NAME, []), 30, 0.05)
            yield Pool(daemons.root, home)
        finally:
            process.terminate()
    shutil.rmtree(outside)


def test_input_and_output_may_exceed_one_record(pool):
    body = bytes(range(256)) * 1000
    assert pool.run(*pool.write(echo="echo file_get_contents('php://input');"), body) == body


def test_a_killed_worker_is_an_error(pool):
    with pytest.raises(ConnectionError):
        pool.run(*pool.write(killed="echo 1; flush(); exec('kill -9 ' . getmypid());"))


def test_used_files_are_listed_most_used_first(pool):
    rare, frequent, once = pool.write(rare="", frequent="", once="")
    for path in (*[rare] * 2, *[frequent] * 5, once):
        pool.run(path)
    assert [path for path in opcache.used_files(NAME) if "/app/" in path] == [frequent, rare]


def test_files_are_compiled_and_not_run(pool):
    sources = {f"class{number}": f"class C{number} extends Missing {{}} echo 'ran'; exit;" for number in range(250)}
    assert opcache.compile_files(NAME, pool.write(**sources)) == len(sources)
    assert pool.cached() == set(sources)


def test_a_file_that_does_not_compile_is_skipped(pool):
    twice = "function twice() {} class Twice {}"
    paths = pool.write(first=twice, second=twice, syntax="if (", fatal="class A { abstract function f(); }", last="")
    assert opcache.compile_files(NAME, [pool.path("removed"), *paths]) == len(paths) + 1
    assert pool.cached() - {"second"} == {"first", "last"}


def test_compiling_stops_at_the_time_limit(pool):
    assert opcache.compile_files(NAME, pool.write(late=""), seconds=0) == 0
    assert not pool.cached()


def test_only_files_in_the_given_directories_are_invalidated(pool):
    (path,) = pool.write(page="echo 'old';")
    assert pool.run(path) == b"old"
    pool.write(page="echo 'new';")
    assert opcache.invalidate(NAME, [f"{pool.home}/ap"]) and pool.run(path) == b"old"
    assert opcache.invalidate(NAME, [f"{pool.home}/app"]) and pool.run(path) == b"new"


def test_an_instance_without_the_scripts_or_a_socket_has_no_result(pool):
    shutil.rmtree(pool.root / pool.home.relative_to("/") / NAME)
    for name in (NAME, "stopped"):
        assert opcache.used_files(name) == []
        assert opcache.compile_files(name, pool.write(page="")) == 0
    assert not opcache.invalidate("stopped", [])
