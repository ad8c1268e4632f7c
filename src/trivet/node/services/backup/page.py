# SPDX-License-Identifier: GPL-3.0-or-later
"""Request the health page of a restored backup's application, using its own release and data.

This runs in an ephemeral container without network access, after the database and files have been restored there.
"""

from __future__ import annotations

import base64
import contextlib
import json
import os
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.services.application.instance import Instance
from trivet.node.services.backup.catalogue import Backup
from trivet.node.services.backup.restored import RestoredServer
from trivet.node.specs.application import HOME, STORE

VARIABLE_PREFIX = "MAGENTO_CLOUD_"
PORT = 8899
PAGE_SECONDS = 60.0
START_SECONDS = 30.0
MAX_BODY_BYTES = 200


def is_required(path: Path, root: Path, backup: Backup) -> bool:
    """Return whether a file is the backup's release archive or instance description."""
    if not backup.instance:
        return False
    release = backup.instance.rpartition("-")[0]
    directory = root / STORE
    return path in (directory / "releases" / f"{release}.tar.zst", directory / "instances" / f"{backup.instance}.json")


def verify_page(backup: Backup, server: RestoredServer) -> dict[str, Any]:
    """Start the application on the restored database and request its health page.

    Args:
        server: Prepared, but not running.

    Returns:
        The ``page`` path, which is empty if the backup has no usable release, and a list of ``problems``.
    """
    root = Path(backup.files.root)
    description = root / STORE / "instances" / f"{backup.instance}.json"
    archive = root / STORE / "releases" / f"{(backup.instance or '').rpartition('-')[0]}.tar.zst"
    if not (description.is_file() and archive.is_file()):
        return {"page": "", "problems": []}
    instance = Instance.from_dict(json.loads(description.read_text(encoding="utf-8")))
    if not instance.environment.get(f"{VARIABLE_PREFIX}DOCUMENT_ROOT"):
        return {"page": "", "problems": []}
    try:
        _unpack(instance, archive)
        with server.running(_ports(instance, "mysql")), _redis_servers(instance):
            problem = _request_page(instance)
    except AgentError as error:
        problem = str(error)
    return {"page": instance.health_page, "problems": [problem] if problem else []}


def _unpack(instance: Instance, archive: Path) -> None:
    run_command(["tar", "--extract", "--zstd", "--file", str(archive), "--directory", "/", "--no-same-owner"], 900.0)
    for mount in instance.mounts:
        source, target = Path(mount.source), Path(HOME) / Path(mount.target).relative_to(HOME)
        source.mkdir(parents=True, exist_ok=True)
        target.parent.mkdir(parents=True, exist_ok=True)
        run_command(["rm", "-rf", str(target)], 60.0)
        target.symlink_to(source)


def _relationships(instance: Instance, scheme: str) -> list[Mapping[str, Any]]:
    text = base64.b64decode(instance.environment.get(f"{VARIABLE_PREFIX}RELATIONSHIPS", "e30="))
    return [item for items in json.loads(text).values() for item in items if item["scheme"] == scheme]


def _ports(instance: Instance, scheme: str) -> list[int]:
    return sorted({int(item["port"]) for item in _relationships(instance, scheme)})


@contextlib.contextmanager
def _redis_servers(instance: Instance) -> Iterator[None]:
    """Run an empty Redis on each port that the application expects."""
    servers = {int(item["port"]): item["password"] for item in _relationships(instance, "redis")}
    with contextlib.ExitStack() as running:
        for port, password in servers.items():
            secret = ["--requirepass", password] if password else []
            command = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "", *secret]
            running.enter_context(_running(command))
        yield


@contextlib.contextmanager
def _running(command: list[str], environment: Mapping[str, str] | None = None) -> Iterator[None]:
    process = subprocess.Popen(
        command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    )
    try:
        yield
    finally:
        process.terminate()
        process.wait()


def _request_page(instance: Instance) -> str:
    """Request the health page. Return a description of the failure, or an empty string."""
    directory = instance.environment[f"{VARIABLE_PREFIX}DOCUMENT_ROOT"]
    command = ["php", "-d", "variables_order=EGPCS", "-S", f"127.0.0.1:{PORT}", "-t", directory]
    request = urllib.request.Request(
        f"http://127.0.0.1:{PORT}{instance.health_page}", headers={"Host": instance.domain}
    )
    with _running(command, {**os.environ, **instance.environment}):
        deadline = time.monotonic() + START_SECONDS
        while True:
            try:
                with urllib.request.urlopen(request, timeout=PAGE_SECONDS):
                    return ""
            except urllib.error.HTTPError as error:
                body = error.read(MAX_BODY_BYTES).decode(errors="replace").strip()
                return f"{instance.health_page} returned {error.code}: {body}"
            except OSError as error:
                if time.monotonic() > deadline:
                    return f"{instance.health_page} did not respond: {error}"
                time.sleep(0.2)
