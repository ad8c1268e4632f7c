# SPDX-License-Identifier: GPL-3.0-or-later
"""The wildcard certificate of branch environments: ordered by lego from Pebble, served by the router's HAProxy."""

from __future__ import annotations

import json
import shutil
import time
from collections.abc import Iterator
from typing import Any

import pytest

from tests.templates.conftest import ROOT, Environment
from tests.templates.edge import PACKAGES, Node, Shop, load, machines, network, until
from tests.templates.test_acme import AUTHORITY, ON, PROVIDER, names, shown, start_authority, want

DOMAIN = "integration.shop.example"
BRANCH = {"Host": f"main-1234567.{DOMAIN}"}
FOLDER = "etc/trivet/router"
OF_ROUTER = {
    "group_names": ["trivet_grid"],
    "acme_domains": [f"*.{DOMAIN}", DOMAIN],
    "acme_dns_provider": "exec",
    "acme_dns_environment": {"EXEC_PATH": "/provider", "EXEC_POLLING_INTERVAL": 1, "EXEC_SEQUENCE_INTERVAL": 1},
    "acme_dns_resolvers": [AUTHORITY],
    "acme_dns_wait": False,
    "trivet_secrets": {},
}
RENEW_SCRIPT = """import dataclasses, json, sys
sys.path.insert(0, "/source")
from trivet.branches.certificate import renew_certificate
print(json.dumps(dataclasses.asdict(renew_certificate(retry="--retry" in sys.argv))))"""


@pytest.fixture(scope="module")
def router(production: Environment, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    given: dict[str, Any] = {"grid_domain": DOMAIN, "__grid_followed": []}
    text = production.value("grid", production.nodes[0], "lookup('template', 'router.cfg.j2')", **given)
    with machines(tmp_path_factory.mktemp("router"), PACKAGES, [], 3) as (node, *_others):
        shutil.copytree(ROOT / "src/trivet", node.root / "source/trivet", ignore=shutil.ignore_patterns("__pycache__"))
        node.write("/etc/haproxy/haproxy.cfg", text)
        node.write(f"{FOLDER}/hosts.map", f"{BRANCH['Host']} {node.address}\n")
        node.write(f"{FOLDER}/asleep.map", "")
        node.write("/provider", PROVIDER, 0o755)
        start_authority(node, "127.0.0.1:53")
        node.run("sh", "-c", f"cat /ca.pem /ca.key >/{FOLDER}/certificate.pem").check_returncode()
        node.start("dns", "pebble-challtestsrv -dns01 :53 -defaultIPv6 '' -http01 '' -https01 ''")
        until(lambda: node.run("bash", "-c", ": </dev/tcp/127.0.0.1/8055").returncode == 0)
        with network(node.process):
            branch = Shop().serve(node.address)
        start_router(node)
        want([node], **OF_ROUTER)
        with branch:
            yield node
            branch.shutdown()


def start_router(node: Node) -> None:
    node.start_proxy()
    until(lambda: node.run("bash", "-c", ": </dev/tcp/127.0.0.1/443").returncode == 0)


def renew(node: Node, *words: str) -> dict[str, Any]:
    result = node.run("python3", "-c", RENEW_SCRIPT, *words)
    assert result.returncode == 0, result.stderr
    return dict(json.loads(result.stdout))


def age(node: Node) -> None:
    record = node.root / FOLDER / "acme.json"
    aged = {"begins": time.time() - 61 * 86400, "ends": time.time() + 29 * 86400, "tried": 0}
    record.write_text(json.dumps(json.loads(record.read_text()) | aged))


def test_orders_and_renews_under_load_and_survives_a_restart(router: Node) -> None:
    with load(lambda _number: router.get("/", BRANCH, tls=True), customers=2):
        result = renew(router)
        assert (result["changed"], result["failure"]) == (True, "")
        first = shown(router)
        assert names(router) == {f"*.{DOMAIN}", DOMAIN} and not renew(router)["changed"]
        age(router)
        assert renew(router)["changed"]
    second = shown(router)
    router.kill("haproxy")
    assert renew(router)["failure"], "a stopped router must be reported"
    start_router(router)
    assert shown(router) == second != first
    for name in ("acme.json", "account.key", "certificate.pem"):
        assert (router.root / FOLDER / name).stat().st_mode & 0o077 == 0


def test_failed_renewal_keeps_the_previous_certificate(router: Node) -> None:
    renew(router)
    before = shown(router)
    age(router)
    router.write("/provider", "#!/bin/sh\nexit 3\n", 0o755)
    failed = renew(router)
    assert "exit status 3" in failed["failure"] and failed["ends"] > time.time() and shown(router) == before
    router.write("/provider", PROVIDER, 0o755)
    assert renew(router) == failed, "no retry within an hour"
    assert renew(router, "--retry")["failure"] == "" and shown(router) != before


@pytest.mark.parametrize(
    ("given", "name"),
    [
        ({"acme_dns_provider": ""}, "acme_dns_provider"),
        ({"acme_dns_provider": "gdnsd"}, "acme_dns_provider"),
        ({"acme_domains": ["*.integration.internal", "integration.internal"]}, "grid_domain"),
        ({"acme_domains": ["*.grid", "grid"]}, "grid_domain"),
        ({"acme_email": ""}, "acme_email"),
    ],
)
def test_invalid_variable_is_named_in_the_error(production: Environment, given: dict[str, Any], name: str) -> None:
    variables = {**ON, **OF_ROUTER, "haproxy_certificate": "that of the nodes", **given}
    (complaint,) = production.value("acme", production.nodes[0], "__acme_complaints", **variables)
    assert name in complaint
