# SPDX-License-Identifier: GPL-3.0-or-later
"""The program that ``trivet.commerce.gluster_cluster`` runs on the node. It uses only the standard library."""

from __future__ import annotations

import json
import shutil
import socket
import subprocess
import time
import xml.etree.ElementTree as ElementTree
from typing import Any

# glusterd's errors while another node holds the cluster lock.
BUSY = ("Another transaction is in progress", "Locking failed", "Another transaction could be in progress")
PEER_IN_CLUSTER = "3"
VOLUME_STARTED = "1"


class GlusterError(Exception):
    """The cluster cannot be brought to the desired state."""


class Gluster:
    """Wrapper for the gluster command and its XML output."""

    def __init__(self, check_mode: bool, timeout_seconds: int) -> None:
        self.check_mode = check_mode
        self.timeout_seconds = timeout_seconds
        self.binary = shutil.which("gluster")
        self.actions: list[str] = []
        if self.binary is None and not check_mode:
            raise GlusterError("gluster is not installed")

    def query(self, *args: str) -> tuple[ElementTree.Element | None, str]:
        """Run a command, retrying while the cluster is busy. Return its XML, or None and the error."""
        if self.binary is None:
            return None, "gluster is not installed"
        deadline = time.monotonic() + self.timeout_seconds
        while True:
            process = subprocess.run(
                [self.binary, "--mode=script", "--xml", *args],
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
                check=False,
            )
            response, reason = parse_output(process.returncode, process.stdout, process.stderr)
            if response is not None or not any(text in reason for text in BUSY) or time.monotonic() > deadline:
                return response, reason
            time.sleep(1)

    def change(self, *args: str) -> None:
        """Record a change and, unless in check mode, apply it. Raise GlusterError on failure."""
        command = " ".join(args)
        self.actions.append(command)
        if self.check_mode:
            return
        response, reason = self.query(*args)
        if response is None:
            raise GlusterError(f"gluster {command} failed: {reason}")


def parse_output(code: int, out: str, err: str) -> tuple[ElementTree.Element | None, str]:
    try:
        response = ElementTree.fromstring(out)
    except ElementTree.ParseError:
        return None, (out + err).strip() or f"exit status {code}"
    if response.findtext("opRet") == "0":
        return response, ""
    return None, response.findtext("opErrstr") or err.strip() or f"error {response.findtext('opErrno')}"


def resolve_host(name: str) -> str:
    try:
        return socket.gethostbyname(name)
    except OSError:
        return name


def option_text(value: object) -> str:
    """Format an option value, converting back the on and off that YAML reads as booleans."""
    return {True: "on", False: "off"}[value] if isinstance(value, bool) else str(value)


class Cluster:
    """Compares the cluster with the action's arguments and changes what differs."""

    def __init__(self, arguments: dict[str, Any]) -> None:
        self.arguments = arguments
        self.check_mode: bool = arguments["check_mode"]
        self.timeout_seconds: int = arguments["timeout_seconds"]
        self.gluster = Gluster(self.check_mode, self.timeout_seconds)
        self.nodes: list[str] = arguments["nodes"]
        self.volume: str = arguments["volume"]

    def ready_peers(self) -> dict[str, bool]:
        """Map each address of every known peer to whether that peer is a connected member."""
        response, reason = self.gluster.query("peer", "status")
        if response is None:
            if self.check_mode:
                return {}
            raise GlusterError(f"glusterd is not responding: {reason}")
        peers: dict[str, bool] = {}
        for peer in response.iter("peer"):
            ready = peer.findtext("connected") == "1" and peer.findtext("state") == PEER_IN_CLUSTER
            names = {peer.findtext("hostname")} | {name.text for name in peer.iterfind("hostnames/hostname")}
            peers.update({resolve_host(name): ready for name in names if name})
        return peers

    def ensure_peers(self) -> None:
        others = [node for node in self.nodes if node != self.arguments["address"]]
        known = self.ready_peers()
        missing = [node for node in others if node not in known]
        for node in missing:
            self.gluster.change("peer", "probe", node)
        if missing and not self.check_mode:
            self.wait_for_peers(missing)

    def wait_for_peers(self, desired: list[str]) -> None:
        deadline = time.monotonic() + self.timeout_seconds
        while pending := self.unready_peers(desired):
            if time.monotonic() > deadline:
                raise GlusterError(f"peers did not become members of the cluster: {', '.join(pending)}")
            time.sleep(0.5)

    def unready_peers(self, desired: list[str]) -> list[str]:
        peers = self.ready_peers()
        return [node for node in desired if not peers.get(node)]

    def ensure_volume(self) -> None:
        bricks = [f"{node}:{self.arguments['brick']}" for node in self.nodes]
        response, reason = self.gluster.query("volume", "info", self.volume)
        volume = response.find("volInfo/volumes/volume") if response is not None else None
        if volume is None:
            if response is None and "does not exist" not in reason and not self.check_mode:
                raise GlusterError(f"cannot read the state of the volume {self.volume}: {reason}")
            self.create(bricks)
        else:
            self.ensure_bricks(volume, bricks)
        self.ensure_options(volume)
        if volume is None or volume.findtext("status") != VOLUME_STARTED:
            self.gluster.change("volume", "start", self.volume)

    def create(self, bricks: list[str]) -> None:
        replica = ["replica", str(len(bricks))] if len(bricks) > 1 else []
        force = ["force"] if self.arguments["force"] else []
        self.gluster.change("volume", "create", self.volume, *replica, *bricks, *force)

    def ensure_bricks(self, volume: ElementTree.Element, desired: list[str]) -> None:
        present = [brick.findtext("name") or "" for brick in volume.iterfind("bricks/brick")]
        if self.arguments.get("add_bricks") and present == desired[:1] != desired:
            self.wait_for_peers(self.nodes[1:])
            force = ["force"] if self.arguments["force"] else []
            self.gluster.change("volume", "add-brick", self.volume, "replica", str(len(desired)), *desired[1:], *force)
        elif sorted(present) != sorted(desired):
            raise GlusterError(
                f"the volume {self.volume} has the bricks {', '.join(present)}, "
                f"but the inventory specifies {', '.join(desired)}; "
                "a converge does not move bricks: use `gluster volume replace-brick`"
            )

    def ensure_options(self, volume: ElementTree.Element | None) -> None:
        present: dict[str | None, str | None] = {}
        if volume is not None:
            present = {entry.findtext("name"): entry.findtext("value") for entry in volume.iterfind("options/option")}
        desired = {name: option_text(value) for name, value in self.arguments["options"].items()}
        changes = [word for name, value in desired.items() if present.get(name) != value for word in (name, value)]
        if changes:
            self.gluster.change("volume", "set", self.volume, *changes)


def main(arguments: dict[str, Any]) -> None:
    """Converge the cluster and print the action's result as one line of JSON.

    Args:
        arguments: The options of ``trivet.commerce.gluster_cluster`` with defaults applied, plus ``check_mode``.
    """
    actions: list[str] = []
    try:
        cluster = Cluster(arguments)
        actions = cluster.gluster.actions
        cluster.ensure_peers()
        cluster.ensure_volume()
        result: dict[str, Any] = {"changed": bool(actions), "actions": actions}
    except GlusterError as error:
        result = {"failed": True, "msg": str(error), "actions": actions}
    print(json.dumps(result))
