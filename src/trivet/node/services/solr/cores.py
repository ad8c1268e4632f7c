# SPDX-License-Identifier: GPL-3.0-or-later
"""Configure a project's cores on a running Solr.

This module must not import from Trivet: branch environments run it as a standalone script,
``cores.py HOME URL PROGRAM``, with the cores on standard input.
"""

from __future__ import annotations

import base64
import hashlib
import http.client
import json
import os
import shutil
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

APPLIED_FILE = "trivet.json"
"""In each core's directory: the checksum and properties that were last applied."""
FORMAT = 1
"""Format version of that file. Not in ``health/formats.py``, because this module is standalone."""
UNPREFIXED_PROPERTIES = ("config", "schema")
"""Properties that CREATE accepts without the ``property.`` prefix."""
TIMEOUT_SECONDS = 240.0

Core = Mapping[str, Any]
"""``files`` (Base64 by path; empty to use ``_default``), ``properties``, and ``key`` (its project file setting)."""


class SolrError(RuntimeError):
    """Solr did not respond, or returned an error."""


def request(url: str, path: str, seconds: float = TIMEOUT_SECONDS, **parameters: str) -> dict[str, Any]:
    """Send a request and return the JSON response. Raise SolrError with Solr's root cause if it fails."""
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=seconds)
    try:
        connection.request("GET", f"/solr/{path}?{urlencode({**parameters, 'wt': 'json'})}")
        response = connection.getresponse()
        if "json" not in response.getheader("Content-Type", ""):
            raise SolrError(f"Solr is not responding at {url}: {response.status} {response.reason}")
        body: dict[str, Any] = json.load(response)
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise SolrError(f"Solr is not responding at {url}: {error}") from error
    finally:
        connection.close()
    if "error" in body:
        causes = [line for line in body["error"].get("trace", "").splitlines() if line.startswith("Caused by: ")]
        raise SolrError(causes[-1].split(": ", 2)[-1] if causes else str(body["error"].get("msg")))
    return body


def status(url: str, seconds: float = TIMEOUT_SECONDS) -> tuple[list[str], dict[str, str]]:
    """Return the loaded cores, and the error of each core that failed to load."""
    body = request(url, "admin/cores", seconds, action="STATUS", indexInfo="false")
    return sorted(body["status"]), dict(body["initFailures"])


def count_cores(home: Path) -> int:
    """Count the cores that the server will discover at startup."""
    return len(list(home.glob("*/core.properties")))


def has_started(url: str, expected: int, seconds: float = TIMEOUT_SECONDS) -> bool:
    """Return whether `expected` cores have loaded or failed. Solr responds earlier, omitting cores still loading."""
    try:
        serving, failed = status(url, seconds)
    except SolrError:
        return False
    return len({*serving, *failed}) >= expected


def configure(home: Path, url: str, default: Path, cores: Mapping[str, Core], settle_seconds: float = 0.0) -> list[str]:
    """Create missing cores, reload those with a changed configuration, and return their names.

    Unchanged cores keep any changes made through the Schema API. Indexes are never deleted.

    Args:
        default: the path of Solr's ``_default`` configset.
        settle_seconds: how long until the server sees files written on this node.

    Raises:
        SolrError: Solr rejected a core. Its previous configuration has been restored.
    """
    changed = []
    for name, core in cores.items():
        directory = home / name
        digest = hashlib.sha256(json.dumps([core["files"], core["properties"]], sort_keys=True).encode()).hexdigest()
        applied = json.loads((directory / APPLIED_FILE).read_bytes()) if (directory / APPLIED_FILE).exists() else {}
        if applied.get("format", 1) != FORMAT:
            raise SolrError(
                f"{directory / APPLIED_FILE} was written by a newer Trivet (format {applied['format']}); upgrade Trivet"
            )
        is_loaded = name in status(url)[0]
        # An existing conf.before is from an interrupted run, and holds the last good configuration.
        conf, previous = directory / "conf", directory / "conf.before"
        if is_loaded and applied.get("digest") == digest and not previous.exists():
            continue
        if conf.exists() and not previous.exists():
            conf.rename(previous)
        _write(conf, core["files"], default)
        time.sleep(settle_seconds)
        reloads = is_loaded and applied.get("properties") == core["properties"]
        try:
            _load(url, directory, core["properties"], reloads=reloads)
        except SolrError as error:
            _roll_back(url, directory, applied, settle_seconds, reloads=reloads)
            raise SolrError(f"{core['key']}: Solr rejected the core {name}: {error}") from error
        (directory / f"{APPLIED_FILE}.new").write_text(json.dumps({"digest": digest, "properties": core["properties"]}))
        _sync([*conf.rglob("*"), directory / f"{APPLIED_FILE}.new"])
        (directory / f"{APPLIED_FILE}.new").replace(directory / APPLIED_FILE)
        _remove(previous)
        changed.append(name)
    return changed


def _sync(paths: list[Path]) -> None:
    """Write files to disk, so that a power failure cannot leave them empty."""
    for path in filter(Path.is_file, paths):
        with path.open("rb") as stream:
            os.fsync(stream.fileno())


def _remove(directory: Path) -> None:
    """Rename, then delete, so that an interrupted deletion cannot leave a partial configuration in place."""
    renamed = directory.with_name("conf.removed")
    if renamed.exists():
        shutil.rmtree(renamed)
    if directory.exists():
        shutil.rmtree(directory.rename(renamed))


def _write(conf: Path, files: Mapping[str, str], default: Path) -> None:
    _remove(conf)
    if not files:
        shutil.copytree(default, conf)
    for path, content in files.items():
        (conf / path).parent.mkdir(parents=True, exist_ok=True)
        (conf / path).write_bytes(base64.b64decode(content))


def _load(url: str, directory: Path, properties: Mapping[str, str], *, reloads: bool) -> None:
    """Reload the core, which drops no requests, or recreate it, which changed properties require."""
    if reloads:
        request(url, "admin/cores", action="RELOAD", core=directory.name)
        return
    _unload(url, directory)
    parameters = {
        key if key in UNPREFIXED_PROPERTIES else f"property.{key}": value for key, value in properties.items()
    }
    request(url, "admin/cores", TIMEOUT_SECONDS, action="CREATE", name=directory.name, **parameters)


def _unload(url: str, directory: Path) -> None:
    serving, failed = status(url)
    if directory.name in (*serving, *failed):
        request(url, "admin/cores", action="UNLOAD", core=directory.name)
    (directory / "core.properties").unlink(missing_ok=True)


def _roll_back(url: str, directory: Path, applied: Mapping[str, Any], settle_seconds: float, *, reloads: bool) -> None:
    _remove(directory / "conf")
    if (directory / "conf.before").exists():
        (directory / "conf.before").rename(directory / "conf")
    if applied:
        time.sleep(settle_seconds)
        _load(url, directory, applied["properties"], reloads=reloads)
    else:
        _unload(url, directory)


def default_configset(program: Path) -> Path:
    return program / "server/solr/configsets/_default/conf"


if __name__ == "__main__":
    end = time.monotonic() + TIMEOUT_SECONDS
    while not has_started(sys.argv[2], count_cores(Path(sys.argv[1]))) and time.monotonic() < end:
        time.sleep(0.2)
    try:
        configure(Path(sys.argv[1]), sys.argv[2], default_configset(Path(sys.argv[3])), json.load(sys.stdin))
    except SolrError as failure:
        sys.exit(str(failure))
