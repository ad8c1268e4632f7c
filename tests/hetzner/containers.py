# SPDX-License-Identifier: GPL-3.0-or-later
"""A real backend for the fake: servers are containers, volumes are loop devices, and the balancer is HAProxy.

As at Hetzner, a server has a firewalled public interface, and a private one with a /32 address and an MTU of 1450.
Each network is registered as a lab without nodes, so that no other lab takes its addresses.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from pathlib import Path

from tests.hetzner.ground import Ground
from tests.hetzner.offer import Data
from trivet.containers import GridNode, image, instances, machine
from trivet.containers.shell import run, run_unchecked
from trivet.containers.state import free_index, taken_indices
from trivet.machines.lab import Lab, LabState, grid_of, package_cache
from trivet.machines.lab.balancer import balancer_configuration, balancer_of, ensure_balancer
from trivet.machines.lab.lab import LAB_PACKAGES
from trivet.machines.lab.search_packages import ensure_search_package
from trivet.model import Checks, Size
from trivet.node.specs import debian, gateway

INTERFACE = "enp7s0"
PRIVATE = """
auto {interface}
iface {interface} inet static
  address {address}/32
  mtu 1450
  up ip route add {network} dev {interface}
"""
# In a container, systemd does not mount the devices in /etc/fstab.
MOUNTS = """\
[Unit]
DefaultDependencies=no
Before=local-fs.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=mount --all
"""
# The image has no host keys; generate them as cloud-init does.
HOST_KEYS = "[Service]\nExecStartPre=\nExecStartPre=ssh-keygen -A\n"
STATISTICS = f"""
import socket
admin = socket.socket(socket.AF_UNIX)
admin.connect("{gateway.HAPROXY_SOCKET.default}")
admin.sendall(b"show stat\\n")
print(admin.makefile().read())
"""


class Containers(Ground):
    """A backend in a local lab. An existing lab is reused."""

    action_seconds = 0.5

    def __init__(self, name: str) -> None:
        machine.prepare(print, (*LAB_PACKAGES, "e2fsprogs"))
        ensure_search_package(print, debian.DEFAULT.opensearch)
        self.lab, self.private = _network(name), _network(f"{name}-net")
        self.public = self.lab.address(0).removesuffix(".0")
        self._table = f"trivet_{name.replace('-', '_')}"
        self._balancing = threading.Lock()
        self._healthy: set[tuple[int, str]] = set()
        self._next_check = 0.0
        package_cache.start(self.lab.host_address)
        if not self.lab.ssh_key.exists():
            self.lab.ssh_key.parent.mkdir()
            run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(self.lab.ssh_key)])

    def left(self) -> list[str]:
        """Return the remaining containers and volumes."""
        containers = [name for name, instance in instances.list_instances().items() if instance.grid == self.lab.name]
        return containers + [file.name for file in self.lab.directory.glob("*.volume")]

    def take_down(self) -> None:
        for name, instance in instances.list_instances().items():
            if instance.grid == self.lab.name:
                instances.delete(name)
        for file in self.lab.directory.glob("*.volume"):
            _remove_disk(file)
        run_unchecked(["nft", "delete", "table", "ip", self._table])
        Lab(self.lab.name).down()
        Lab(self.private.name).down()

    def instance(self, thing: Data) -> str:
        """Return the container name of a server or of the balancer."""
        return balancer_of(self.lab).name if "targets" in thing else f"{self.lab.name}-{thing['id']}"

    def begin(self, work: Callable[[], None]) -> None:
        threading.Thread(target=work, daemon=True).start()

    def make_server(self, server: Data, keys: list[str], firewalls: list[Data]) -> None:
        name, address = self.instance(server), server["public_net"]["ipv4"]["ip"]
        release = next(name for name, one in debian.RELEASES.items() if one.version == server["image"]["os_version"])
        files = {
            **package_cache.client_files(self.lab.host_address),
            "/etc/hostname": f"{server['name']}\n",
            "/etc/hosts": f"127.0.0.1 localhost\n127.0.1.1 {server['name']}\n",
            "/etc/systemd/system/mounts.service": MOUNTS,
            "/etc/systemd/system/ssh.service.d/keys.conf": HOST_KEYS,
            "/etc/systemd/system/local-fs.target.d/mounts.conf": "[Unit]\nWants=mounts.service\n",
        }
        alias = image.ensure_image(print, image.node_image(release))
        instances.create(self.lab, GridNode(name, 0, address), alias, _size(server["server_type"]), files)
        _push(name, "/root/.ssh/authorized_keys", "".join(f"{key}\n" for key in keys))
        ports = [rule["port"] for firewall in firewalls for rule in firewall["rules"] if rule["protocol"] == "tcp"]
        if firewalls:
            # On the public network, this host stands in for the Internet.
            rule = f"ip daddr {address} ct state new tcp dport != {{ {', '.join(ports)} }} reject"
            chain = f"chain output {{ type filter hook output priority 0; {rule}; }}"
            run(["nft", "-f", "-"], stdin=f"table ip {self._table} {{\n{chain}\n}}\n")

    def remove_server(self, server: Data) -> None:
        instances.delete(self.instance(server))

    def start(self, server: Data) -> None:
        # A cloud reports a server as running once it is powered on, even if SSH is not up yet.
        name = self.instance(server)
        if instances.list_instances()[name].state != "Running":
            run(["incus", "start", name], timeout=300)

    def stop(self, server: Data) -> None:
        instances.stop(self.instance(server))

    def resize(self, server: Data, kind: Data) -> None:
        instances.resize(self.instance(server), _size(kind))

    def join(self, member: Data, address: str) -> None:
        name = self.instance(member)
        card = ("nic", "nictype=bridged", f"parent={self.private.bridge}", f"name={INTERFACE}")
        run(["incus", "config", "device", "add", name, INTERFACE, *card])
        before = run(["incus", "file", "pull", f"{name}/etc/network/interfaces", "-"])
        more = PRIVATE.format(interface=INTERFACE, address=address, network=self.private.subnet)
        _push(name, "/etc/network/interfaces", f"{before}\n{more}")
        if instances.list_instances()[name].state == "Running":
            run(["incus", "exec", name, "--", "ifup", INTERFACE])

    def make_volume(self, volume: Data) -> None:
        run(["truncate", f"--size={volume['size']}G", str(self._disk(volume))])
        run([f"mkfs.{volume['format']}", "-q", str(self._disk(volume))])

    def attach(self, volume: Data, server: Data) -> None:
        device = run(["losetup", "--find", "--show", "--nooverlap", str(self._disk(volume))]).strip()
        disk = ("unix-block", f"source={device}", f"path={volume['linux_device']}")
        run(["incus", "config", "device", "add", self.instance(server), f"volume{volume['id']}", *disk])

    def remove_volume(self, volume: Data) -> None:
        _remove_disk(self._disk(volume))

    def _disk(self, volume: Data) -> Path:
        return self.lab.directory / f"{volume['id']}.volume"

    def set_balancer(self, balancer: Data, targets: list[str]) -> None:
        services = balancer["services"]
        assert all(service["protocol"] == "tcp" and service["proxyprotocol"] for service in services)
        check = services[0]["health_check"]
        configuration = balancer_configuration(
            targets,
            Checks(check["interval"], check["retries"], check["timeout"]),
            ports={service["listen_port"]: service["destination_port"] for service in services},
            health_port=check["port"],
            health_page=check["http"]["path"],
        )
        with self._balancing:
            # Hetzner routes its networks. On a bridge, a new server's address would resolve to the old MAC for 8 s.
            run_unchecked(
                ["incus", "exec", balancer_of(self.lab).name, "--", "ip", "neighbour", "flush", "dev", INTERFACE]
            )
            ensure_balancer(self.lab, configuration)

    def remove_balancer(self, balancer: Data) -> None:
        instances.delete(self.instance(balancer))

    def is_healthy(self, port: int, address: str) -> bool:
        """Return the cached health, so that no API request waits for a container."""
        if time.monotonic() > self._next_check:
            self._next_check = time.monotonic() + 15
            self.begin(self.healthy_targets)
        return (port, address) in self._healthy

    def healthy_targets(self) -> set[tuple[int, str]]:
        """Return the pairs of balancer port and target address that are up."""
        output = run_unchecked(["incus", "exec", balancer_of(self.lab).name, "--", "python3", "-c", STATISTICS]).stdout
        rows = [line.split(",") for line in output.splitlines() if line.startswith("port_")]
        rows = [row for row in rows if row[1] != "BACKEND"]
        self._healthy = {(int(row[0].removeprefix("port_")), row[1]) for row in rows if row[17] == "UP"}
        return self._healthy


def _network(name: str) -> LabState:
    taken = taken_indices()
    index = taken.get(name) or free_index(set(taken.values()))
    state = LabState(name=name, index=index, size="6", nodes=[], gateways=[], like="hetzner", scale=1.0)
    state.save()
    grid_of(state).ensure_network()
    return state


def _size(kind: Data) -> Size:
    return Size(kind["name"], kind["cores"], int(kind["memory"] * 1024))


def _push(instance: str, path: str, text: str) -> None:
    run(
        ["incus", "file", "push", "-q", "--uid", "0", "--gid", "0", "--mode", "0600", "-", f"{instance}{path}"],
        stdin=text,
    )


def _remove_disk(file: Path) -> None:
    for device in run(["losetup", "--noheadings", "--output", "NAME", "--associated", str(file)]).split():
        run(["losetup", "--detach", device])
    file.unlink()
