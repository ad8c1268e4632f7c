# SPDX-License-Identifier: GPL-3.0-or-later
"""The containers of a branch environment: an Incus project with a network of its own, unprivileged, with limits."""

from __future__ import annotations

import json
import math
import re
import subprocess
import time
import types
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import IO, Any

from trivet.branches.state import BranchEnvironment, bridge
from trivet.containers import id_maps
from trivet.containers.machine import POOL
from trivet.containers.shell import attempt, run
from trivet.model.grid import FIRST
from trivet.text import lines_of

APPLICATION = "app"
"""The container of the application."""
TEMPLATES = "default"
"""Incus' project with the containers that those of environments are copied from."""
MADE = "user.trivet.made"
"""Key of a template's configuration that says that nothing of it is missing."""
PREVIOUS = "--previous"
"""Ends the name of a container whose data are being replaced."""
BASE = "branch"
"""The snapshot that a copy is made of, as long as it is being made."""
REPLICA = "replica-"
"""Begins the name of a snapshot that is made for a copy on another machine; its moment in epoch seconds follows."""
PROCESSES = 1024
IMAGE_MIB = 1536
"""Of a container's disk: what its image takes, with room for logs."""
FREEZE_SECONDS = 10.0
POLL_SECONDS = 0.1
REPEAT = f'until "$@" >/dev/null 2>&1; do sleep {POLL_SECONDS}; done'


@dataclass(frozen=True, slots=True)
class Limits:
    """What a container may use.

    Attributes:
        memory_mib: of memory.
        cpu_percent: of one core, when others want it too.
    """

    memory_mib: int
    cpu_percent: int = 100


def unprivileged(limits: Limits) -> dict[str, str]:
    """Configuration that every container of an environment has."""
    return {
        **id_maps.OWN_ID_MAP,
        "security.nesting": "false",
        # What is up is for `trivet` to say, also after a start of the machine.
        "boot.autostart": "false",
        "limits.memory": f"{limits.memory_mib}MiB",
        "limits.memory.swap": "false",
        "limits.cpu.allowance": f"{limits.cpu_percent}%",
        "limits.processes": str(PROCESSES),
    }


def client(member: str) -> tuple[str, ...]:
    """The words that begin a command of Incus for a machine of the grid."""
    return ("env", f"INCUS_REMOTE={member}", "incus") if member else ("incus",)


def remote(member: str) -> str:
    """What Incus' client of the first machine calls a machine of the grid."""
    return member or "local"


def mode(source: str, target: str) -> list[str]:
    """Options by which data go from one machine of the grid to another: through the first, which reaches both."""
    return [] if source == target else ["--mode", "relay"]


