# SPDX-License-Identifier: GPL-3.0-or-later
"""Certificates ordered by lego from Pebble, a test CA that validates against real HAProxies and a real name server."""

from __future__ import annotations

import json
import ssl
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from cryptography import x509

from tests.templates.conftest import Environment
from tests.templates.edge import DOMAIN, Node, Shop, edge, load, until
from trivet.node.specs.gateway import CERTIFICATE_FILE

ON = {"acme_enabled": True, "acme_email": "you@shop.example"}
AUTHORITY, ASKED = "192.0.2.11", "192.0.2.12"
RECORD = "srv/shared/.trivet/acme.json"
PEBBLE = {"listenAddress": ":14000", "certificate": "/ca.pem", "privateKey": "/ca.key", "httpPort": 80, "tlsPort": 443}
PROVIDER = f"""#!/usr/bin/python3
import json, sys, urllib.request
record = json.dumps(dict(host=sys.argv[2], value=sys.argv[3]))
verb = "set-txt" if sys.argv[1] == "present" else "clear-txt"
urllib.request.urlopen("http://{AUTHORITY}:8055/" + verb, record.encode())
"""


@pytest.fixture(scope="module")
def nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Node]]:
    with edge(tmp_path_factory.mktemp("acme"), Shop(), ["agent"], haproxy_redirect_to_https=True, **ON) as cluster:
        first = cluster[0]
        first.start("dns", f"pebble-challtestsrv -dns01 :53 -defaultIPv4 {ASKED} -defaultIPv6 '' -https01 ''")
        start_authority(first, "127.0.0.1:53")
        until(lambda: first.run("bash", "-c", ": </dev/tcp/127.0.0.1/8055").returncode == 0)
        yield cluster


def start_authority(node: Node, name_server: str) -> None:
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /ca.key -out /ca.pem"
    node.run(*command.split(), "-subj", "/CN=pebble", "-addext", f"subjectAltName=IP:{AUTHORITY}").check_returncode()
    node.write("/pebble.json", json.dumps({"pebble": PEBBLE}))
    strict = "PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0"
    node.start("pebble", f"env {strict} pebble -config /pebble.json -dnsserver {name_server}")
    until(lambda: node.run("bash", "-c", ": </dev/tcp/127.0.0.1/14000").returncode == 0)


def want(nodes: list[Node], **variables: Any) -> None:
    own = {
        "acme_directory": f"https://{AUTHORITY}:14000/dir",
        "acme_ca_certificate": (nodes[0].root / "ca.pem").read_text(),
    }
    for node in nodes:
        node.configure("acme", **{**ON, **own, **variables})


def shown(node: Node) -> x509.Certificate:
    return x509.load_pem_x509_certificate(ssl.get_server_certificate((node.address, 443)).encode())


def names(node: Node) -> set[str]:
    return {name.value for name in shown(node).extensions.get_extension_for_class(x509.SubjectAlternativeName).value}


def renew(*nodes: Node) -> list[bool]:
    """Renew on all nodes in parallel. Return whether each got a new certificate."""
    with ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda node: node.agent("acme", "renew"), nodes))
    assert {answer["failure"] for answer in results} == {""}
    return [answer["changed"] for answer in results]


def test_one_node_orders_for_all_and_renews_under_load_with_a_node_down(nodes: list[Node]) -> None:
    want(nodes, acme_domains=[DOMAIN, "Grün.example"])
    file = nodes[0].root / CERTIFICATE_FILE.default.relative_to("/")
    modified = file.stat().st_mtime
    assert renew(*nodes) == [True] * 3
    assert file.stat().st_mtime == pytest.approx(modified, abs=0.001), "the next converge would reload HAProxy"
    (first,) = {shown(node) for node in nodes}
    assert names(nodes[2]) == {DOMAIN, "xn--grn-ioa.example"} and renew(nodes[0]) == [False]
    nodes[2].kill("haproxy")
    record = nodes[0].root / RECORD
    aged = {"begins": time.time() - 61 * 86400, "ends": time.time() + 29 * 86400, "tried": 0}
    record.write_text(json.dumps(json.loads(record.read_text()) | aged))
    with load(lambda number: nodes[number % 2].get("/", tls=True), customers=2):
        assert renew(nodes[0]) == renew(nodes[1]) == [True]
    nodes[2].start_proxy()
    until(lambda: nodes[2].uses("web"))
    assert shown(nodes[2]) == first, "from its file"
    assert renew(nodes[2]) == [True]
    (second,) = {shown(node) for node in nodes}
    assert second != first and record.stat().st_mode & 0o077 == 0
    assert nodes[0].agent("acme", "renew", "--force")["changed"]
    assert shown(nodes[0]).public_key() != second.public_key()


def test_failed_order_changes_nothing_and_is_not_retried_immediately(nodes: list[Node]) -> None:
    before = shown(nodes[0])
    want(nodes[:2], acme_domains=["other.example"], trivet_secrets={"acme_secret": "one that no HAProxy knows"})
    failed = nodes[0].agent("acme", "renew")
    assert "other.example" in failed["failure"] and "unauthorized" in failed["failure"] and shown(nodes[0]) == before
    want(nodes[:2], acme_domains=["other.example"])
    assert nodes[1].agent("acme", "renew") == failed
    assert nodes[1].agent("acme", "renew", "--retry")["changed"] and names(nodes[1]) == {"other.example"}


def test_wildcard_uses_the_dns_challenge(nodes: list[Node]) -> None:
    nodes[0].write("/provider", PROVIDER, 0o755)
    variables = {"EXEC_PATH": "/provider", "EXEC_POLLING_INTERVAL": 1}
    by_dns = {"acme_dns_provider": "exec", "acme_dns_environment": variables, "acme_dns_resolvers": [AUTHORITY]}
    # This name server knows no zones.
    want(nodes[:1], acme_dns_wait=False, acme_domains=[f"*.{DOMAIN}"], **by_dns)
    assert renew(nodes[0]) == [True] and names(nodes[0]) == {f"*.{DOMAIN}"}


def test_challenge_path_accepts_only_valid_tokens(nodes: list[Node]) -> None:
    statuses = [nodes[0].get(f"/.well-known/acme-challenge/{rest}").status for rest in ("a-_1", "<script>", "a/b", "")]
    assert statuses == [200, 301, 301, 301]


def test_lab_uses_no_public_ca(production: Environment) -> None:
    for lab, asks in (("", True), ("try", False)):
        settings = production.written("acme", trivet_lab=lab, **ON)["/etc/trivet/acme.json"].content
        assert bool(json.loads(settings)["directory"]) is asks


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("acme_email", "../a@shop.example"),
        ("acme_domains", ["*.shop.example"]),
        ("acme_domains", ["a.example,b.example"]),
        ("acme_domains", "shop.example"),
        ("acme_directory", "http://ca.example/"),
        ("acme_ca_certificate", "/etc/ca.pem"),
        ("acme_dns_environment", {"A=B": ""}),
        ("haproxy_certificate", "mine"),
    ],
)
def test_invalid_variable_is_named_in_the_error(production: Environment, name: str, value: object) -> None:
    (complaint,) = production.value("acme", production.nodes[0], "__acme_complaints", **{**ON, name: value})
    assert name in complaint
