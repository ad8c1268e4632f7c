# SPDX-License-Identifier: GPL-3.0-or-later
"""The unprivileged, resource-limited containers of a branch environment, in their own Incus project and network."""

from __future__ import annotations

import json
import math
import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from typing import IO, Any, NamedTuple

from trivet.branches.state import BranchEnvironment, bridge
from trivet.containers import id_maps
from trivet.containers.exec import exec_argv
from trivet.containers.shell import run, run_unchecked
from trivet.text import read_lines

APPLICATION = "app"
TEMPLATE_PROJECT = "default"
PREVIOUS_SUFFIX = "--previous"
"""Name suffix of a container while its data is being replaced."""
COPY_SNAPSHOT = "branch"
"""Name of the temporary snapshot from which an environment is copied."""
REPLICA_PREFIX = "replica-"
"""Name prefix of replication snapshots, followed by the time in epoch seconds."""
MAX_PROCESSES = 1024
IMAGE_MIB = 1536
"""Disk allowance for a container's image and logs."""
FREEZE_SECONDS = 10.0
POLL_SECONDS = 0.1
RETRY_SCRIPT = f'until "$@" >/dev/null 2>&1; do sleep {POLL_SECONDS}; done'


def base_config(memory_mib: int) -> dict[str, str]:
    return {
        **id_maps.ISOLATED_CONFIG,
        "security.nesting": "false",
        # Trivet decides which containers run, even after a reboot.
        "boot.autostart": "false",
        "limits.memory": f"{memory_mib}MiB",
        "limits.memory.swap": "false",
        # A share of one core, which applies only under contention.
        "limits.cpu.allowance": "100%",
        "limits.processes": str(MAX_PROCESSES),
    }


def select_member(member: str) -> tuple[str, ...]:
    """Return the command prefix that directs an Incus client to a grid machine."""
    return ("env", f"INCUS_REMOTE={member}") if member else ()


def incus_command(member: str) -> tuple[str, ...]:
    """Return the command prefix that runs Incus against a grid machine."""
    return (*select_member(member), "incus")


def config_options(config: Mapping[str, str]) -> list[str]:
    return [part for key, value in config.items() for part in ("--config", f"{key}={value}")]


class Location(NamedTuple):
    """A grid machine, and an Incus project on it."""

    member: str
    project: str


def copy_container(source: Location, original: str, target: Location, name: str, *options: str) -> None:
    """Copy a container or a snapshot. Between machines, data is relayed by the first one, which reaches both."""
    names = [f"{source.member or 'local'}:{original}", f"{target.member or 'local'}:{name}"]
    projects = ["--project", source.project, "--target-project", target.project]
    relay = [] if source.member == target.member else ["--mode", "relay"]
    id_maps.create_isolated(["incus", "copy", *names, *projects, *options, *relay], target.member)


