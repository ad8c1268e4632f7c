# SPDX-License-Identifier: GPL-3.0-or-later
"""Audit a node with security tools, and check that the hardening breaks nothing."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
from testinfra.host import Host

from trivet.machines.ansible import load_environment, run_playbook
from trivet.machines.lab import LabState
from trivet.node.specs.gateway import CERTIFICATE_FILE
from trivet.paths import labs_directory

LEAST_HARDENING = 80
"""Minimum Lynis hardening index, out of 100."""
MOST_EXPOSURE = {
    "glusterd": 6.4,
    "haproxy": 3.6,
    "keepalived": 5.5,
    "mariadb": 4.1,
    "nginx": 5.1,
    "opensearch": 2.5,
    "redis-cache": 1.2,
    "redis-sentinel": 1.2,
    "redis-session": 1.2,
    "trivet-agent": 1.9,
    "trivet-cron": 6.4,
    "trivet-heal": 4.6,
    "trivet-shared": 6.0,
}
"""Maximum scores from `systemd-analyze security`. An unrestricted unit scores 9.6."""

SELF_SIGNED = {
    "cert_chain_of_trust",
    # There is no certificate authority that could revoke it.
    "cert_revocation",
}
"""testssl's findings for every self-signed certificate."""


def test_lynis_finds_a_hardened_system(nodes: list[Host]) -> None:
    node = nodes[0]
    node.check_output("DEBIAN_FRONTEND=noninteractive apt-get --quiet=2 --yes install lynis")
    node.run("lynis audit system --quick --quiet --no-colors")
    report = node.file("/var/log/lynis-report.dat").content_string
    match = re.search(r"^hardening_index=(\d+)$", report, re.MULTILINE)
    assert match and int(match[1]) >= LEAST_HARDENING, [
        line for line in report.splitlines() if line.startswith(("suggestion", "warning", "hardening"))
    ]


def test_no_unit_exceeds_its_exposure_limit(nodes: list[Host]) -> None:
    rows = [line.split() for line in nodes[0].check_output("systemd-analyze security --no-pager").splitlines()]
    scores = {row[0].removesuffix(".service"): float(row[1]) for row in rows if len(row) > 2 and row[0] != "UNIT"}
    assert {unit: scores[unit] for unit, most in MOST_EXPOSURE.items() if scores[unit] > most} == {}


@pytest.mark.parametrize("path", ["/", "/health_check.php"])
def test_no_header_is_duplicated(lab: LabState, path: str) -> None:
    with urllib.request.urlopen(f"http://{lab.gateways[0]}{path}", timeout=20) as answer:
        for name in ("X-Frame-Options", "X-Content-Type-Options"):
            assert len(answer.headers.get_all(name)) == 1, name


