# SPDX-License-Identifier: GPL-3.0-or-later
"""The way out of throw-away containers: through this machine, and to nothing on it."""

from __future__ import annotations

from trivet.containers import forwarding
from trivet.containers.shell import attempt, run
from trivet.containers.state import SUBNET_PREFIX

BRIDGE = "trivet-build"
# Grids count their subnets from 1.
SUBNET = f"{SUBNET_PREFIX}.0"
PACKAGES = ("nftables",)
TABLE = "trivet_build"
CLOUD_METADATA = "169.254.0.0/16"
"""Where a cloud gives its machines their credentials: nothing for a developer's code."""


def names_only(bridges: str) -> str:
    """The chain of nftables by which containers on these bridges ask this machine for names, and for nothing else."""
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
{names_only(BRIDGE)}  chain forward {{
    type filter hook forward priority -10;
    iifname "{BRIDGE}" ip daddr {{ {SUBNET_PREFIX}.0.0/16, {CLOUD_METADATA} }} reject
  }}
}}
"""
"""A container asks this machine for names alone, and reaches no grid of it and no metadata of a cloud."""


def ensure_network() -> None:
    """Have the bridge, and the rules for what comes from it."""
    if attempt(["incus", "network", "show", BRIDGE]).returncode != 0:
        # Its dnsmasq answers for names; addresses are fixed.
        run(["incus", "network", "create", BRIDGE, f"ipv4.address={SUBNET}.1/24", "ipv4.nat=true", "ipv6.address=none"])
    run(["nft", "-f", "-"], stdin=RULES)
    forwarding.let_pass(BRIDGE)


def connect(name: str, address: str) -> None:
    """Give a stopped container its device on the bridge.

    It reaches no other container there and cannot speak for another.
    """
    device = [
        *("nic", f"network={BRIDGE}", "name=eth0", f"ipv4.address={address}", "security.port_isolation=true"),
        *("security.mac_filtering=true", "security.ipv4_filtering=true"),
    ]
    run(["incus", "config", "device", "add", name, "eth0", *device], own_session=True)


def bring_up(name: str, address: str) -> None:
    """Set the address of a container that runs: it has no program that would."""
    script = (
        f"ip link set eth0 up && ip addr add {address}/24 dev eth0 && ip route add default via {SUBNET}.1"
        f" && echo nameserver {SUBNET}.1 >/etc/resolv.conf"
    )
    run(["incus", "exec", name, "--", "sh", "-c", script], own_session=True)


def address(host: int) -> str:
    """The address with that last octet."""
    return f"{SUBNET}.{host}"
