# SPDX-License-Identifier: GPL-3.0-or-later
"""The router's certificate under systemd. Pebble and its name server run on the grid machine."""

from __future__ import annotations

import json
import shlex
import subprocess
from functools import partial
from typing import Any

import pytest

from tests.failures.commands import on, trivet
from tests.templates.test_acme import AUTHORITY, PROVIDER
from tests.third_parties.conftest import ALERTS, GRID, LAB, NODE, played
from trivet.errors import PlaybookError

DOMAIN = "integration.shop.example"
converged = partial(played, "grid/configure.yml")
PEBBLE = {"listenAddress": "127.0.0.1:14000", "certificate": "/opt/ca.pem", "privateKey": "/opt/ca.key"}
SET_UP = f"""set -e
apt-get install --yes --quiet --no-install-recommends pebble
systemctl stop test-pebble test-names || :
rm -f /etc/trivet/router/acme.json
cd /opt
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.pem \
  -subj /CN=pebble -addext subjectAltName=IP:127.0.0.1
echo '{json.dumps({"pebble": PEBBLE})}' >pebble.json
printf %s {shlex.quote(PROVIDER.replace(AUTHORITY, "127.0.0.1"))} >provider
chmod 755 provider
systemd-run --collect --unit test-names pebble-challtestsrv -dns01 127.0.0.1:8053 -management 127.0.0.1:8055 \
  -http01 '' -https01 '' -tlsalpn01 ''
systemd-run --collect --unit test-pebble -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_WFE_NONCEREJECT=0 -E PEBBLE_AUTHZREUSE=0 \
  pebble -config /opt/pebble.json -dnsserver 127.0.0.1:8053
"""
AGE = """sed -i -E 's/"(begins|tried)": [0-9.]+/"\\1": -9000000000/g' /etc/trivet/router/acme.json"""


@pytest.fixture(scope="module")
def settings() -> dict[str, Any]:
    on(GRID, SET_UP)
    on(NODE, f": >{ALERTS}")
    authority = on(GRID, "cat /opt/ca.pem")
    assert authority, "a lab orders no certificate without a CA certificate"
    return {
        "grid_acme": True,
        "grid_console": True,
        "grid_domain": DOMAIN,
        "acme_email": "you@shop.example",
        "acme_directory": "https://127.0.0.1:14000/dir",
        "acme_ca_certificate": authority,
        "acme_dns_provider": "exec",
        "acme_dns_environment": {"EXEC_PATH": "/opt/provider", "EXEC_POLLING_INTERVAL": 1, "EXEC_SEQUENCE_INTERVAL": 1},
        "acme_dns_resolvers": ["127.0.0.1:8053"],
        "acme_dns_wait": False,
    }


def shown() -> str:
    describe = "openssl x509 -noout -issuer -serial -ext subjectAltName"
    return on(GRID, f"openssl s_client -connect 127.0.0.1:443 </dev/null 2>/dev/null | {describe}")


def alerts() -> list[dict[str, Any]]:
    return [item for item in map(json.loads, on(NODE, f"cat {ALERTS}").splitlines()) if item["node"] == "grid"]


def test_requires_a_dns_provider(settings: dict[str, Any]) -> None:
    with pytest.raises(PlaybookError, match=r"invalid settings for grid_acme: .*acme_dns_provider"):
        converged(settings | {"acme_dns_provider": ""})


def test_converge_orders_the_certificate(settings: dict[str, Any]) -> None:
    assert converged(settings)
    assert "Pebble" in shown() and f"DNS:*.{DOMAIN}" in shown()
    assert on(GRID, "systemctl is-active trivet-acme.timer; systemctl is-enabled trivet-acme.timer").split() == [
        "active",
        "enabled",
    ]
    assert "valid until" in trivet("grid", "certificate", "--env", LAB).stdout
    assert converged(settings) == [] and alerts() == []


def test_failure_and_recovery_each_alert_once(settings: dict[str, Any]) -> None:
    before, process = shown(), on(GRID, "pgrep haproxy")
    on(GRID, f"chmod 644 /opt/provider; {AGE}")
    for _ in range(2):
        with pytest.raises(subprocess.CalledProcessError):
            on(GRID, "systemctl start trivet-acme.service")
    (alert,) = alerts()
    assert alert["human_needed"] and "permission denied" in alert["reason"] and shown() == before
    assert converged(settings) == [], "a failed order must not fail the converge"
    on(GRID, f"chmod 755 /opt/provider; {AGE}; systemctl start trivet-acme.service")
    assert [(item["incident"], item["state"]) for item in alerts()[1:]] == [(alert["incident"], "resolved")]
    assert shown() != before and on(GRID, "pgrep haproxy") == process


def test_disabling_acme_keeps_the_last_certificate(settings: dict[str, Any]) -> None:
    before = shown()
    converged(settings | {"grid_acme": False})
    assert on(GRID, "systemctl is-active trivet-acme.timer || :").strip() == "inactive" and shown() == before
    assert "grid_acme" in on(GRID, "! trivet grid certificate 2>&1")
