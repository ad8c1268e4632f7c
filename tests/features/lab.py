# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab with every feature: three nodes, a grid machine and an edge, with the demo shop pushed to it.

Its backup store, its certificate authority and the download of Solr run on this machine.
"""

from __future__ import annotations

import hashlib
import json
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.failures.commands import incus, on
from tests.failures.store import back_up, serving_store
from tests.labs import converged
from tests.metrics.traffic import WITH_ALERTS
from tests.push.clones import cloned
from tests.solr.archive import archive
from tests.templates.edge import until
from trivet.containers import instances
from trivet.containers.machine import CACHE_DIRECTORY, install_packages
from trivet.machines.lab import LabState
from trivet.machines.lab.lab import largest_fitting_scale

NAME = "features"
ZONE = "shop.example"
STORE_PORT, DOWNLOAD_PORT, AUTHORITY_PORT = 8104, 8105, 8106
ENABLED = ("acme", "backup", "cache", "dns", "edge", "mesh", "metrics", "rabbitmq", "solr")
MIN_SCALE = 0.75
"""Gives a node two CPUs. With one, a machine with two cores pins two nodes to the same core, and they saturate it."""
IMAGES = CACHE_DIRECTORY / "images"
POSTPONE_VERIFICATION = r"""set -e
mkdir -p /etc/systemd/system/trivet-verify@.timer.d
printf '[Timer]\nOnBootSec=\nOnActiveSec=1d\n' >/etc/systemd/system/trivet-verify@.timer.d/lab.conf
"""


@contextmanager
def running() -> Iterator[LabState]:
    """The lab, healthy, and the servers that it uses."""
    install_packages(print, ("openssl", "pebble", "rclone", "zstd"))
    with ExitStack() as servers:

        def configure(lab: LabState) -> None:
            prepare_grid_machine(f"{lab.name}-grid")
            servers.enter_context(serving_store(f"{lab.host_address}:{STORE_PORT}", lab.directory / "store"))
            settings = {
                **{f"{feature}_enabled": True for feature in ENABLED if feature != "metrics"},
                **servers.enter_context(serving_solr(lab)),
                **servers.enter_context(serving_certificates(lab, f"{lab.gateways[0]}:53")),
                "backup_repository": f"rest:http://{lab.host_address}:{STORE_PORT}/",
                "dns_zone": ZONE,
                "grid_nightly_exports": False,
                # By default, the idle lab runs nine PHP requests a second, each with a database login.
                "haproxy_health_check_interval_seconds": 3,
            }
            (lab.inventory / "group_vars/all/features.yml").write_text(json.dumps(settings))
            (lab.inventory / "group_vars/all/metrics.yml").write_text(WITH_ALERTS)

        options = ("--grid", "--edges", "1", "--scale", str(max(MIN_SCALE, largest_fitting_scale())))
        yield converged(NAME, *options, configure=configure, fill=push_and_back_up)


def prepare_grid_machine(name: str) -> None:
    """Keep the grid machine off the cores that it shares with the nodes.

    It gets this machine's image cache, so that no piece builds an image again. It verifies no backups, which would
    build an image and restore a database in the middle of a test.
    """
    if IMAGES.name in incus("config", "device", "list", name).split():
        return
    on(name, POSTPONE_VERIFICATION)
    share_directories(name, IMAGES)


def share_directories(name: str, *directories: Path) -> None:
    """Restart a machine with these directories of this machine, at the same paths."""
    instances.stop(name)
    for directory in directories:
        directory.mkdir(parents=True, exist_ok=True)
        incus("config", "device", "add", name, directory.name, "disk", f"source={directory}", f"path={directory}")
    instances.start(name)


def push_and_back_up(lab: LabState) -> None:
    with tempfile.TemporaryDirectory() as folder:
        code, output = cloned(lab, Path(folder, "shop")).push()
    assert code == 0, output
    # Otherwise the snapshot may interrupt the automatic first backup, which raises an alert.
    back_up(lab)


@contextmanager
def serving(command: list[str], address: str, port: int, folder: Path) -> Iterator[None]:
    """Run a server, and wait until it listens."""

    def listens() -> bool:
        with socket.socket() as client:
            return client.connect_ex((address, port)) == 0

    with subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) as server:
        try:
            until(listens)
            yield
        finally:
            server.terminate()


@contextmanager
def serving_solr(lab: LabState) -> Iterator[dict[str, object]]:
    """Serve the archive of Solr. Yield the lab's settings for it."""
    file, address = archive(), lab.host_address
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "solr.tgz").symlink_to(file.resolve())
        command = [sys.executable, "-m", "http.server", "--bind", address, str(DOWNLOAD_PORT)]
        with serving(command, address, DOWNLOAD_PORT, Path(folder)):
            yield {
                "solr_archive": f"http://{address}:{DOWNLOAD_PORT}/solr.tgz",
                "solr_archive_sha512": hashlib.sha512(file.read_bytes()).hexdigest(),
                "solr_heap_mib": 256,
            }


@contextmanager
def serving_certificates(lab: LabState, name_server: str) -> Iterator[dict[str, object]]:
    """Run Pebble, which finds the shop by that name server. Yield the lab's settings for it."""
    folder, address = lab.directory / "pebble", lab.host_address
    if not (folder / "pebble.json").exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        create = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ca.key -out ca.pem"
        names = ["-subj", "/CN=pebble", "-addext", f"subjectAltName=IP:{address}"]
        subprocess.run([*create.split(), *names], cwd=folder, check=True, capture_output=True)
        files = {"certificate": "ca.pem", "privateKey": "ca.key"}
        own = {"listenAddress": f"{address}:{AUTHORITY_PORT}", "httpPort": 80, "tlsPort": 443, **files}
        (folder / "pebble.json").write_text(json.dumps({"pebble": own}))
    variables = ["PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0"]
    command = ["env", "-i", *variables, "/usr/bin/pebble", "-config", "pebble.json", "-dnsserver", name_server]
    with serving(command, address, AUTHORITY_PORT, folder):
        yield {
            "acme_email": f"you@{ZONE}",
            "acme_directory": f"https://{address}:{AUTHORITY_PORT}/dir",
            "acme_ca_certificate": (folder / "ca.pem").read_text(),
        }
