# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, change and copy cores in a real Solr, including rejected configurations and copies during writes."""

from __future__ import annotations

import base64
import http.client
import json
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.solr.conftest import running
from trivet.node.services.solr import cores
from trivet.node.services.solr.volume import copy_cores

CONFIG = """<config><luceneMatchVersion>9.0</luceneMatchVersion><schemaFactory class="ClassicIndexSchemaFactory"/>
<indexConfig><lockType>${solr.lock.type:native}</lockType></indexConfig>
<requestHandler name="/select" class="solr.SearchHandler"/></config>"""
SCHEMA = """<schema name="s" version="1.6"><uniqueKey>id</uniqueKey><fieldType name="string" class="solr.StrField"/>
<fieldType name="folded" class="solr.TextField"><analyzer><tokenizer name="icu"/></analyzer></fieldType>
<field name="id" type="string"/>{}</schema>"""


class Server:
    def __init__(self, program: Path, home: Path, url: str) -> None:
        self.program, self.home, self.url = program, home, url

    def configure(self, name: str, more: str | None = "", schema: str = "schema.xml") -> list[str]:
        texts = {} if more is None else {"solrconfig.xml": CONFIG, schema: SCHEMA.format(more)}
        files = {path: base64.b64encode(text.encode()).decode() for path, text in texts.items()}
        core = {"key": "KEY", "files": files, "properties": {} if schema == "schema.xml" else {"schema": schema}}
        return cores.configure(self.home, self.url, cores.default_configset(self.program), {name: core})

    def add(self, name: str, /, **document: Any) -> int:
        connection = http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=60)
        headers = {"Content-Type": "application/json"}
        connection.request("POST", f"/solr/{name}/update?commit=true", json.dumps([document]), headers)
        status = connection.getresponse().status
        connection.close()
        return status

    def count(self, name: str) -> int:
        return int(cores.request(self.url, f"{name}/select", q="*:*")["response"]["numFound"])


@pytest.fixture(scope="module")
def server(program: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    home = tmp_path_factory.mktemp("home")
    with running(program, home) as url:
        yield Server(program, home, url)


def test_core_without_configuration_keeps_its_guessed_fields(server: Server) -> None:
    assert server.configure("plain", None) == ["plain"]
    assert server.add("plain", id="1", colour="red") == 200
    assert server.configure("plain", None) == []
    assert "colour" in (server.home / "plain/conf/managed-schema.xml").read_text()


def test_a_changed_configuration_keeps_the_index(server: Server) -> None:
    server.configure("shop")
    assert (server.add("shop", id="1"), server.add("shop", id="2", name="a")) == (200, 400)
    assert server.configure("shop", '<field name="name" type="folded"/>') == ["shop"]
    assert server.add("shop", id="2", name="a") == 200
    assert server.configure("shop", '<field name="size" type="string"/>', "german/schema.xml") == ["shop"]
    assert server.add("shop", id="3", size="a") == 200 and server.count("shop") == 3


@pytest.mark.parametrize("schema", ["schema.xml", "other.xml"])
def test_rejected_configuration_leaves_the_core_unchanged(server: Server, schema: str) -> None:
    server.configure("kept")
    server.add("kept", id="1")
    with pytest.raises(cores.SolrError, match=r"KEY: Solr rejected the core kept: .*nonesuch"):
        server.configure("kept", '<field name="name" type="nonesuch"/>', schema)
    assert server.count("kept") == 1 and cores.status(server.url)[1] == {}
    assert server.configure("kept") == []


def test_interrupted_change_is_repaired_with_the_old_configuration(server: Server) -> None:
    server.configure("halfway")
    (server.home / "halfway/conf").rename(server.home / "halfway/conf.before")
    assert server.configure("halfway") == ["halfway"] and (server.home / "halfway/conf/schema.xml").exists()
    assert server.configure("halfway") == []


def test_rejected_new_core_leaves_no_failed_core(server: Server) -> None:
    with pytest.raises(cores.SolrError, match="rejected the core new"):
        server.configure("new", "<broken")
    assert cores.status(server.url)[1] == {} and not (server.home / "new/core.properties").exists()
    assert server.configure("new") == ["new"]


def test_copies_taken_during_writes_can_be_opened(server: Server, tmp_path: Path) -> None:
    server.configure("busy")
    server.add("busy", id="first")
    writer = threading.Thread(target=lambda: [server.add("busy", id=str(number)) for number in range(200)])
    writer.start()
    least: dict[str, int] = {}
    while writer.is_alive() and len(least) < 20:
        name = f"copy{len(least)}"
        least[name] = server.count("busy")
        copy_cores(server.home / "busy", tmp_path / name)
        (tmp_path / name / "core.properties").write_text("")
    writer.join()
    assert len(set(least.values())) > 1, "the core must be written to between the copies"
    with running(server.program, tmp_path) as url:
        restored = Server(server.program, tmp_path, url)
        assert cores.status(url)[1] == {}
        assert all(restored.count(name) >= count for name, count in least.items())
