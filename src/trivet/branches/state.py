# SPDX-License-Identifier: GPL-3.0-or-later
"""What is kept of each branch environment beside its containers: one file for each, whole or not there."""

from __future__ import annotations

import json
import re
import secrets
import time
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from trivet.branches.names import environment_id, host_name
from trivet.containers.locks import in_turn
from trivet.errors import InputError, LeaseHeld
from trivet.model.grid import FIRST
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.health import formats
from trivet.node.specs.debian import BOOKWORM, RELEASES, Release
from trivet.node.specs.web import NGINX_PORT

SUBNET_PREFIX = "10.87"
"""Of the networks of all environments, a /24 each."""
MOST = 250
LINKS = Path("/sys/class/net")
"""Has the networks of this machine: another registry may have made some."""
APPLICATION_NUMBER = 1
"""Of the application's container in its network; services follow."""
SECRET_BYTES = 24
WAIT_SECONDS = 600.0
ACTIVE, INACTIVE, MAKING = "active", "inactive", "making"


@dataclass(slots=True)
class BranchEnvironment:
    """A branch environment.

    Attributes:
        id: name of it, and of its host.
        index: of its network; no other environment has it.
        parent: branch that its data come from; None for one that began without data.
        state: ``active``, ``inactive`` (no containers) or ``making``, which a killed command leaves behind.
        secrets: by their names. A copy has those of its parent, as its data have.
        release: that it serves; empty before the first deploy.
        services: type of each service, by its name, which is that of its container.
        asleep: it was put to sleep: a start of the machine does not start it.
        used: when somebody last pushed to it, woke it or entered it; epoch seconds, 0 for nobody since it slept.
        next_cron: when the next of its crons is due, as long as it sleeps; epoch seconds, 0 for never.
        created: epoch seconds.
        variables: that it has itself, by names as the platform has them.
        sensitive: names of those whose values are shown nowhere.
        snapshots: the release that was served at each, by name.
        needed: releases whose code it needs at this moment beside that of the one it serves.
        member: machine of the grid that it lives on; empty for the first one.
        replica: another machine that has a copy of its data; None when there is none.
        replicated: moment of that copy; epoch seconds, 0 for none that is whole.
        replicated_releases: releases that the copy names.
        debian: name of the release of Debian that its containers have; those of older files have the first one.
        database_series: MariaDB series of its database; empty for that of its Debian release.
        inherited: the inventory variables that it has taken from the first environment of its project.
    """

    project: str
    branch: str
    domain: str
    index: int
    id: str
    parent: str | None
    state: str
    secrets: dict[str, str]
    created: float
    release: str = ""
    application: str = ""
    services: dict[str, str] = field(default_factory=dict)
    asleep: bool = False
    used: float = 0.0
    next_cron: float = 0.0
    variables: dict[str, str] = field(default_factory=dict)
    sensitive: list[str] = field(default_factory=list)
    snapshots: dict[str, str] = field(default_factory=dict)
    needed: list[str] = field(default_factory=list)
    member: str = FIRST
    replica: str | None = None
    replicated: float = 0.0
    replicated_releases: list[str] = field(default_factory=list)
    debian: str = BOOKWORM.name
    database_series: str = ""
    inherited: dict[str, Any] = field(default_factory=dict)

    @property
    def mariadb(self) -> str:
        """The MariaDB series of its database."""
        return self.database_series or self.debian_release.mariadb

    @property
    def debian_release(self) -> Release:
        """The release of Debian that its containers have."""
        return RELEASES[self.debian]

    @property
    def host(self) -> str:
        """The host that it answers for."""
        return host_name(self.id, self.domain)

    def answers(self, host: str) -> bool:
        """Whether a host is its own, or one below it: routes may have more than one."""
        return f".{host}".endswith(f".{self.host}")

    @property
    def incus_project(self) -> str:
        """Incus' project with its containers."""
        return f"trivet-{self.id}"

    @property
    def subnet(self) -> str:
        """The addresses of its network."""
        return f"{SUBNET_PREFIX}.{self.index}.0/24"

    @property
    def bridge(self) -> str:
        """Its network."""
        return bridge(self.index)

    @property
    def gateway(self) -> str:
        """The grid machine's address in its network."""
        return f"{SUBNET_PREFIX}.{self.index}.1"

    @property
    def url(self) -> str:
        """Where its application's container answers on this machine, to requests for its host."""
        return f"http://{self.address(APPLICATION_NUMBER)}:{NGINX_PORT.default}/"

    def address(self, number: int) -> str:
        """The address of its container of a number."""
        return f"{SUBNET_PREFIX}.{self.index}.{10 + number}"

    def to_dict(self) -> dict[str, Any]:
        """What is told of it: no secrets, and no variables, which may be some."""
        private = ("secrets", "variables", "sensitive", "inherited")
        told = {key: value for key, value in asdict(self).items() if key not in private}
        return {**told, "host": self.host}

    @classmethod
    def told(cls, said: Mapping[str, Any]) -> BranchEnvironment:
        """One of another machine, of what that one tells of it."""
        return cls(**formats.known_keys(cls, said), secrets={})


def bridge(index: object) -> str:
    """The network of an index. The kernel takes 15 characters."""
    return f"trivet-e{index}"