def tls_findings(lab: LabState, folder: Path, *words: str | Path) -> set[str]:
    """Return the IDs of testssl's findings of at least medium severity for a gateway address."""
    subprocess.run(
        ["apt-get", "--quiet=2", "--yes", "--no-install-recommends", "install", "testssl.sh"],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    report = folder / "testssl.json"
    domain = lab.variables["trivet_domains"][0]
    options = ["--quiet", "--warnings", "off", "--nodns", "none", "--ip", lab.gateways[0]]
    subprocess.run(
        ["testssl", *options, "--jsonfile", report, *words, f"https://{domain}/"],
        stdout=subprocess.DEVNULL,
        timeout=300,
    )
    findings = json.loads(report.read_text(encoding="utf-8"))
    # testssl checks the certificate only if it could connect.
    assert any(item["id"] == "cert_notAfter" for item in findings), findings
    return {item["id"] for item in findings if item["severity"] in ("MEDIUM", "HIGH", "CRITICAL", "FATAL")}


def test_testssl_finds_nothing_but_that_the_certificate_is_self_signed(lab: LabState, tmp_path: Path) -> None:
    """Check protocols, ciphers, the certificate, headers and known vulnerabilities."""
    assert tls_findings(lab, tmp_path, "-p", "-s", "-S", "-h", "-U") == SELF_SIGNED


@pytest.mark.parametrize(
    ("headers", "compressed"),
    [
        ({}, True),
        ({"Sec-Fetch-Site": "cross-site"}, False),
        ({"Sec-Fetch-Site": "same-origin", "Referer": "https://elsewhere.example/"}, True),
        ({"Referer": "https://elsewhere.example/"}, False),
        ({"Referer": "http://{gateway}/search?q=coffee"}, True),
    ],
)
def test_only_cross_site_requests_are_not_compressed(lab: LabState, headers: dict[str, str], compressed: bool) -> None:
    sent = {name: value.format(gateway=lab.gateways[0]) for name, value in headers.items()}
    request = urllib.request.Request(f"http://{lab.gateways[0]}/", headers={"Accept-Encoding": "gzip", **sent})
    with urllib.request.urlopen(request, timeout=20) as answer:
        assert (answer.headers["Content-Encoding"] == "gzip") is compressed


@pytest.fixture
def authority(lab: LabState, nodes: list[Host], tmp_path: Path) -> Iterator[Path]:
    """Install a certificate signed by a test CA, and yield the CA's certificate."""
    domain = lab.variables["trivet_domains"][0]
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 300"
    signed = "-CA ca.pem -CAkey ca.key -addext basicConstraints=critical,CA:false"
    names = f"-addext subjectAltName=DNS:{domain} -addext crlDistributionPoints=URI:http://authority.example/crl"
    for command in (
        f"{new} -subj /CN=Authority -keyout ca.key -out ca.pem",
        f"{new} -subj /CN={domain} {signed} {names} -keyout shop.key -out shop.pem",
    ):
        subprocess.run(command.split(), cwd=tmp_path, check=True, capture_output=True)
    given = "".join((tmp_path / name).read_text(encoding="utf-8") for name in ("shop.pem", "shop.key"))
    environment = load_environment(lab.name)
    run_playbook(environment, "web/proxies.yml", variables={"haproxy_certificate": given})
    yield tmp_path / "ca.pem"
    nodes[0].check_output(f"rm {CERTIFICATE_FILE.default}")
    run_playbook(environment, "web/proxies.yml")


def test_testssl_finds_nothing_with_a_signed_certificate(lab: LabState, authority: Path, tmp_path: Path) -> None:
    assert tls_findings(lab, tmp_path, "-S", "-h", "--add-ca", authority) == set()


@pytest.fixture
def observed(lab: LabState, tmp_path: Path) -> str:
    """A copy of the lab's inventory that uses the read-only login."""
    folder = tmp_path / lab.name
    shutil.copytree(labs_directory() / lab.name / "inventory", folder)
    (folder / "host_vars" / f"{lab.nodes[0].name}.yml").write_text("ansible_user: trivet-observer\n")
    return str(folder)


def test_an_observer_sees_the_state_and_does_nothing_else(observed: str, nodes: list[Host]) -> None:
    def run(*words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["trivet", *words], capture_output=True, text=True, timeout=90, stdin=subprocess.DEVNULL)

    status = run("status", observed, "--json")
    assert json.loads(status.stdout)["state"] == "healthy", status.stdout + status.stderr
    for command in ("id", "touch /tmp/mine", "trivet-agent drain all --owner me --expires 60"):
        assert run("ssh", observed, "--machine", "--", *command.split()).returncode != 0
    assert not nodes[0].file("/tmp/mine").exists
    assert list(nodes[0].file("/run/trivet/drain").listdir()) == []


@pytest.mark.parametrize("unit", ["php{}-fpm.service", "trivet-app@any.service"])
def test_php_fpm_may_trace_a_slow_page(nodes: list[Host], release, unit: str) -> None:
    unit = unit.format(release.php)
    shown = "systemctl show --value --property %s %s"
    denied = nodes[0].check_output(shown, "SystemCallFilter", unit)
    assert denied.startswith("~") and "ptrace" not in denied.split()
    assert "cap_sys_ptrace" in nodes[0].check_output(shown, "CapabilityBoundingSet", unit)
