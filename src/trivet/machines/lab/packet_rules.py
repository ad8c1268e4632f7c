# SPDX-License-Identifier: GPL-3.0-or-later
"""Names and cleanup of the network objects that chaos tests create on the lab host."""

from __future__ import annotations

from trivet.containers.shell import run, run_unchecked

PACKAGES = ("nftables",)


def chaos_table(lab: str) -> str:
    """Return the name of the nftables tables that drop or delay packets between a lab's nodes."""
    return f"trivet_chaos_{lab.replace('-', '_')}"


def chaos_device(bridge: str) -> str:
    """Return the name of the device that delays packets. The kernel allows at most 15 characters."""
    return f"late-{bridge}"


def remove_chaos(lab: str, bridge: str) -> None:
    """Remove the network objects left behind by a chaos test that was killed."""
    run_unchecked(["ip", "link", "delete", chaos_device(bridge)])
    for family in ("bridge", "netdev"):
        if run_unchecked(["nft", "list", "table", family, chaos_table(lab)]).returncode == 0:
            run(["nft", "delete", "table", family, chaos_table(lab)])
