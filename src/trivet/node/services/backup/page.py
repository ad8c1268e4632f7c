# SPDX-License-Identifier: GPL-3.0-or-later
"""Request the health page of a restored backup's application, using its own release and data.

This runs in an ephemeral container without network access, after the database and files have been restored there.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts
from trivet.node.services.application.instance import Instance, platform_variable, read_description
from trivet.node.services.backup.catalogue import Backup
from trivet.node.services.backup.restored import RestoredServer
from trivet.node.specs.application import STORE

DOCUMENT_ROOT = "MAGENTO_CLOUD_DOCUMENT_ROOT"
PORT = 8899
PAGE_SECONDS = 60.0
START_SECONDS = 30.0
MAX_BODY_BYTES = 200


def release_files(backup: Backup) -> tuple[Path, ...]:
    """Return the paths of the backup's instance description and release archive; empty if it has no instance."""
    if not backup.instance:
        return ()
    release = backup.instance.rpartition("-")[0]
    directory = Path(backup.files.root) / STORE
    return directory / "instances" / f"{backup.instance}.json", directory / "releases" / f"{release}.tar.zst"


def verify_page(backup: Backup, server: RestoredServer) -> dict[str, Any]:
    """Start the application on the restored database and request its health page.

    Args:
        server: Prepared, but not running.

    Returns:
        The ``page`` path, which is empty if the backup has no usable release, and a list of ``problems``.
    """
    files = release_files(backup)
    if not (files and all(map(Path.is_file, files))):
        return {"page": "", "problems": []}
    description, archive = files
    instance = read_description(description)
    if not instance.environment.get(DOCUMENT_ROOT):
        return {"page": "", "problems": []}
    try:
        _unpack(instance, archive)
        ports = sorted({int(item["port"]) for item in _relationships(instance, "mysql")})
        with server.running(ports), _redis_servers(instance):
            problem = _request_page(instance)
    except AgentError as error:
        problem = str(error)
    return {"page": instance.health_page, "problems": [problem] if problem else []}


def _unpack(instance: Instance, archive: Path) -> None:
    run_command(["tar", "--extract", "--zstd", "--file", str(archive), "--directory", "/", "--no-same-owner"], 900.0)
    for mount in instance.mounts:
        source, target = Path(mount.source), Path(mount.target)
        source.mkdir(parents=True, exist_ok=True)
        target.parent.mkdir(parents=True, exist_ok=True)
        run_command(["rm", "-rf", str(target)], 60.0)
        target.symlink_to(source)


def _relationships(instance: Instance, scheme: str) -> list[Mapping[str, Any]]:
    endpoints = platform_variable(instance, "RELATIONSHIPS").values()
    return [item for items in endpoints for item in items if item["scheme"] == scheme]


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
    directory = instance.environment[DOCUMENT_ROOT]
    command = ["php", "-d", "variables_order=EGPCS", "-S", f"127.0.0.1:{PORT}", "-t", directory]
    request = urllib.request.Request(
        f"http://127.0.0.1:{PORT}{instance.health_page}", headers={"Host": instance.domain}
    )
    with _running(command, {**os.environ, **instance.environment}):
        for _ in attempts(START_SECONDS, 0.2):
            try:
                with urllib.request.urlopen(request, timeout=PAGE_SECONDS):
                    return ""
            except urllib.error.HTTPError as error:
                body = error.read(MAX_BODY_BYTES).decode(errors="replace").strip()
                return f"{instance.health_page} returned {error.code}: {body}"
            except OSError as error:
                problem = f"{instance.health_page} did not respond: {error}"
    return problem