class Containers:
    """The containers of an environment.

    Args:
        environment: whose they are.
    """

    def __init__(self, environment: BranchEnvironment) -> None:
        self._environment = environment
        self._project = environment.incus_project
        self._client = client(environment.member)

    # ---------------------------------------------------------------- being there

    def ensure_project(self, *, outbound: bool, reached: bool = True) -> None:
        """Have the project and its network. Harmless when they are there.

        Args:
            reached: false for a copy that nobody uses: its network has the same addresses as that of the environment.
        """
        if attempt([*self._client, "project", "show", self._project]).returncode != 0:
            # Images, profiles and networks are those of the machine: only containers are kept apart.
            own = ("images", "profiles", "storage.volumes", "storage.buckets", "networks", "networks.zones")
            features = [f"--config=features.{name}=false" for name in own]
            run([*self._client, "project", "create", self._project, *features])
        network, address = self._environment.bridge, f"{self._environment.gateway}/24" if reached else "none"
        settings = [
            f"ipv4.address={address}",
            *([f"ipv4.nat={str(outbound).lower()}", "ipv4.dhcp=false"] if reached else []),
        ]
        known = attempt([*self._client, "network", "get", network, "ipv4.address"])
        if known.returncode != 0:
            run([*self._client, "network", "create", network, *settings, "ipv6.address=none"])
        elif known.stdout.strip() != address:
            run([*self._client, "network", "set", network, *settings])

    def states(self) -> dict[str, str]:
        """Incus' word for the state of each container, such as Running, by its name; empty when there are none."""
        if attempt([*self._client, "project", "show", self._project]).returncode != 0:
            return {}
        return {str(row["name"]): str(row["status"]) for row in self._listed()}

    def _listed(self, *, previous: bool = False) -> list[dict[str, Any]]:
        """Configuration and status of each container. Further columns would have Incus look into each."""
        rows: list[dict[str, Any]] = json.loads(run(self._incus("list", "--format", "json", "--columns", "ns")))
        return [row for row in rows if row["name"].endswith(PREVIOUS) == previous]

    def copy_template(self, template: str, name: str, number: int, limits: Limits, init: str) -> None:
        """Make a container from a template, stopped, at the address of its number."""
        config = {**unprivileged(limits), "raw.lxc": self._lxc(number, init)}
        self._copied(template, name, TEMPLATES, self._environment.member, config)
        self._connect(name, self._environment.address(number))

    def copy_of(self, parent: BranchEnvironment, name: str, number: int, init: str) -> None:
        """Make a container from the parent's snapshot, stopped, with its own address and id map.

        On the parent's machine that takes no time; to another one all data go.
        """
        network = {"network": self._environment.bridge, "ipv4.address": self._environment.address(number)}
        config = {"raw.lxc": self._lxc(number, init)}
        self._copied(f"{name}/{BASE}", name, parent.incus_project, parent.member, config, network)

    def _copied(
        self,
        source: str,
        name: str,
        project: str,
        member: str,
        config: Mapping[str, str],
        network: Mapping[str, str] = types.MappingProxyType({}),
    ) -> None:
        """Copy a container of a project of a machine."""
        target = self._environment.member
        options = [part for key, value in config.items() for part in ("--config", f"{key}={value}")]
        options += [part for key, value in network.items() for part in ("--device", f"eth0,{key}={value}")]
        names = [f"{remote(member)}:{source}", f"{remote(target)}:{name}"]
        projects = ["--project", project, "--target-project", self._project]
        id_maps.make(["incus", "copy", *names, *projects, *options, *mode(member, target)], target)

    def _lxc(self, number: int, init: str) -> str:
        lines = [
            f"lxc.net.0.ipv4.address = {self._environment.address(number)}/24",
            f"lxc.net.0.ipv4.gateway = {self._environment.gateway}",
            *([f"lxc.init.cmd = /usr/bin/tini -- {init}", "lxc.signal.halt = SIGTERM"] if init else []),
        ]
        return "\n".join(lines)

    def _connect(self, name: str, address: str) -> None:
        device = [
            *("nic", f"network={self._environment.bridge}", "name=eth0"),
            *(f"ipv4.address={address}", "security.mac_filtering=true"),
            *("security.ipv4_filtering=true", "security.ipv6_filtering=false"),
        ]
        run(self._incus("config", "device", "add", name, "eth0", *device))

    def limit_disks(self, wanted: Mapping[str, int]) -> None:
        """Have each container write no more than it may, in MiB beside what its image has. Harmless when it is so."""
        sizes = {str(row["name"]): row["devices"].get("root", {}).get("size") for row in self._listed()}
        for name, mebibytes in wanted.items():
            if sizes.get(name) != (size := f"{IMAGE_MIB + mebibytes}MiB"):
                run(self._incus("config", "device", "set", name, "root", f"size={size}"))

    def remove(self) -> None:
        """Remove the containers, the network and the project. Harmless when they are not there."""
        if attempt([*self._client, "project", "show", self._project]).returncode == 0:
            self.remove_containers()
            self.remove_previous()
            run([*self._client, "project", "delete", self._project])
        if attempt([*self._client, "network", "show", self._environment.bridge]).returncode == 0:
            run([*self._client, "network", "delete", self._environment.bridge])

    # ---------------------------------------------------------------- being up

    def start(self) -> list[str]:
        """Start those that do not run; their names."""
        asleep = [name for name, state in self.states().items() if state != "Running"]
        self.each(asleep, self.start_one)
        return asleep

    def start_one(self, name: str) -> None:
        """Start one that is stopped."""
        run(self._incus("start", name), timeout=120)

    def stop(self) -> None:
        """Stop those that run, and give each its time to end."""
        awake = [name for name, state in self.states().items() if state != "Stopped"]
        self.each(awake, lambda name: run(self._incus("stop", "--timeout", "60", name), timeout=90))

    @staticmethod
    def each(names: Iterable[str], action: Callable[[str], object]) -> None:
        """Do something for several containers at once."""
        with ThreadPoolExecutor(max_workers=8) as pool:
            list(pool.map(action, names))

    # ---------------------------------------------------------------- data

    def snapshot(self, name: str = BASE) -> float:
        """Have a snapshot of all containers of one moment; how long the application stood still for it, in seconds.

        Whatever writes into a service does so for the application: while that is frozen, all stands still.

        Args:
            name: of the snapshot; one that there is goes.

        Raises:
            GridError: it could not be frozen; it goes on.
        """
        states = self.states()
        self.drop_snapshot(name)
        began = time.monotonic()
        with self._frozen(states.get(APPLICATION) == "Running"):
            self.each(states, lambda container: run(self._incus("snapshot", "create", container, name)))
        return time.monotonic() - began

    @contextmanager
    def _frozen(self, runs: bool) -> Iterator[None]:
        try:
            if runs:
                # A process that waits for its child's first steps (vfork(2)) is not frozen before they are done.
                run(self._incus("pause", APPLICATION), timeout=FREEZE_SECONDS)
            yield
        finally:
            if runs:
                attempt(self._incus("resume", APPLICATION))

    def drop_snapshot(self, name: str = BASE) -> None:
        """Remove a snapshot. Harmless when there is none."""
        self.each(self.states(), lambda container: attempt(self._incus("snapshot", "delete", container, name)))

    def snapshots(self) -> dict[str, str]:
        """Moments of the snapshots that somebody asked for, as Incus writes them, by name."""
        return {name: made for name, made in self._whole().items() if name != BASE and not name.startswith(REPLICA)}

    def replicas(self) -> list[str]:
        """Names of the snapshots that were made for a copy on another machine, the newest last."""
        return [name for name in self._whole() if name.startswith(REPLICA)]

    def _whole(self) -> dict[str, str]:
        """The snapshots that all containers have, in the order of their names."""
        if attempt([*self._client, "project", "show", self._project]).returncode != 0:
            return {}
        rows = json.loads(run([*self._client, "list", "--project", self._project, "--format", "json"]))
        rows = [row for row in rows if not row["name"].endswith(PREVIOUS)]
        each = [{item["name"]: item["created_at"] for item in row.get("snapshots") or []} for row in rows]
        whole = set.intersection(*map(set, each)) if each else set()
        return {name: each[0][name] for name in sorted(whole)}

    def take(self, member: str) -> None:
        """Have the containers of this environment as another machine has them, with their snapshots.

        What is here of them is brought up to date: what both machines have is not sent again.
        """
        there, project = replace(self._environment, member=member), self._project
        names, target = Containers(there).states(), self._environment.member
        for name in self.states().keys() - names.keys():
            run(self._incus("delete", "--force", name))
        for name in names:
            words = [f"{remote(member)}:{name}", f"{remote(target)}:{name}", "--project", project]
            copied = ["incus", "copy", *words, "--target-project", project, "--refresh", *mode(member, target)]
            id_maps.make(copied, target)

    def restore(self, name: str) -> None:
        """Have all containers as a snapshot has them; they are stopped afterwards."""
        self.each(self.states(), lambda container: attempt(self._incus("stop", "--force", container)))
        self.each(self.states(), lambda container: run(self._incus("snapshot", "restore", container, name)))

    def remove_containers(self) -> None:
        """Remove the containers with their data; project and network stay."""
        self.each(self.states(), lambda name: run(self._incus("delete", "--force", name), timeout=180))

    def set_aside(self) -> dict[str, str]:
        """Stop and rename the containers, so that new ones can take their place. Return their addresses."""
        self.remove_previous()
        self.stop()
        addresses = {
            name: run(self._incus("config", "device", "get", name, "eth0", "ipv4.address")).strip()
            for name in self.states()
        }
        for name in addresses:
            run(self._incus("config", "device", "remove", name, "eth0"))
            run(self._incus("rename", name, name + PREVIOUS))
        return addresses

    def restore_previous(self, addresses: Mapping[str, str]) -> None:
        """Replace the containers by those that :meth:`set_aside` has renamed. They are stopped."""
        self.remove_containers()
        for name, address in addresses.items():
            run(self._incus("rename", name + PREVIOUS, name))
            self._connect(name, address)

    def remove_previous(self) -> None:
        """Remove those that :meth:`set_aside` has renamed."""
        names = [row["name"] for row in self._listed(previous=True)]
        self.each(names, lambda name: run(self._incus("delete", "--force", name), timeout=180))

    # ---------------------------------------------------------------- what is in them

    def write(self, name: str, path: str, text: str, *, mode: str = "0644") -> None:
        """Write a file of a container, also of a stopped one; the text is in no argument."""
        run(self._incus("file", "push", "-q", "-p", "--mode", mode, "-", f"{name}{path}"), stdin=text)

    def show_folder(self, name: str, device: str, source: str, path: str) -> None:
        """Have a folder of the machine seen in a container, where nobody can write it. Harmless when it is."""
        known = run(self._incus("config", "device", "list", name)).split()
        if device not in known:
            shown = ["disk", f"source={source}", f"path={path}", "readonly=true"]
            run(self._incus("config", "device", "add", name, device, *shown))

    def hide_folder(self, name: str, device: str) -> None:
        """Have a folder of the machine not seen any more. Harmless when it is not."""
        attempt(self._incus("config", "device", "remove", name, device))

    def folders(self, name: str) -> list[str]:
        """Names of the devices of a container."""
        return run(self._incus("config", "device", "list", name)).split()

    def ask(self, name: str, command: Sequence[str], *, stdin: str | IO[bytes] = "", seconds: float = 120.0) -> str:
        """What a command of a container's root answers that must succeed.

        Raises:
            GridError: it failed; with its last words.
        """
        return run(self._exec(name, command), stdin=stdin, timeout=seconds)

    def tried(self, name: str, command: Sequence[str], *, seconds: float = 30.0) -> bool:
        """Whether a command of a container's root succeeds."""
        return attempt(self._exec(name, command), timeout=seconds).returncode == 0

    def until(self, name: str, command: Sequence[str], seconds: float) -> bool:
        """Repeat a command of a container's root; whether it succeeds within so many seconds.

        The container repeats it: each ``incus exec`` takes more processor time than a pause lasts.
        """
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            repeated = ["timeout", str(math.ceil(left)), "sh", "-c", REPEAT, "sh", *command]
            if self.tried(name, repeated, seconds=left + 30):
                return True
            # It does not run yet, or not any more.
            time.sleep(POLL_SECONDS)
        return False

    def follow(
        self, name: str, command: Sequence[str], tell: Callable[[str], None], *, stdin: str = ""
    ) -> tuple[int, str]:
        """Exit code and answer of a command of a container's root; each line of its standard error is told at once."""
        with subprocess.Popen(
            self._exec(name, command),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
        ) as process:
            assert process.stdin is not None and process.stdout is not None and process.stderr is not None
            process.stdin.write(stdin.encode())
            process.stdin.close()
            for line in lines_of(process.stderr):
                tell(line)
            answer = process.stdout.read().decode(errors="replace")
            return process.wait(), answer

    def _exec(self, name: str, command: Sequence[str]) -> list[str]:
        return self._incus("exec", "--force-noninteractive", name, "--", *command)

    def _incus(self, verb: str, *words: str) -> list[str]:
        return [*self._client, verb, "--project", self._project, *words]


