# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr on three nodes. The tests follow one another.

The lab is the one that TRIVET_SOLR_LAB names, by default ``solr``. It is made where it is not there, and left standing.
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
from pathlib import Path

import pytest

from tests.deploying import edit
from tests.failures.commands import healthy, incus, on, trivet
from tests.templates.edge import until
from trivet.api import load_environment
from trivet.node.contracts.solr import STATE_FILE, VERSION
from trivet.node.services.solr.volume import URL

LAB = os.environ.get("TRIVET_SOLR_LAB", "solr")
NODES = [f"{LAB}-{number}" for number in (1, 2, 3)]
CORE = f"{URL}/solr/collection1"


@pytest.fixture(scope="module", autouse=True)
def lab(program: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    trivet("lab", "up", LAB, "--like", "production", timeout=1800)
    inventory = load_environment(LAB).inventory
    archive = Path(os.environ.get("TRIVET_SOLR_ARCHIVE") or inventory.with_name("solr.tgz"))
    if not archive.exists():
        rename = f"--transform=s,^[.],solr-{VERSION.default},S"
        subprocess.run(["tar", "-czf", archive, "-C", program, rename, "."], check=True)
    checksum = hashlib.sha512(archive.read_bytes()).hexdigest()
    settings = {
        "solr_enabled": True,
        "solr_archive": str(archive),
        "solr_archive_sha512": checksum,
        "solr_heap_mib": 256,
    }
    (inventory / "group_vars" / "all" / "solr.yml").write_text(json.dumps(settings))
    trivet("converge", LAB, timeout=1800)
    shop = shutil.copytree(Path(__file__).parents[2] / "demo" / "store", tmp_path_factory.mktemp("shop") / "store")
    edit(shop / ".magento" / "services.yaml", "opensearch:\n", "solr:\n    type: solr:9.10\nopensearch:\n")
    edit(shop / ".magento.app.yaml", "relationships:\n", 'relationships:\n    solr: "solr:solr"\n')
    until(lambda: healthy(LAB) or time.sleep(5), 300)
    trivet("deploy", LAB, str(shop), "--yes")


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
