# SPDX-License-Identifier: GPL-3.0-or-later
"""Database sessions during an HAProxy reload and a switchover, on both Debian releases."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from tests.templates.conftest import ROOT, Environment
from trivet.node.health.config import NODE_FILE
from trivet.node.services.proxy.old_sessions import HTTP_BACKENDS
from trivet.node.specs.gateway import HAPROXY_FILE, HAPROXY_MASTER_SOCKET
from trivet.node.specs.registry import BACKENDS

FOLDER = "/tmp/reloading"
COMMAND = f"""set -e
mount -t proc proc /proc
for folder in /run /etc/haproxy /etc/trivet /var/lib/haproxy; do mkdir -p $folder; mount -t tmpfs tmpfs $folder; done
mkdir /run/haproxy /run/mysqld /run/data
cd {FOLDER}
cp haproxy.cfg /etc/haproxy && cp node.json /etc/trivet
for address in {{others}}; do ip address add $address/24 dev eth0; done
mariadbd --no-defaults --user=root --datadir=/run/data --port=3307 --skip-grant-tables --skip-name-resolve --skip-ssl \
  --innodb-log-file-size=4M >log 2>&1 &
until mariadb --no-defaults --skip-ssl --execute 'DO 0' 2>/dev/null; do kill -0 $!; sleep 0.1; done
python3 -m trivet.node.agent serve &
haproxy -W -f {HAPROXY_FILE.default} -p /run/haproxy.pid -S {HAPROXY_MASTER_SOCKET.default} >>log 2>&1 &
python3 {{script}} || tail -n 30 log >&2"""
RELEASES = pytest.mark.parametrize("release", ["daemons", "daemons_of_trixie"])


def assert_script_prints(root, production: Environment, script: str, lines: list[str]) -> None:
    own, *others = map(production.address, production.nodes)
    proxy = production.written("haproxy", haproxy_hard_stop_after_seconds=1)[str(HAPROXY_FILE.default)].lines
    files = {
        **{dest: file.content for dest, file in production.written("haproxy").items() if dest.endswith(".map")},
        f"{FOLDER}/haproxy.cfg": "".join(f"{line}\n" for line in proxy if " ssl crt " not in line),
        f"{FOLDER}/node.json": production.written("agent")[str(NODE_FILE)].content,
    }
    with root.locked():
        folder = root.root / FOLDER.lstrip("/")
        shutil.rmtree(folder, ignore_errors=True)
        shutil.copytree(ROOT / "src/trivet", folder / "trivet")
        for name in ("reloading.py", "holding.py"):
            shutil.copy(Path(__file__).with_name(name), folder)
        root.write(files)
        result = root.check(COMMAND.format(others=" ".join(others), script=script), own, 180)
        shutil.rmtree(folder)
    assert result.stdout.splitlines() == lines, result.stdout + result.stderr[-3000:]


@RELEASES
def test_sessions_survive_a_reload_and_end_with_their_server(
    release: str, request: pytest.FixtureRequest, production: Environment
) -> None:
    lines = [
        "outlive the reload: True",
        "in flight: True",
        "ends with a switchover: True",
        "ends with its node: True",
        "others go on: True",
    ]
    assert_script_prints(request.getfixturevalue(release), production, "reloading.py", lines)


@RELEASES
def test_held_connection_does_not_send_the_old_writer_to_peers(
    release: str, request: pytest.FixtureRequest, production: Environment
) -> None:
    lines = ["sent by a connection: True", "sent by a held connection: False", "held connection continues: True"]
    assert_script_prints(request.getfixturevalue(release), production, "holding.py", lines)


def test_agent_closes_sessions_of_the_same_backends_as_haproxy(production: Environment) -> None:
    written = production.written("haproxy", cache_enabled=True)
    sections = written[str(HAPROXY_FILE.default)].content.split("\nbackend ")[1:]
    spared = {section.split()[0] for section in sections if "on-marked-down shutdown-sessions" not in section}
    assert spared & {*BACKENDS, "purge"} == set(HTTP_BACKENDS)
