# SPDX-License-Identifier: GPL-3.0-or-later
"""Run Solr in its own branch container, from the archive that the ``grid`` role supplies."""

from __future__ import annotations

import json
import shlex
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from trivet.branches.containers import Containers
from trivet.errors import ChangeHalted, InputError
from trivet.node.services.solr import cores
from trivet.node.specs import solr

PROGRAM, HOME, CONFIGURE = "/opt/solr", "/var/lib/solr", "/opt/cores.py"
AS_SOLR = ("setpriv", "--reuid", str(solr.UID), "--regid", str(solr.UID), "--clear-groups")
URL = f"http://127.0.0.1:{solr.PORT.default}"
_OVERRIDES = {
    "SOLR_HOME": HOME,
    "SOLR_LOGS_DIR": "/var/log/solr",
    "SOLR_JETTY_HOST": "0.0.0.0",
    "SOLR_PORT": str(solr.PORT.default),
    "SOLR_HEAP": "256m",
    "GC_TUNE": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
}
_ASSIGNMENTS = [f"{name}={value}" for name, value in (solr.ENVIRONMENT | _OVERRIDES).items()]
SCRIPT = f"""#!/bin/sh
install -d -o {solr.UID} -g {solr.UID} {HOME} {_OVERRIDES["SOLR_LOGS_DIR"]}
exec {shlex.join([*AS_SOLR, "env", *_ASSIGNMENTS, f"{PROGRAM}/bin/solr", "start", "-f"])}
"""


def archive() -> Path:
    """Return the newest Solr archive on this machine, or raise ``InputError`` if there is none."""
    archives = sorted(solr.ARCHIVES.default.glob("solr-*.tgz"), key=lambda path: path.stat().st_mtime)
    if not archives:
        raise InputError(
            f"services.yaml defines a Solr service, but there is no solr-VERSION.tgz in {solr.ARCHIVES.default}",
            "set solr_enabled: true in the inventory of the grid machine, and run trivet converge ENV",
        )
    return archives[-1]


def install_commands() -> tuple[str, ...]:
    file = archive()
    return (
        # Changes the recipe's hash when the archive is replaced under the same name.
        f": {file.stat().st_size} {file.stat().st_mtime_ns}",
        f"chroot $1 useradd --system --uid {solr.UID} {solr.USER}",
        f"mkdir $1{PROGRAM}",
        f"tar -xf {file} -C $1{PROGRAM} --strip-components=1 --no-same-owner",
    )


def configure(containers: Containers, name: str, wanted: Mapping[str, Any]) -> None:
    """Configure the cores of a Solr container with the script that nodes use."""
    containers.write(name, CONFIGURE, Path(cores.__file__).read_text(encoding="utf-8"))
    errors: list[str] = []
    command = [*AS_SOLR, "python3", "-I", CONFIGURE, HOME, URL, PROGRAM]
    if containers.stream_command(name, command, errors.append, stdin=json.dumps(wanted))[0] != 0:
        raise ChangeHalted("\n".join(errors))
