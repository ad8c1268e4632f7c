# SPDX-License-Identifier: GPL-3.0-or-later
"""Fixtures with a fake Hetzner API, a fake clock, and an ``ssh`` script that connects to nothing."""

from __future__ import annotations

import os
import warnings
from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path
from typing import Any

import hcloud._client
import pytest

from tests.hetzner.api import Api, served
from tests.hetzner.ground import Ground
from tests.unit.hetzner.shop import Clock, Shop
from trivet.machines.providers.hetzner import cloud, folder
from trivet.machines.remote.login import OUTPUT_MARKER

# Like OpenSSH, it uses the first value of each option to decide whether to accept a new host key.
SSH = f"""\
#!/bin/sh
file= strict= host=
for word; do
  case $word in
    -O) exit 0 ;;
    UserKnownHostsFile=*) : "${{file:=$(eval echo "${{word#*=}}")}}" ;;
    StrictHostKeyChecking=*) : "${{strict:=${{word#*=}}}}" ;;
    root@*) host=${{word#root@}} ;;
  esac
done
if ! grep -qs "^$host " "$file"; then
  [ "$strict" = accept-new ] || {{ echo 'Host key verification failed.' >&2; exit 255; }}
  echo "$host ssh-ed25519 key$$" >>"$file"
fi
case $word in *fstab*) [ -z "${{NOT_READY:-}}" ] || {{ echo "$NOT_READY" >&2; exit 1; }} ;; esac
echo '{OUTPUT_MARKER}'
echo enp7s0
"""


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(cloud, "time", clock)
    monkeypatch.setattr(hcloud._client, "time", clock)
    return clock


@pytest.fixture
def api(clock: Clock, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Api]:
    """An empty project. Deprecation warnings from hcloud are errors."""
    ssh = tmp_path / "bin" / "ssh"
    ssh.parent.mkdir()
    ssh.write_text(SSH)
    ssh.chmod(0o755)
    monkeypatch.setenv("PATH", f"{ssh.parent}:{os.environ['PATH']}")
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    for name in ("CONFIG", "CACHE", "STATE"):
        monkeypatch.setenv(f"XDG_{name}_HOME", str(tmp_path / name.lower()))
    monkeypatch.delenv("TRIVET_VAULT_PASSWORD_FILE", raising=False)
    monkeypatch.chdir(tmp_path)
    with served(Api(Ground(), clock.monotonic)) as api, warnings.catch_warnings():
        warnings.filterwarnings("error", category=DeprecationWarning, module="(trivet|hcloud)")
        monkeypatch.setenv("HCLOUD_ENDPOINT", api.endpoint)
        yield api


@pytest.fixture
def shop(api: Api, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
    """An unprovisioned inventory. Its token is not encrypted, to save a second per test."""
    monkeypatch.setattr(folder, "read_vault", lambda file: {"token": file.read_text()})
    return Shop(tmp_path / "shop")


@pytest.fixture(scope="session")
def first_rented() -> dict[str, Any]:
    """The state provisioned by the first test, which later tests copy."""
    return {}


@pytest.fixture
def rented(shop: Shop, api: Api, first_rented: dict[str, Any]) -> Shop:
    """A provisioned inventory, with the API's call log cleared."""
    if not first_rented:
        shop.rental().provision()
        files = {file.relative_to(shop.folder): file.read_text() for file in shop.folder.rglob("*") if file.is_file()}
        first_rented |= {"files": files, "things": deepcopy(api.project.things), "last_id": api.project.last_id}
        first_rented["endpoint"] = api.endpoint
    api.project.things, api.project.last_id = deepcopy(first_rented["things"]), first_rented["last_id"]
    shop.write(
        {name: text.replace(first_rented["endpoint"], api.endpoint) for name, text in first_rented["files"].items()}
    )
    api.calls.clear()
    return shop
