# SPDX-License-Identifier: GPL-3.0-or-later
"""Documents in the Solr of a lab, read and written through a node's proxy."""

from __future__ import annotations

import json
from pathlib import Path

from tests.deploying import edit
from tests.failures.commands import on
from trivet.machines.lab import LabState
from trivet.node.services.solr.volume import URL
from trivet.node.specs.solr import STATE_FILE

CORE = f"{URL}/solr/collection1"


def with_solr(project: Path) -> Path:
    with (project / ".magento" / "services.yaml").open("a") as services:
        services.write("solr:\n    type: solr:9.10\n")
    edit(project / ".magento.app.yaml", "relationships:\n", 'relationships:\n    solr: "solr:solr"\n')
    return project


def active_and_other(lab: LabState) -> tuple[str, str]:
    names = [node.name for node in lab.nodes]
    (active,) = [name for name in names if json.loads(on(name, f"cat {STATE_FILE.default}"))["role"] == "active"]
    return active, next(name for name in names if name != active)


def add(node: str, name: str, commit: bool = False) -> None:
    given = f"-H 'Content-Type: application/json' -d '[{{\"id\": \"{name}\"}}]'"
    on(node, f"curl -sSf {given} '{CORE}/update?commit={str(commit).lower()}'")


def found(node: str) -> set[str]:
    on(node, f"curl -sSf '{CORE}/update?commit=true'")
    response = json.loads(on(node, f"curl -sSf '{CORE}/select?q=*:*&rows=100000&fl=id'"))
    return {item["id"] for item in response["response"]["docs"]}