def new_secrets() -> dict[str, str]:
    """Secrets of an environment without a parent."""
    return {name: secrets.token_urlsafe(SECRET_BYTES) for name in ("application_key", "redis_password")}


_INDEX = re.compile(r'"index": (\d+)')


class Registry:
    """All environments of this machine.

    Args:
        directory: with a file for each; made when it is needed.
    """

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def list(self, project: str = "") -> list[BranchEnvironment]:
        """All that can be read, or those of a project, by project and branch. :meth:`damaged` tells of the others."""
        found = []
        for path in self.directory.glob("*.json"):
            with suppress(InputError):
                if (item := _read(path)) is not None:
                    found.append(item)
        return sorted(
            (item for item in found if not project or item.project == project),
            key=lambda item: (item.project, item.branch),
        )

    def damaged(self) -> dict[Path, str]:
        """Why the other files cannot be read. Nothing that may be theirs is removed as long as there are some."""
        found = {}
        for path in sorted(self.directory.glob("*.json")):
            try:
                _read(path)
            except InputError as error:
                found[path] = error.message
        return found

    def find(self, project: str, branch: str) -> BranchEnvironment | None:
        """The environment of a branch; None when it has none."""
        return _read(self._file(environment_id(project, branch)))

    def get(self, project: str, branch: str) -> BranchEnvironment:
        """The environment of a branch.

        Raises:
            InputError: it has none.
        """
        if (found := self.find(project, branch)) is None:
            known = ", ".join(item.branch for item in self.list(project)) or "none"
            raise InputError(f"{project} has no environment {branch}; there is {known}", "trivet environment list")
        return found

    def lineage(self, environment: BranchEnvironment) -> tuple[BranchEnvironment, ...]:
        """An environment and those that it descends from, the nearest first."""
        found = [environment]
        while (name := found[-1].parent) and name not in {item.branch for item in found}:
            if (parent := self.find(environment.project, name)) is None:
                break
            found.append(parent)
        return tuple(found)

    def new(
        self,
        project: str,
        branch: str,
        domain: str,
        parent: BranchEnvironment | None,
        check: Callable[[], None] = lambda: None,
        member: str = FIRST,
    ) -> BranchEnvironment:
        """Have the file of a new environment, with a network that no other has.

        Args:
            check: raises when there may be none; nobody else makes one meanwhile.
            member: machine of the grid that it goes to.

        Raises:
            InputError: there is no network left.
        """
        with self._turn("registry"):
            check()
            taken = {item.index for item in self.list()} | set(map(_index_in, self.damaged()))
            free = (
                number for number in range(1, MOST) if number not in taken and not (LINKS / bridge(number)).exists()
            )
            index = next(free, None)
            if index is None:
                raise InputError("every network of this machine is taken", "trivet environment delete BRANCH")
            made = BranchEnvironment(
                project=project,
                branch=branch,
                domain=domain,
                index=index,
                id=environment_id(project, branch),
                parent=parent.branch if parent else None,
                state=MAKING,
                secrets=dict(parent.secrets) if parent else new_secrets(),
                created=time.time(),
                member=member,
            )
            self.save(made)
            return made

    def save(self, environment: BranchEnvironment) -> None:
        """Write its file: it holds secrets, so root alone reads it."""
        self.directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        path = self._file(environment.id)
        replace_file(path, json.dumps(asdict(environment), indent=2) + "\n", PRIVATE)

    def forget(self, environment: BranchEnvironment) -> None:
        """Remove its file."""
        self._file(environment.id).unlink(missing_ok=True)

    def turn(self, project: str, branch: str, seconds: float = WAIT_SECONDS) -> AbstractContextManager[None]:
        """Have nobody else change an environment meanwhile. Who comes first is first.

        Args:
            seconds: to wait for others; 0 for those alone that nobody is at.

        Raises:
            LeaseHeld: others are at it for longer.
        """
        return self._turn(environment_id(project, branch), seconds)

    def _turn(self, name: str, seconds: float = WAIT_SECONDS) -> AbstractContextManager[None]:
        end = time.monotonic() + seconds

        def waiting() -> None:
            if time.monotonic() > end:
                raise LeaseHeld(f"waited {seconds:.0f} s in vain for {name}")

        return in_turn(self.directory / f"{name}.turn", waiting)

    def _file(self, name: str) -> Path:
        return self.directory / f"{name}.json"


def _index_in(damaged: Path) -> int:
    """The index that a file names which cannot be read as a whole; 0 when it names none."""
    found = _INDEX.search(damaged.read_text(encoding="utf-8", errors="replace"))
    return int(found[1]) if found else 0


def _read(path: Path) -> BranchEnvironment | None:
    """What a file has; None when there is none, or none any more."""
    try:
        said = formats.BRANCH.checked(json.loads(path.read_text(encoding="utf-8")))
        return BranchEnvironment(**formats.known_keys(BranchEnvironment, said))
    except formats.LaterFormat as error:
        raise InputError(f"{path} cannot be read: {error}") from error
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, AttributeError) as error:
        raise InputError(
            f"{path} cannot be read: {error}", f"mv {path} {path}.damaged, and push again: it begins without data"
        ) from error