def make_template(name: str, image: str, limits: Limits) -> None:
    """Make a container in Incus' own project that others are copied from, stopped and without a network."""
    config = [part for key, value in unprivileged(limits).items() for part in ("--config", f"{key}={value}")]
    id_maps.make(["incus", "init", image, name, "--project", TEMPLATES, "--storage", POOL, "--no-profiles", *config])


def running_projects(member: str) -> set[str]:
    """Incus' projects on another machine of the grid whose application runs."""
    asked = ["list", f"^{APPLICATION}$", "status=running", "--all-projects", "--format", "csv", "--columns", "e"]
    return set(run([*client(member), *asked]).split())


def remove_strangers(member: str, known: Collection[BranchEnvironment]) -> None:
    """Remove from another machine of the grid what it has of environments that are not there any more.

    Args:
        known: those that are.
    """
    incus, projects, networks = client(member), {item.incus_project for item in known}, {item.bridge for item in known}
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


def copy_template_to(name: str, member: str) -> None:
    """Have a copy of a template of the first machine on another one, which is not yet said to be whole."""
    copied = ["incus", "copy", f"{remote(FIRST)}:{name}", f"{remote(member)}:{name}", "--project", TEMPLATES]
    id_maps.make([*copied, "--target-project", TEMPLATES, "--config", f"{MADE}=false", *mode(FIRST, member)], member)
