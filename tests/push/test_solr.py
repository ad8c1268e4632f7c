# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr in branch environments."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from tests.deploying import edit
from tests.failures.commands import incus
from tests.features.solr import with_solr
from tests.push.clones import Clone
from tests.push.developer import FORGET, Desk
from trivet.machines.lab import LabState

pytestmark = pytest.mark.piece(number=2)

IN_A_BRANCH = """import base64, json, os, urllib.request as u
(solr,) = json.loads(base64.b64decode(os.environ["MAGENTO_CLOUD_RELATIONSHIPS"]))["solr"]
core, added = "http://{host}:{port}/{path}".format(**solr), [{"id": NEW}] if NEW else []
u.urlopen(u.Request(f"{core}/update?commit=true", json.dumps(added).encode(), {"Content-Type": "application/json"}))
print(u.urlopen(f"{core}/select?q=*:*").read().decode())
"""


def test_branch_copies_the_parents_index_and_survives_an_invalid_core(integrated: LabState, tmp_path: Path) -> None:
    project = with_solr(shutil.copytree(Path(__file__).parents[1] / "applications" / "note", tmp_path / "note"))
    edit(project / ".magento.app.yaml", "type: php:8.2", "type: php:8.4")
    desk = Desk(clone := Clone(integrated, project))

    def succeed(outcome: tuple[int, str]) -> str:
        assert outcome[0] == 0, outcome[1]
        return outcome[1]

    def documents(branch: str, new: str = "") -> set[str]:
        response = succeed(desk.asks("ssh", branch, "python3", stdin=IN_A_BRANCH.replace("NEW", repr(new))))
        return {item["id"] for item in json.loads(response)["response"]["docs"]}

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
        code, output = clone.push("main")
        assert code != 0 and "Solr rejected the core collection1" in output, output
        assert documents("main") == {"first"}
    finally:
        for branch in ("feature/x", "main"):
            desk.asks("environment", "delete", branch)
        incus("exec", f"{integrated.name}-grid", "--", "su", "-s", "/bin/sh", "git", "-c", FORGET)