class Containers:
    def __init__(self, environment: BranchEnvironment) -> None:
        self._environment = environment
        self._project = environment.incus_project
        self._location = Location(environment.member, self._project)
        self._client = incus_command(environment.member)

    # ---------------------------------------------------------------- creation and removal

    def ensure_project(self, *, outbound: bool, routed: bool = True) -> None:
        """Create the Incus project and its network if they are missing.

        Args:
            routed: False for a standby replica, whose subnet would conflict with that of the live environment.
        """
        if not self._project_exists():
            # The project isolates only containers. Images, profiles and networks are shared with the host.
            shared = ("images", "profiles", "storage.volumes", "storage.buckets", "networks", "networks.zones")
            features = [f"--config=features.{name}=false" for name in shared]
            run([*self._client, "project", "create", self._project, *features])
        network, address = self._environment.bridge, f"{self._environment.gateway}/24" if routed else "none"
        settings = [
            f"ipv4.address={address}",
            *([f"ipv4.nat={str(outbound).lower()}", "ipv4.dhcp=false"] if routed else []),
        ]
        current = run_unchecked([*self._client, "network", "get", network, "ipv4.address"])
        if current.returncode != 0:
            run([*self._client, "network", "create", network, *settings, "ipv6.address=none"])
        elif current.stdout.strip() != address:
            run([*self._client, "network", "set", network, *settings])

    def _project_exists(self) -> bool:
        return run_unchecked([*self._client, "project", "show", self._project]).returncode == 0

    def states(self) -> dict[str, str]:
        """Return the Incus status of each container, such as ``Running``, by name."""
        if not self._project_exists():
            return {}
        return {str(row["name"]): str(row["status"]) for row in self._list()}

    def _list(self, *, previous: bool = False) -> list[dict[str, Any]]:
        """Return each container's configuration and status. More columns would make Incus query every container."""
        rows: list[dict[str, Any]] = json.loads(self._run("list", "--format", "json", "--columns", "ns"))
        return [row for row in rows if row["name"].endswith(PREVIOUS_SUFFIX) == previous]

    def copy_template(self, template: str, name: str, number: int, memory_mib: int, init: str) -> None:
        """Create a stopped container from a template, with the IP address that ``number`` selects."""
        options = config_options({**base_config(memory_mib), "raw.lxc": self._lxc(number, init)})
        copy_container(Location(self._environment.member, TEMPLATE_PROJECT), template, self._location, name, *options)
        self._connect(name, self._environment.address(number))

    def copy_from_parent(self, parent: BranchEnvironment, name: str, number: int, init: str) -> None:
        """Create a stopped container from the parent's snapshot, with its own address and ID map.

        The copy is instant on the parent's machine. Copying to another machine transfers all data.
        """
        options = [
            *("--config", f"raw.lxc={self._lxc(number, init)}"),
            *("--device", f"eth0,network={self._environment.bridge}"),
            *("--device", f"eth0,ipv4.address={self._environment.address(number)}"),
        ]
        source = Location(parent.member, parent.incus_project)
        copy_container(source, f"{name}/{COPY_SNAPSHOT}", self._location, name, *options)

    def _lxc(self, number: int, init: str) -> str:
        lines = [
            f"lxc.net.0.ipv4.address = {self._environment.address(number)}/24",
            f"lxc.net.0.ipv4.gateway = {self._environment.gateway}",
            *([f"lxc.init.cmd = /usr/bin/tini -- {init}", "lxc.signal.halt = SIGTERM"] if init else []),
        ]
        return "\n".join(lines)

    def _connect(self, name: str, address: str) -> None:
        device = ["nic", f"network={self._environment.bridge}", "name=eth0", f"ipv4.address={address}"]
        filtering = ["security.mac_filtering=true", "security.ipv4_filtering=true", "security.ipv6_filtering=false"]
        self._run("config", "device", "add", name, "eth0", *device, *filtering)

    def limit_disks(self, sizes_mib: Mapping[str, int]) -> None:
        """Set each container's disk quota to the given MiB plus the allowance for its image."""
        sizes = {str(row["name"]): row["devices"].get("root", {}).get("size") for row in self._list()}
        for name, mebibytes in sizes_mib.items():
            if sizes.get(name) != (size := f"{IMAGE_MIB + mebibytes}MiB"):
                self._run("config", "device", "set", name, "root", f"size={size}")

    def remove(self) -> None:
        """Remove the containers, the network and the project, if they exist."""
        if self._project_exists():
            self.remove_containers()
            self.remove_previous()
            run([*self._client, "project", "delete", self._project])
        if run_unchecked([*self._client, "network", "show", self._environment.bridge]).returncode == 0:
            run([*self._client, "network", "delete", self._environment.bridge])

    # ---------------------------------------------------------------- starting and stopping

    def start(self) -> list[str]:
        """Start the containers that are not running, and return their names."""
        stopped = [name for name, state in self.states().items() if state != "Running"]
        self.run_parallel(stopped, self.start_one)
        return stopped

    def start_one(self, name: str) -> None:
        self._run("start", name)

    def stop(self) -> None:
        """Stop the running containers gracefully."""
        running = [name for name, state in self.states().items() if state != "Stopped"]
        self.run_parallel(running, lambda name: self._run("stop", "--timeout", "60", name, timeout=90))

    @staticmethod
    def run_parallel(names: Iterable[str], action: Callable[[str], object]) -> None:
        with ThreadPoolExecutor(max_workers=8) as pool:
            list(pool.map(action, names))

    # ---------------------------------------------------------------- data

    def snapshot(self, name: str = COPY_SNAPSHOT) -> float:
        """Take a consistent snapshot of all containers, and return how many seconds the application was frozen.

        Only the application writes to the services, so freezing it stops all writes. An existing snapshot with the same
        name is replaced.

        Raises:
            GridError: The application could not be frozen. It keeps running.
        """
        states = self.states()
        self.drop_snapshot(name)
        started = time.monotonic()
        with self._frozen(states.get(APPLICATION) == "Running"):
            self.run_parallel(states, lambda container: self._run("snapshot", "create", container, name))
        return time.monotonic() - started

    @contextmanager
    def _frozen(self, is_running: bool) -> Iterator[None]:
        try:
            if is_running:
                # A process that is blocked in vfork(2) cannot be frozen until its child calls exec or exits.
                self._run("pause", APPLICATION, timeout=FREEZE_SECONDS)
            yield
        finally:
            if is_running:
                run_unchecked(self._incus("resume", APPLICATION))

    def drop_snapshot(self, name: str = COPY_SNAPSHOT) -> None:
        """Delete a snapshot if it exists."""
        self.run_parallel(
            self.states(), lambda container: run_unchecked(self._incus("snapshot", "delete", container, name))
        )

    def snapshots(self) -> dict[str, str]:
        """Return the Incus creation time of each user-created snapshot, by name."""
        return {
            name: created
            for name, created in self._complete_snapshots().items()
            if name != COPY_SNAPSHOT and not name.startswith(REPLICA_PREFIX)
        }

    def replicas(self) -> list[str]:
        """Return the names of the replication snapshots, oldest first."""
        return [name for name in self._complete_snapshots() if name.startswith(REPLICA_PREFIX)]

    def _complete_snapshots(self) -> dict[str, str]:
        """Return the creation times of the snapshots that exist on every container, sorted by name."""
        if not self._project_exists():
            return {}
        rows = json.loads(self._run("list", "--format", "json"))
        rows = [row for row in rows if not row["name"].endswith(PREVIOUS_SUFFIX)]
        per_container = [{item["name"]: item["created_at"] for item in row.get("snapshots") or []} for row in rows]
        common = set.intersection(*map(set, per_container)) if per_container else set()
        return {name: per_container[0][name] for name in sorted(common)}

    def pull_from(self, member: str) -> None:
        """Copy this environment's containers and their snapshots from another machine, incrementally."""
        names = Containers(replace(self._environment, member=member)).states()
        for name in self.states().keys() - names.keys():
            self._run("delete", "--force", name)
        for name in names:
            copy_container(Location(member, self._project), name, self._location, name, "--refresh")

    def restore(self, name: str) -> None:
        """Restore all containers from a snapshot, and leave them stopped."""
        self.run_parallel(self.states(), lambda container: run_unchecked(self._incus("stop", "--force", container)))
        self.run_parallel(self.states(), lambda container: self._run("snapshot", "restore", container, name))

    def remove_containers(self) -> None:
        """Remove the containers and their data, but keep the project and the network."""
        self.run_parallel(self.states(), self._delete)

    def set_aside(self) -> dict[str, str]:
        """Stop and rename the containers, so that new ones can take their place. Return their addresses."""
        self.remove_previous()
        self.stop()
        addresses = {
            name: self._run("config", "device", "get", name, "eth0", "ipv4.address").strip() for name in self.states()
        }
        for name in addresses:
            self._run("config", "device", "remove", name, "eth0")
            self._run("rename", name, name + PREVIOUS_SUFFIX)
        return addresses

    def restore_previous(self, addresses: Mapping[str, str]) -> None:
        """Replace the containers with those that :meth:`set_aside` renamed, and leave them stopped."""
        self.remove_containers()
        for name, address in addresses.items():
            self._run("rename", name + PREVIOUS_SUFFIX, name)
            self._connect(name, address)

    def remove_previous(self) -> None:
        self.run_parallel([row["name"] for row in self._list(previous=True)], self._delete)

    def _delete(self, name: str) -> None:
        self._run("delete", "--force", name, timeout=180)

    # ---------------------------------------------------------------- files and commands

    def write(self, name: str, path: str, text: str, *, mode: str = "0644") -> None:
        """Write a file in a running or stopped container. The text goes through standard input, not the arguments."""
        run(self._incus("file", "push", "-q", "-p", "--mode", mode, "-", f"{name}{path}"), stdin=text)

    def mount_directory(self, name: str, device: str, source: str, path: str) -> None:
        """Mount a host directory read-only in a container, unless the device already exists."""
        if device not in self.devices(name):
            options = ["disk", f"source={source}", f"path={path}", "readonly=true"]
            self._run("config", "device", "add", name, device, *options)

    def unmount_directory(self, name: str, device: str) -> None:
        """Remove a mount from a container, if it exists."""
        run_unchecked(self._incus("config", "device", "remove", name, device))

    def devices(self, name: str) -> list[str]:
        return self._run("config", "device", "list", name).split()

    def run_command(
        self, name: str, command: Sequence[str], *, stdin: str | IO[bytes] = "", seconds: float = 120.0
    ) -> str:
        """Run a command as root in a container, and return its output.

        Raises:
            GridError: The command failed. The message includes the end of its output.
        """
        return run(self._exec(name, command), stdin=stdin, timeout=seconds)

    def try_command(self, name: str, command: Sequence[str], *, seconds: float = 30.0) -> bool:
        """Run a command as root in a container, and return whether it succeeded."""
        return run_unchecked(self._exec(name, command), timeout=seconds).returncode == 0

    def wait_until(self, name: str, command: Sequence[str], seconds: float) -> bool:
        """Retry a command as root in a container, and return whether it succeeded within ``seconds``.

        The loop runs inside the container, because entering it takes more CPU time than the poll interval.
        """
        deadline = time.monotonic() + seconds
        while (remaining := deadline - time.monotonic()) > 0:
            loop = ["timeout", str(math.ceil(remaining)), "sh", "-c", RETRY_SCRIPT, "sh", *command]
            if self.try_command(name, loop, seconds=remaining + 30):
                return True
            # The container has not started yet, or has stopped.
            time.sleep(POLL_SECONDS)
        return False

    def stream_command(
        self, name: str, command: Sequence[str], on_stderr: Callable[[str], None], *, stdin: str = ""
    ) -> tuple[int, str]:
        """Run a command as root in a container, stream its standard error, and return its exit code and output."""
        # Output goes to a file, because a full pipe would block the command while its standard error is read.
        with (
            tempfile.TemporaryFile() as output,
            subprocess.Popen(
                self._exec(name, command), stdin=subprocess.PIPE, stdout=output, stderr=subprocess.PIPE
            ) as process,
        ):
            assert process.stdin is not None and process.stderr is not None
            process.stdin.write(stdin.encode())
            process.stdin.close()
            for line in read_lines(process.stderr):
                on_stderr(line)
            code = process.wait()
            output.seek(0)
            return code, output.read().decode(errors="replace")

    def _exec(self, name: str, command: Sequence[str]) -> list[str]:
        return [*select_member(self._environment.member), *exec_argv(name, command, project=self._project)]

    def _run(self, *words: str, timeout: float = 120.0) -> str:
        return run(self._incus(*words), timeout=timeout)

    def _incus(self, subcommand: str, *words: str) -> list[str]:
        return [*self._client, subcommand, "--project", self._project, *words]


def running_projects(member: str) -> set[str]:
    """Return the Incus projects on a grid machine that have a running application container."""
    arguments = ["list", f"^{APPLICATION}$", "status=running", "--all-projects", "--format", "csv", "--columns", "e"]
    return set(run([*incus_command(member), *arguments]).split())


def remove_orphans(member: str, known: Collection[BranchEnvironment]) -> None:
    """Remove the Incus projects and networks on a grid machine that belong to none of the ``known`` environments."""
    incus = incus_command(member)
    projects, networks = {item.incus_project for item in known}, {item.bridge for item in known}
    for project in run([*incus, "project", "list", "--format", "csv", "--columns", "n"]).split("\n"):
        name = project.removesuffix(" (current)")
        if not name.startswith("trivet-") or name in projects:
            continue
        for container in run([*incus, "list", "--project", name, "--format", "csv", "--columns", "n"]).split():
            run([*incus, "delete", "--force", container, "--project", name], timeout=180)
        run([*incus, "project", "delete", name])
    for name in run([*incus, "network", "list", "--format", "csv", "--columns", "n"]).split():
        if re.fullmatch(bridge("[0-9]+"), name) and name not in networks:
            run([*incus, "network", "delete", name])
