# SPDX-License-Identifier: GPL-3.0-or-later
"""The machines of the grid as the first one has them at hand: asked, made ready for an environment, looked at."""

from __future__ import annotations

import json
import re
import socket
import sys
from collections.abc import Callable, Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import IO

from trivet.branches import host
from trivet.branches.disks import ensure_counted
from trivet.branches.state import BranchEnvironment
from trivet.containers import forwarding
from trivet.containers.shell import attempt, run
from trivet.errors import ChangeHalted, GridError
from trivet.machines.remote import node_command
from trivet.model import Node
from trivet.model.grid import FIRST, Machines, Seen
from trivet.node.common.atomic import replace_file
from trivet.node.health import formats

INCUS_PORT = 8443
ANSWER_SECONDS = 2.0
"""After which a machine of the same network counts as lost."""
EVACUATED = "evacuated.json"
KEPT_OPEN = "-o ControlMaster=auto -o ControlPersist=60 -o ControlPath=/run/trivet-member-%C"
"""Options of SSH: what several questions after one another cost is one connection."""
_MEMORY = re.compile(r"^(\w+): +(\d+) kB$", re.MULTILINE)

Say = Callable[[str], None]


class Members:
    """The machines of the grid.

    Args:
        machines: which there are.
        directory: keeps which of them are evacuated.
    """

    def __init__(self, machines: Machines, directory: Path) -> None:
        self.machines = machines
        self._file = directory / "members" / EVACUATED

    # ---------------------------------------------------------------- one of them

    def answers(self, member: str) -> bool:
        """Whether a machine answers; the first one is this one."""
        if member == FIRST:
            return True
        try:
            socket.create_connection((self.machines.others[member], INCUS_PORT), timeout=ANSWER_SECONDS).close()
        except (OSError, KeyError):
            return False
        return True

    def lost(self, environments: Iterable[BranchEnvironment]) -> frozenset[str]:
        """The machines of environments that do not answer, or are in the inventory no more; all are asked at once."""
        wanted = list({item.member for item in environments} - {FIRST})
        with ThreadPoolExecutor(max_workers=8) as pool:
            return frozenset(
                name for name, answers in zip(wanted, pool.map(self.answers, wanted), strict=True) if not answers
            )

    def need(self, environment: BranchEnvironment) -> None:
        """Refuse what would wait for a machine that is lost.

        Raises:
            ChangeHalted: that of the environment does not answer.
        """
        if not self.answers(environment.member):
            raise ChangeHalted(
                f"{environment.branch} lives on {environment.member}, which does not answer",
                f"trivet grid evacuate {environment.member}",
            )

    def ready(self, environment: BranchEnvironment) -> None:
        """Have the machine of an environment keep it apart from others, and this one know the way to it.

        Raises:
            ChangeHalted: that machine does not answer.
        """
        self.need(environment)
        member, machines = environment.member, self.machines
        neighbours = [address for name, address in machines.others.items() if name != member]
        if member == FIRST:
            host.keep_apart(environment.bridge, "", *neighbours)
            return
        self._asked(member, "prepare", environment.bridge, machines.address, *neighbours, machines.address)
        run(["ip", "route", "replace", environment.subnet, "via", machines.others[member]])

    def leave(self, environment: BranchEnvironment) -> None:
        """Take back what :meth:`ready` did, when the environment is gone from there."""
        if environment.member == FIRST:
            forwarding.forget(environment.bridge)
            return
        attempt(["ip", "route", "delete", environment.subnet, "via", self.machines.others[environment.member]])
        with suppress(GridError):
            self._asked(environment.member, "forget", environment.bridge, self.machines.address)

    def count_disks(self, member: str, say: Say) -> None:
        """Have the disks of a machine's containers counted, without which they have no limits."""
        if member == FIRST:
            ensure_counted(say)
        else:
            for line in self._asked(member, "count").splitlines():
                say(line)

    def unpack(self, member: str, archive: Path, place: Path, folders: Collection[str]) -> None:
        """Have the code of a release on a machine: see :func:`trivet.branches.host.unpack`."""
        with archive.open("rb") as stream:
            if member == FIRST:
                host.unpack(stream, place, folders)
            else:
                self._asked(member, "unpack", str(place), *folders, stdin=stream)

    def keep_code(self, member: str, folder: Path, used: Collection[str]) -> None:
        """Remove the code of all releases but some from another machine, unless it is lost."""
        if self.answers(member):
            with suppress(GridError):
                self._asked(member, "keep", str(folder), *used)

    def _asked(self, member: str, verb: str, *words: str, stdin: IO[bytes] | None = None) -> str:
        """What another machine says to one of :data:`trivet.branches.host.VERBS`.

        Raises:
            GridError: it does not answer, or could not do it.
        """
        # The same Trivet is there, at the same place.
        program = [sys.executable, "-I", "-m", host.__name__, verb, *words]
        return run(self._command(member, program), stdin=stdin, timeout=900)

    def _command(self, member: str, words: Sequence[str]) -> list[str]:
        options = {"ansible_ssh_common_args": f"{self.machines.ssh} {KEPT_OPEN}"}
        node = Node(member, 0, self.machines.others[member], options)
        return list(node_command(node, words, terminal=False).words)

    # ---------------------------------------------------------------- all of them

    def seen(self) -> list[Seen]:
        """Each machine as it is now, within seconds."""
        evacuated = self.evacuated()
        with ThreadPoolExecutor(max_workers=8) as pool:
            memories = list(pool.map(self.memory, self.machines.all))
        return [
            Seen(member, total, free, member in evacuated)
            for member, (total, free) in zip(self.machines.all, memories, strict=True)
        ]

    def memory(self, member: str) -> tuple[int, int]:
        """MiB of memory that a machine has, and that nobody uses; 0 when it does not answer."""
        if not self.answers(member):
            return 0, 0
        words = ["cat", "/proc/meminfo"]
        with suppress(GridError):
            said = run(self._command(member, words) if member else words, timeout=10)
            found = {name: int(kibibytes) // 1024 for name, kibibytes in _MEMORY.findall(said)}
            return found["MemTotal"], found["MemAvailable"]
        return 0, 0

    def evacuated(self) -> list[str]:
        """The machines that are to have no environments."""
        try:
            found: list[str] = formats.EVACUATED.checked(json.loads(self._file.read_text(encoding="utf-8")))
        except FileNotFoundError:
            return []
        except formats.LaterFormat as error:
            raise GridError(f"{self._file} cannot be read: {error}") from error
        except ValueError as error:
            raise GridError(
                f"{self._file} cannot be read, which names the machines that are to have no environments: {error}",
                f"rm {self._file}; then trivet grid evacuate those machines again",
            ) from error
        return found

    def mark(self, member: str, *, evacuated: bool) -> None:
        """Have a machine take no environments, or take them again."""
        names = {name for name in self.evacuated() if name != member} | ({member} if evacuated else set())
        self._file.parent.mkdir(parents=True, exist_ok=True)
        replace_file(self._file, json.dumps(sorted(names)))
