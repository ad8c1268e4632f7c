# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes a server that runs what a node must be: known by its host key, in its network, with its volume mounted."""

from __future__ import annotations

import shlex
import tempfile
from dataclasses import replace
from pathlib import Path

from trivet.errors import RemoteError
from trivet.machines.providers.hetzner.folder import Folder
from trivet.machines.providers.reachable import given_node, wait_for_ssh
from trivet.machines.remote import Nodes
from trivet.machines.remote.login import login_by_hand
from trivet.model.environment import Environment, Node
from trivet.node.specs.files import BRICK

MOUNT = BRICK.default.parents[1]
TIMEOUT_SECONDS = 900
# The name of the private interface depends on the server type, and Hetzner's image sets it up after SSH.
# nofail: a machine without its volume must still take a login.
SCRIPT = """
set -eu
address=$1 device=$2 mount=$3
await() {
  what=$1 left=120
  shift
  until "$@"; do
    left=$((left - 1))
    [ "$left" -gt 0 ] || { echo "$what after 120 s" >&2; exit 1; }
    sleep 1
  done
}
interface() { ip -oneline -4 address show to "$address/32" | awk '{ print $2; found = 1; exit } END { exit !found }'; }
if command -v cloud-init >/dev/null; then cloud-init status --wait >/dev/null || true; fi
if [ -n "$device" ]; then
  await "it has no $device" test -b "$device"
  mkdir -p "$mount"
  if ! grep -qs "^$device " /etc/fstab; then
    echo "$device $mount ext4 discard,nofail,x-systemd.before=glusterd.service 0 2" >>/etc/fstab
    systemctl daemon-reload
  fi
  mountpoint -q "$mount" || mount "$mount" || mountpoint -q "$mount"
fi
await "no interface has $address" interface
"""


def make_ready(environment: Environment, name: str, public: str, private: str, device: str) -> None:
    """Wait for a server, set it up, and write down how it is reached.

    The API tells no host key, so that of the first contact is believed. It is written down last: a machine that takes
    a login is kept by a resumed replacement, and must be ready then.

    Args:
        device: of its volume; empty for a web node.

    Raises:
        TrivetError: it takes no login, or lacks its private address or its volume.
    """
    folder = Folder(environment.inventory)
    node = given_node(environment, name, public)
    if folder.knows_host(public):
        interface = _set_up(environment, node, private, device)
    else:
        with tempfile.TemporaryDirectory() as place:
            seen = Path(place) / "known_hosts"
            interface = _set_up(environment, _trusting(node, seen), private, device)
            folder.note_host(public, seen.read_text(encoding="utf-8"))
    folder.note_node(name, public, private, interface)


def _trusting(node: Node, file: Path) -> Node:
    """The node with options that come before the inventory's: of one that is given twice, ssh takes the first."""
    options = (f'UserKnownHostsFile="{file}"', "StrictHostKeyChecking=accept-new", "HashKnownHosts=no")
    first = shlex.join(word for option in options for word in ("-o", option))
    return replace(
        node, variables={**node.variables, "ansible_ssh_args": f"{first} {node.variables.get('ansible_ssh_args', '')}"}
    )


def _set_up(environment: Environment, node: Node, private: str, device: str) -> str:
    """The interface of the private address."""
    wait_for_ssh(environment, node)
    with Nodes(environment) as nodes:
        answer = nodes.run(node, ["sh", "-c", SCRIPT, "sh", private, device, str(MOUNT)], TIMEOUT_SECONDS)
    if answer.code != 0:
        raise RemoteError(f"{node.name} runs, but is not ready: {answer.reason}", login_by_hand(node))
    return answer.output.strip()
