# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare a running server as a node: record its host key, wait for its private network and mount its volume."""

from __future__ import annotations

import shlex
import tempfile
from dataclasses import replace
from pathlib import Path

from trivet.errors import RemoteError
from trivet.machines.providers.hetzner.folder import InventoryFiles
from trivet.machines.providers.reachable import unlisted_node, wait_for_ssh
from trivet.machines.remote import Nodes
from trivet.machines.remote.login import manual_login_command
from trivet.model.environment import Environment, Node
from trivet.node.specs.files import BRICK

MOUNT = BRICK.default.parents[1]
TIMEOUT_SECONDS = 900
# The private interface's name depends on the server type, and Hetzner's image configures it after SSH starts.
# nofail: SSH must work even if the volume is missing.
SETUP_SCRIPT = """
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


def prepare_server(environment: Environment, name: str, public: str, private: str, device: str) -> None:
    """Wait for a server, set it up, and record its addresses in the inventory.

    The API does not provide host keys, so the key is trusted on first use. It is saved only after the setup, because
    a resumed replacement assumes that a machine is ready if it accepts a login.

    Args:
        device: The volume's block device; empty for a web node.
    """
    files = InventoryFiles(environment.inventory)
    node = unlisted_node(environment, name, public)
    if files.has_host_key(public):
        interface = _set_up(environment, node, private, device)
    else:
        with tempfile.TemporaryDirectory() as directory:
            known_hosts = Path(directory) / "known_hosts"
            interface = _set_up(environment, _accept_new_host_key(node, known_hosts), private, device)
            files.set_host_keys(public, known_hosts.read_text(encoding="utf-8"))
    files.save_node(name, public, private, interface)


def _accept_new_host_key(node: Node, file: Path) -> Node:
    """Return the node with SSH options that accept a new host key. They come first, to override the inventory's."""
    options = (f'UserKnownHostsFile="{file}"', "StrictHostKeyChecking=accept-new", "HashKnownHosts=no")
    arguments = shlex.join(word for option in options for word in ("-o", option))
    return replace(
        node,
        variables={**node.variables, "ansible_ssh_args": f"{arguments} {node.variables.get('ansible_ssh_args', '')}"},
    )


def _set_up(environment: Environment, node: Node, private: str, device: str) -> str:
    """Run the setup script and return the name of the private interface."""
    wait_for_ssh(environment, node)
    with Nodes(environment) as nodes:
        result = nodes.run(node, ["sh", "-c", SETUP_SCRIPT, "sh", private, device, str(MOUNT)], TIMEOUT_SECONDS)
    if result.code != 0:
        raise RemoteError(f"{node.name} is running, but its setup failed: {result.reason}", manual_login_command(node))
    return result.output.strip()
