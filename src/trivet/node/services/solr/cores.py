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
import shutil
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

GIVEN = "trivet.json"
"""In each core's directory: the checksum and properties that were last applied."""
FORMAT = 1
"""Format version of that file. Not in ``health/formats.py``, because this module is standalone."""
OWN_PROPERTIES = ("config", "schema")
"""Properties that CREATE accepts without the ``property.`` prefix."""
ANSWER_SECONDS = 240.0

Core = Mapping[str, Any]
"""``files`` (Base64 by path; empty to use ``_default``), ``properties``, and ``key`` (its project file setting)."""


class SolrError(RuntimeError):
    """Solr did not respond, or returned an error."""


def ask(url: str, path: str, seconds: float = ANSWER_SECONDS, **parameters: str) -> dict[str, Any]:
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


def status(url: str, seconds: float = ANSWER_SECONDS) -> tuple[list[str], dict[str, str]]:
    """Return the loaded cores, and the error of each core that failed to load."""
    body = ask(url, "admin/cores", seconds, action="STATUS", indexInfo="false")
    return sorted(body["status"]), dict(body["initFailures"])


def count(home: Path) -> int:
    """Count the cores that the server will discover at startup."""
    return len(list(home.glob("*/core.properties")))


def has_started(url: str, expected: int, seconds: float = ANSWER_SECONDS) -> bool:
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
        applied = json.loads((directory / GIVEN).read_bytes()) if (directory / GIVEN).exists() else {}
        if applied.get("format", 1) != FORMAT:
            raise SolrError(
                f"{directory / GIVEN} was written by a newer Trivet (format {applied['format']}); upgrade Trivet"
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
            _take_back(url, directory, applied, settle_seconds, reloads=reloads)
            raise SolrError(f"{core['key']}: Solr rejected the core {name}: {error}") from error
        (directory / f"{GIVEN}.new").write_text(json.dumps({"digest": digest, "properties": core["properties"]}))
        (directory / f"{GIVEN}.new").replace(directory / GIVEN)
        _remove(previous)
        changed.append(name)
    return changed


def _remove(folder: Path) -> None:
    """Rename, then delete, so that an interrupted deletion cannot leave a partial configuration in place."""
    renamed = folder.with_name("conf.removed")
    if renamed.exists():
        shutil.rmtree(renamed)
    if folder.exists():
        shutil.rmtree(folder.rename(renamed))


def _write(conf: Path, files: Mapping[str, str], default: Path) -> None:
    _remove(conf)
    if not files:
        shutil.copytree(default, conf)
    for path, content in files.items():
        (conf / path).parent.mkdir(parents=True, exist_ok=True)
        (conf / path).write_bytes(base64.b64decode(content))


def _load(url: str, folder: Path, properties: Mapping[str, str], *, reloads: bool) -> None:
    """Reload the core, which drops no requests, or recreate it, which changed properties require."""
    if reloads:
        ask(url, "admin/cores", action="RELOAD", core=folder.name)
        return
    _unload(url, folder)
    parameters = {key if key in OWN_PROPERTIES else f"property.{key}": value for key, value in properties.items()}
    ask(url, "admin/cores", ANSWER_SECONDS, action="CREATE", name=folder.name, **parameters)


def _unload(url: str, folder: Path) -> None:
    serving, failed = status(url)
    if folder.name in (*serving, *failed):
        ask(url, "admin/cores", action="UNLOAD", core=folder.name)
    (folder / "core.properties").unlink(missing_ok=True)


def _take_back(url: str, folder: Path, given: Mapping[str, Any], settle_seconds: float, *, reloads: bool) -> None:
    _remove(folder / "conf")
    if (folder / "conf.before").exists():
        (folder / "conf.before").rename(folder / "conf")
    if given:
        time.sleep(settle_seconds)
        _load(url, folder, given["properties"], reloads=reloads)
    else:
        _unload(url, folder)


def default_of(program: Path) -> Path:
    """Return the path of the ``_default`` configset in a Solr installation."""
    return program / "server/solr/configsets/_default/conf"


if __name__ == "__main__":
    end = time.monotonic() + ANSWER_SECONDS
    while not has_started(sys.argv[2], count(Path(sys.argv[1]))) and time.monotonic() < end:
        time.sleep(0.2)
    try:
        configure(Path(sys.argv[1]), sys.argv[2], default_of(Path(sys.argv[3])), json.load(sys.stdin))
    except SolrError as failure:
        sys.exit(str(failure))
