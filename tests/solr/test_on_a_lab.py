# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr on three nodes and in branches. The tests follow one another.

The lab is the one that TRIVET_SOLR_LAB names, by default ``solr``. It is created if missing.
TRIVET_SOLR_RELEASE names its Debian.
"""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import subprocess
import threading
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from tests.deploying import edit
from tests.failures.commands import healthy, incus, on, trivet
from tests.push.clones import Clone
from tests.push.test_workflow import FORGET, Desk
from tests.templates.edge import until
from trivet.api.shop import shop_for
from trivet.machines.lab import LabState
from trivet.node.contracts.solr import COPY, STATE_FILE, UNIT, VERSION
from trivet.node.services.solr.volume import URL

LAB = os.environ.get("TRIVET_SOLR_LAB", "solr")
NODES = [f"{LAB}-{number}" for number in (1, 2, 3)]
CORE = f"{URL}/solr/collection1"
RELEASE = os.environ.get("TRIVET_SOLR_RELEASE", "trixie")
IN_A_BRANCH = """import base64, json, os, urllib.request as u
(solr,) = json.loads(base64.b64decode(os.environ["MAGENTO_CLOUD_RELATIONSHIPS"]))["solr"]
core, added = "http://{host}:{port}/{path}".format(**solr), [{"id": NEW}] if NEW else []
u.urlopen(u.Request(f"{core}/update?commit=true", json.dumps(added).encode(), {"Content-Type": "application/json"}))
print(u.urlopen(f"{core}/select?q=*:*").read().decode())
"""


@contextmanager
def served(file: Path, address: str) -> Iterator[str]:
    """The URL of a file, which this machine serves to the lab."""
    handler = partial(SimpleHTTPRequestHandler, directory=file.parent)
    with ThreadingHTTPServer((address, 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://{address}:{server.server_port}/{file.name}"
        server.shutdown()


def with_solr(project: Path) -> Path:
    with (project / ".magento" / "services.yaml").open("a") as services:
        services.write("solr:\n    type: solr:9.10\n")
    edit(project / ".magento.app.yaml", "relationships:\n", 'relationships:\n    solr: "solr:solr"\n')
    return project


@pytest.fixture(scope="module", autouse=True)
def lab(program: Path, tmp_path_factory: pytest.TempPathFactory) -> LabState:
    trivet("lab", "up", LAB, "--like", "production", "--grid", "--release", RELEASE, timeout=1800)
    made = LabState.load(LAB)
    archive, settings = made.inventory.with_name("solr") / "solr.tgz", made.inventory / "group_vars" / "all"
    if not archive.exists():
        archive.parent.mkdir(exist_ok=True)
        rename = f"--transform=s,^[.],solr-{VERSION.default},S"
        subprocess.run(["tar", "-I", "gzip -1", "-cf", archive, "-C", program, rename, "."], check=True)
    projects = settings / "projects.yml"
    projects.write_text(projects.read_text().replace("integration: false", "integration: true"))
    with served(archive, made.host_address) as url:
        checksum = hashlib.sha512(archive.read_bytes()).hexdigest()
        own = {"solr_enabled": True, "solr_archive": url, "solr_archive_sha512": checksum, "solr_heap_mib": 256}
        (settings / "solr.yml").write_text(json.dumps(own))
        trivet("converge", LAB, timeout=1800)
    until(lambda: healthy(LAB) or time.sleep(5), 300)
    trivet("deploy", LAB, str(with_solr(shop_for(RELEASE, tmp_path_factory.mktemp("shop") / "store"))), "--yes")
    return made


def active_and_other() -> tuple[str, str]:
    (active,) = [name for name in NODES if json.loads(on(name, f"cat {STATE_FILE.default}"))["role"] == "active"]
    return active, next(name for name in NODES if name != active)


def add(node: str, name: str, commit: bool = False) -> None:
    given = f"-H 'Content-Type: application/json' -d '[{{\"id\": \"{name}\"}}]'"
    on(node, f"curl -sSf {given} '{CORE}/update?commit={str(commit).lower()}'")


def found(node: str) -> set[str]:
    on(node, f"curl -sSf '{CORE}/update?commit=true'")
    said = json.loads(on(node, f"curl -sSf '{CORE}/select?q=*:*&rows=100000&fl=id'"))
    return {item["id"] for item in said["response"]["docs"]}


@contextmanager
def writes(node: str) -> Iterator[None]:
    """None may fail meanwhile, and none be lost."""
    taken, failed, over, longest = set(), [], threading.Event(), [0.0]

    def write() -> None:
        while not over.wait(0.5):
            began = time.monotonic()
            try:
                add(node, name := uuid.uuid4().hex)
                taken.add(name)
            except subprocess.CalledProcessError as problem:
                failed.append(problem.stderr)
            longest[0] = max(longest[0], time.monotonic() - began)

    (thread := threading.Thread(target=write)).start()
    try:
        yield
    finally:
        over.set()
        thread.join()
    print(f"{len(taken)} documents, {len(failed)} failed, longest wait {longest[0]:.0f} s")
    assert taken and failed == [] and taken <= found(node)


def test_the_application_is_told_of_its_core() -> None:
    said = trivet("ssh", LAB, "--", "sh", "-c", "echo $MAGENTO_CLOUD_RELATIONSHIPS | base64 -d").stdout
    (solr,) = json.loads(said)["solr"]
    assert f"http://{solr['host']}:{solr['port']}/{solr['path']}" == CORE


def test_a_quiet_solr_logs_nothing() -> None:
    active, _other = active_and_other()
    time.sleep(10)
    assert on(active, f"journalctl --quiet --unit {UNIT} --since -9s") == ""


def test_the_turn_of_the_active_node_fails_no_write() -> None:
    active, other = active_and_other()
    with writes(other):
        trivet("restart", LAB, "--node", active, "--yes")
    assert active_and_other()[0] != active


def test_another_node_takes_over_what_was_committed() -> None:
    active, other = active_and_other()
    add(other, name := uuid.uuid4().hex, commit=True)
    incus("stop", "--force", active)
    began = time.monotonic()
    try:
        time.sleep(3)
        assert name in found(other)
        print(f"answers again after {time.monotonic() - began:.0f} s")
    finally:
        incus("start", active)
    until(lambda: healthy(LAB) or time.sleep(5), 600)
    assert active_and_other()[0] != active and name in found(active)


def test_a_restore_brings_the_documents_of_its_backup() -> None:
    node = NODES[0]
    until(lambda: json.loads(trivet("backup", "list", LAB, "--json").stdout)["backups"] or time.sleep(10), 600)
    add(node, uuid.uuid4().hex)
    trivet("backup", "create", LAB)
    before = found(node)
    add(node, uuid.uuid4().hex, commit=True)
    assert found(node) > before
    trivet("restore", LAB, "--files", COPY, "--yes")
    assert found(node) == before


def test_a_branch_has_the_index_of_its_parent_and_outlasts_a_bad_core(lab: LabState, tmp_path: Path) -> None:
    project = with_solr(shutil.copytree(Path(__file__).parents[1] / "applications" / "note", tmp_path / "note"))
    edit(project / ".magento.app.yaml", "type: php:8.2", "type: php:8.4")
    desk = Desk(clone := Clone(lab, project))

    def succeed(outcome: tuple[int, str]) -> str:
        assert outcome[0] == 0, outcome[1]
        return outcome[1]

    def documents(branch: str, new: str = "") -> set[str]:
        said = succeed(desk.asks("ssh", branch, "python3", stdin=IN_A_BRANCH.replace("NEW", repr(new))))
        return {item["id"] for item in json.loads(said)["response"]["docs"]}

    clone.git("init", "--quiet", "-b", "main")
    clone.commit()
    try:
        succeed(clone.push("main"))
        assert documents("main", "first") == {"first"}
        succeed(desk.asks("branch", "feature/x", "main"))
        assert documents("feature/x", "second") == {"first", "second"} and documents("main") == {"first"}
        (project / ".magento" / "core").mkdir()
        (project / ".magento" / "core" / "solrconfig.xml").write_text("<config>")
        with (project / ".magento" / "services.yaml").open("a") as services:
            services.write('    configuration: {cores: {collection1: {conf_dir: !archive "core"}}}\n')
        clone.commit()
        code, told = clone.push("main")
        assert code != 0 and "Solr refuses the core collection1" in told, told
        assert documents("main") == {"first"}
    finally:
        for branch in ("feature/x", "main"):
            desk.asks("environment", "delete", branch)
        incus("exec", f"{LAB}-grid", "--", "su", "-s", "/bin/sh", "git", "-c", FORGET)
