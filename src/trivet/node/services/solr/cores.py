# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives a running Solr the cores of a project.

It imports nothing of Trivet: the container of a branch environment runs this file alone, as
``cores.py HOME URL PROGRAM`` with the cores on standard input.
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
"""In the folder of a core: checksum and properties of what it was last given."""
FORMAT = 1
"""Of that file. It is not in ``health/formats.py``, because this module runs alone."""
OWN_PROPERTIES = ("config", "schema")
"""What CREATE takes by their own names."""
ANSWER_SECONDS = 240.0

Core = Mapping[str, Any]
"""``files`` (Base64 by path; none for Solr's ``_default``), ``properties``, and the ``key`` that names it in a file."""


class SolrError(RuntimeError):
    """Solr did not answer, or refused."""


def ask(url: str, path: str, seconds: float = ANSWER_SECONDS, **parameters: str) -> dict[str, Any]:
    """Solr's answer.

    Raises:
        SolrError: there is none, or it is an error; in Solr's words.
    """
    connection = http.client.HTTPConnection(urlsplit(url).netloc, timeout=seconds)
    try:
        connection.request("GET", f"/solr/{path}?{urlencode({**parameters, 'wt': 'json'})}")
        answer = connection.getresponse()
        if "json" not in answer.getheader("Content-Type", ""):
            raise SolrError(f"Solr does not answer at {url}: {answer.status} {answer.reason}")
        said: dict[str, Any] = json.load(answer)
    except (OSError, ValueError, http.client.HTTPException) as problem:
        raise SolrError(f"Solr does not answer at {url}: {problem}") from problem
    finally:
        connection.close()
    if "error" in said:
        causes = [line for line in said["error"].get("trace", "").splitlines() if line.startswith("Caused by: ")]
        raise SolrError(causes[-1].split(": ", 2)[-1] if causes else str(said["error"].get("msg")))
    return said


def status(url: str, seconds: float = ANSWER_SECONDS) -> tuple[list[str], dict[str, str]]:
    """The cores that serve, and why others could not be loaded."""
    said = ask(url, "admin/cores", seconds, action="STATUS", indexInfo="false")
    return sorted(said["status"]), dict(said["initFailures"])


def count(home: Path) -> int:
    """How many cores a server finds at its start."""
    return len(list(home.glob("*/core.properties")))


def has_started(url: str, expected: int, seconds: float = ANSWER_SECONDS) -> bool:
    """Whether the server has tried to load so many cores. It answers earlier, and lists none that it still loads."""
    try:
        serving, failed = status(url, seconds)
    except SolrError:
        return False
    return len({*serving, *failed}) >= expected


def configure(home: Path, url: str, default: Path, cores: Mapping[str, Core], settle_seconds: float = 0.0) -> list[str]:
    """Create the cores that are missing, and reload those whose configuration has changed; their names.

    Others are left alone, with what the Schema API has written. No index is ever removed.

    Args:
        default: Solr's configuration ``_default``.
        settle_seconds: until the server sees what was written here.

    Raises:
        SolrError: one is refused; it has its configuration of before then.
    """
    changed = []
    for name, core in cores.items():
        folder = home / name
        digest = hashlib.sha256(json.dumps([core["files"], core["properties"]], sort_keys=True).encode()).hexdigest()
        given = json.loads((folder / GIVEN).read_bytes()) if (folder / GIVEN).exists() else {}
        if given.get("format", 1) != FORMAT:
            raise SolrError(f"{folder / GIVEN}: a later Trivet made it (format {given['format']}): use that one")
        serves = name in status(url)[0]
        # One that is there is of a run that was broken off, and is the last good one.
        conf, before = folder / "conf", folder / "conf.before"
        if serves and given.get("digest") == digest and not before.exists():
            continue
        if conf.exists() and not before.exists():
            conf.rename(before)
        _write(conf, core["files"], default)
        time.sleep(settle_seconds)
        reloads = serves and given.get("properties") == core["properties"]
        try:
            _load(url, folder, core["properties"], reloads=reloads)
        except SolrError as problem:
            _take_back(url, folder, given, settle_seconds, reloads=reloads)
            raise SolrError(f"{core['key']}: Solr refuses the core {name}: {problem}") from problem
        (folder / f"{GIVEN}.new").write_text(json.dumps({"digest": digest, "properties": core["properties"]}))
        (folder / f"{GIVEN}.new").replace(folder / GIVEN)
        _remove(before)
        changed.append(name)
    return changed


def _remove(folder: Path) -> None:
    """By way of another name: what is left of one that was broken off must not pass for a configuration."""
    gone = folder.with_name("conf.removed")
    if gone.exists():
        shutil.rmtree(gone)
    if folder.exists():
        shutil.rmtree(folder.rename(gone))


def _write(conf: Path, files: Mapping[str, str], default: Path) -> None:
    _remove(conf)
    if not files:
        shutil.copytree(default, conf)
    for path, content in files.items():
        (conf / path).parent.mkdir(parents=True, exist_ok=True)
        (conf / path).write_bytes(base64.b64decode(content))


def _load(url: str, folder: Path, properties: Mapping[str, str], *, reloads: bool) -> None:
    """A reload costs no request; other properties need the core anew."""
    if reloads:
        ask(url, "admin/cores", action="RELOAD", core=folder.name)
        return
    _unload(url, folder)
    named = {key if key in OWN_PROPERTIES else f"property.{key}": value for key, value in properties.items()}
    ask(url, "admin/cores", ANSWER_SECONDS, action="CREATE", name=folder.name, **named)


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
    """The configuration ``_default`` of an installed Solr."""
    return program / "server/solr/configsets/_default/conf"


if __name__ == "__main__":
    end = time.monotonic() + ANSWER_SECONDS
    while not has_started(sys.argv[2], count(Path(sys.argv[1]))) and time.monotonic() < end:
        time.sleep(0.2)
    try:
        configure(Path(sys.argv[1]), sys.argv[2], default_of(Path(sys.argv[3])), json.load(sys.stdin))
    except SolrError as refused:
        sys.exit(str(refused))
