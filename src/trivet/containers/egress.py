# SPDX-License-Identifier: GPL-3.0-or-later
"""Outbound network access for ephemeral containers: NAT through the host, with no access to the host itself."""

from __future__ import annotations

from trivet.containers import forwarding
from trivet.containers.exec import exec_argv
from trivet.containers.shell import run, succeeds
from trivet.containers.state import SUBNET_PREFIX
from trivet.node.specs.host import BUILD_BRIDGE

BRIDGE = BUILD_BRIDGE.default
# Grid subnets are numbered from 1.
SUBNET = f"{SUBNET_PREFIX}.0"
PACKAGES = ("nftables",)
TABLE = "trivet_build"
CLOUD_METADATA = "169.254.0.0/16"
"""The cloud metadata range. It serves machine credentials, so project code must not reach it."""


def dns_only_chain(bridges: str) -> str:
    """Return an nftables input chain that allows only DNS queries to the host from these bridges."""
    return f"""\
  chain input {{
    type filter hook input priority -10;
    iifname "{bridges}" meta l4proto {{ tcp, udp }} th dport 53 accept
    iifname "{bridges}" ct state established,related accept
    iifname "{bridges}" reject
  }}
"""


RULES = f"""\
table inet {TABLE}
delete table inet {TABLE}
table inet {TABLE} {{
{dns_only_chain(BRIDGE)}  chain forward {{
    type filter hook forward priority -10;
    iifname "{BRIDGE}" ip daddr {{ {SUBNET_PREFIX}.0.0/16, {CLOUD_METADATA} }} reject
  }}
}}
"""
"""Containers may use the host only for DNS, and cannot reach its grids or cloud metadata."""


def ensure_network() -> None:
    if not succeeds(["incus", "network", "show", BRIDGE]):
        # The bridge's dnsmasq provides DNS; addresses are static.
        run(["incus", "network", "create", BRIDGE, f"ipv4.address={SUBNET}.1/24", "ipv4.nat=true", "ipv6.address=none"])
    run(["nft", "-f", "-"], stdin=RULES)
    forwarding.allow_bridge(BRIDGE)


def connect(name: str, address: str) -> None:
    """Attach a stopped container to the bridge, with port isolation and MAC and IP spoofing protection."""
    device = [
        *("nic", f"network={BRIDGE}", "name=eth0", f"ipv4.address={address}", "security.port_isolation=true"),
        *("security.mac_filtering=true", "security.ipv4_filtering=true"),
    ]
    run(["incus", "config", "device", "add", name, "eth0", *device], own_session=True)


def configure_interface(name: str, address: str) -> None:
    """Configure the address, route and resolver of a running container, which has no network manager."""
    script = (
        f"ip link set eth0 up && ip addr add {address}/24 dev eth0 && ip route add default via {SUBNET}.1"
        f" && echo nameserver {SUBNET}.1 >/etc/resolv.conf"
    )
    run(exec_argv(name, ["sh", "-c", script]), own_session=True)


def address(host: int) -> str:
    """Return the address in the subnet with this last octet."""
    return f"{SUBNET}.{host}"
