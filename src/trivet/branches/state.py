# SPDX-License-Identifier: GPL-3.0-or-later
"""The stored state of branch environments: one atomically written JSON file for each."""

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

from trivet.branches.names import environment_id
from trivet.containers.locks import fifo_lock
from trivet.errors import InputError, LeaseHeld
from trivet.model.grid import FIRST
from trivet.model.previews import preview_number
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.health import formats
from trivet.node.specs.debian import BOOKWORM, RELEASES, Release
from trivet.node.specs.web import NGINX_PORT

SUBNET_PREFIX = "10.87"
"""Each environment gets a /24 under this prefix."""
MAX_SUBNETS = 250
LINKS = Path("/sys/class/net")
"""Lists this machine's network interfaces, which may include bridges from another registry."""
APPLICATION_NUMBER = 1
"""The application container's number in its subnet. Services get the following numbers."""
SECRET_NAMES, SECRET_BYTES = ("application_key", "redis_password"), 24
LOCK_TIMEOUT_SECONDS = 600.0
ACTIVE, INACTIVE, CREATING = "active", "inactive", "making"


@dataclass(slots=True)
class BranchEnvironment:
    """The state of a branch environment. Times are in epoch seconds.

    Attributes:
        id: Its unique name, and the first label of its host name.
        index: Its unique subnet number.
        parent: The branch that its data was copied from, if any.
        state: ``active``, ``inactive`` (no containers) or ``making`` (being created, or left by a killed command).
        secrets: Secrets by name. A copy shares its parent's, because the copied data depends on them.
        release: The active release; empty before the first deploy.
        services: Each service's type, by service name, which is also the container name.
        asleep: Whether it is paused. A paused environment is not started at boot.
        used: Time of the last push, resume or login; 0 if unused since it was paused.
        next_cron: While it is paused, when its next cron job is due; 0 for never.
        variables: Its own variables, by their prefixed names such as ``env:NAME``.
        sensitive: Names of the variables that are never displayed.
        snapshots: The release that was active at each snapshot, by snapshot name.
        needed: Releases other than the active one that must not be pruned.
        member: The grid machine that it runs on; empty for the first one.
        replica: The machine that holds a copy of its data, if any.
        replicated: Time of the last complete replication; 0 for never.
        replicated_releases: The releases that the replica refers to.
        debian: The containers' Debian release. State files without it predate support for other releases.
        database_series: Its MariaDB series; empty for the default of its Debian release.
        inherited: Inventory variables inherited from the project's first environment.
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
        return self.database_series or self.debian_release.mariadb

    @property
    def debian_release(self) -> Release:
        return RELEASES[self.debian]

    @property
    def host(self) -> str:
        return f"{self.id}.{self.domain}"

    def serves_host(self, host: str) -> bool:
        """Return whether a host name is its own or a subdomain of it. Routes may define several hosts."""
        return f".{host}".endswith(f".{self.host}")

    @property
    def incus_project(self) -> str:
        return f"trivet-{self.id}"

    @property
    def subnet(self) -> str:
        return f"{SUBNET_PREFIX}.{self.index}.0/24"

    @property
    def bridge(self) -> str:
        return bridge(self.index)

    @property
    def gateway(self) -> str:
        return f"{SUBNET_PREFIX}.{self.index}.1"

    @property
    def url(self) -> str:
        """The application container's URL from the grid machine. Requests must carry the environment's host name."""
        return f"http://{self.address(APPLICATION_NUMBER)}:{NGINX_PORT.default}/"

    def address(self, number: int) -> str:
        return f"{SUBNET_PREFIX}.{self.index}.{10 + number}"

    def to_dict(self) -> dict[str, Any]:
        """Return the public state, without secrets and without variables, which may contain secrets."""
        private = ("secrets", "variables", "sensitive", "inherited")
        public = {key: value for key, value in asdict(self).items() if key not in private}
        return {**public, "host": self.host}

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> BranchEnvironment:
        """Build an environment from the :meth:`to_dict` output of another machine."""
        return cls(**formats.known_keys(cls, data), secrets={})


def bridge(index: object) -> str:
    """Return the bridge name for a subnet index. The kernel allows 15 characters."""
    return f"trivet-e{index}"


_INDEX = re.compile(r'"index": (\d+)')


class Registry:
    """Reads, writes and locks the state files in a directory."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def list(self, project: str = "") -> list[BranchEnvironment]:
        """Return the readable environments, sorted and optionally filtered by project. See also :meth:`damaged`."""
        environments = []
        for path in self.directory.glob("*.json"):
            with suppress(InputError):
                if (item := _read(path)) and (not project or item.project == project):
                    environments.append(item)
        return sorted(environments, key=lambda item: (item.project, item.branch))

    def damaged(self) -> dict[Path, str]:
        """Return the error for each unreadable state file. While any exist, nothing they might refer to is removed."""
        errors = {}
        for path in sorted(self.directory.glob("*.json")):
            try:
                _read(path)
            except InputError as error:
                errors[path] = error.message
        return errors

    def find(self, project: str, branch: str) -> BranchEnvironment | None:
        return _read(self._file(environment_id(project, branch)))

    def get(self, project: str, branch: str) -> BranchEnvironment:
        """Return a branch's environment, or raise ``InputError`` if it has none."""
        if (environment := self.find(project, branch)) is None:
            known = ", ".join(item.branch for item in self.list(project)) or "none"
            raise InputError(f"{project} has no environment {branch}; available: {known}", "trivet environment list")
        return environment

    def role_branches(self, project: str, branch: str) -> tuple[str, ...]:
        """Return the branches on which a user needs a role to have it on this one.

        They include a preview's parent, because its data was copied without a check of anybody's role.
        """
        preview = self.find(project, branch) if preview_number(branch) is not None else None
        return (branch, preview.parent) if preview and preview.parent else (branch,)

    def lineage(self, environment: BranchEnvironment) -> tuple[BranchEnvironment, ...]:
        """Return an environment and its ancestors, nearest first."""
        chain = [environment]
        while (name := chain[-1].parent) and name not in {item.branch for item in chain}:
            if (parent := self.find(environment.project, name)) is None:
                break
            chain.append(parent)
        return tuple(chain)

    def new(
        self,
        project: str,
        branch: str,
        domain: str,
        parent: BranchEnvironment | None,
        check: Callable[[], None] = lambda: None,
        member: str = FIRST,
    ) -> BranchEnvironment:
        """Register a new environment with an unused subnet.

        Args:
            check: Called under the registry lock. It raises an exception to prevent the creation.
        """
        with self._lock("registry"):
            check()
            taken = {item.index for item in self.list()} | set(map(_index_in, self.damaged()))
            free = (
                number
                for number in range(1, MAX_SUBNETS)
                if number not in taken and not (LINKS / bridge(number)).exists()
            )
            index = next(free, None)
            if index is None:
                raise InputError("no free subnet is left for another environment", "trivet environment delete BRANCH")
            environment = BranchEnvironment(
                project=project,
                branch=branch,
                domain=domain,
                index=index,
                id=environment_id(project, branch),
                parent=parent.branch if parent else None,
                state=CREATING,
                secrets=dict(parent.secrets)
                if parent
                else {name: secrets.token_urlsafe(SECRET_BYTES) for name in SECRET_NAMES},
                created=time.time(),
                member=member,
            )
            self.save(environment)
            return environment

    def save(self, environment: BranchEnvironment) -> None:
        """Write an environment's state file. It contains secrets, so only root can read it."""
        self.directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        path = self._file(environment.id)
        replace_file(path, json.dumps(asdict(environment), indent=2) + "\n", PRIVATE)

    def remove(self, environment: BranchEnvironment) -> None:
        self._file(environment.id).unlink(missing_ok=True)

    def lock(self, project: str, branch: str, seconds: float = LOCK_TIMEOUT_SECONDS) -> AbstractContextManager[None]:
        """Lock an environment. Waiting callers get the lock in order of arrival.

        Raises:
            LeaseHeld: The lock was not acquired within ``seconds``.
        """
        return self._lock(environment_id(project, branch), seconds)

    def _lock(self, name: str, seconds: float = LOCK_TIMEOUT_SECONDS) -> AbstractContextManager[None]:
        deadline = time.monotonic() + seconds

        def waiting() -> None:
            if time.monotonic() > deadline:
                raise LeaseHeld(f"timed out after {seconds:.0f} s waiting for the lock on {name}")

        return fifo_lock(self.directory / f"{name}.turn", waiting)

    def _file(self, name: str) -> Path:
        return self.directory / f"{name}.json"


def _index_in(damaged: Path) -> int:
    match = _INDEX.search(damaged.read_text(encoding="utf-8", errors="replace"))
    return int(match[1]) if match else 0


def _read(path: Path) -> BranchEnvironment | None:
    try:
        data = formats.BRANCH.checked(json.loads(path.read_text(encoding="utf-8")))
        return BranchEnvironment(**formats.known_keys(BranchEnvironment, data))
    except formats.LaterFormat as error:
        raise InputError(f"{path} cannot be read: {error}") from error
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, AttributeError) as error:
        raise InputError(
            f"{path} cannot be read: {error}",
            f"mv {path} {path}.damaged, and push again: the environment starts without data",
        ) from error
