# SPDX-License-Identifier: GPL-3.0-or-later
"""An instance on this node: what it consists of, its files, its unit."""

from __future__ import annotations

import json
import os
import re
import shutil
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.services.application.schedule import Cron
from trivet.node.specs.application import BUILT, HOME, INSTANCES, RELEASES, SHARED_MEMORY_MIB, UNIT
from trivet.node.specs.host import AGENT_PROGRAM
from trivet.node.specs.magento import PROGRAM as MAGENTO_PROGRAM

NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,63}-[0-9a-f]{12}-[0-9a-f]{8}")
"""Application, release, and what it runs with."""
CURRENT = "current"
DESCRIPTION = "instance.json"
PHP_SETTINGS = "php"
"""Folder of an instance that its account may read as well: PHP on the command line runs as that one."""
SCAN_FOLDERS = {"cli": "cli.d", "fpm": "fpm.d"}
"""Folders of an instance with links to its extensions and to the node's PHP settings, by PHP's interface."""
BIN = "bin"
"""Folder of an instance that leads ``PATH`` for all of its processes."""
DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PROGRAMS = Path("/usr/bin")
UNITS = Path("/etc/systemd/system")
STOP_SECONDS = 120.0


@dataclass(frozen=True)
class Mount:
    """A folder that stays writable.

    Attributes:
        source: on the node.
        target: below ``/app``.
        shared: one for all nodes, on the shared volume.
        begins_as: folder that it is a copy of at first, where it belongs to the instance and no release serves yet.
    """

    source: str
    target: str
    shared: bool
    begins_as: str = ""


@dataclass(frozen=True)
class Instance:
    """A release with what it runs with.

    Attributes:
        user: account of the node that it runs as.
        archive_sha256: checksum of the release's archive.
        nginx: directives that stand inside of a server.
        sites: the same for hosts that have a server of their own before that one, by host name.
        address: of this node alone, at which nginx answers for it.
        beside: those of the project's other applications. They come, serve and go with this one.
        files: further files of its folder, the text by the name.
        environment: variables of PHP-FPM, hooks, crons and workers.
        warm_up: paths that are asked for before customers come.
        hooks: scripts by ``deploy`` and ``post_deploy``.
        workers: commands that run all the time on every node, by their names.
        php: its PHP version. Empty if an earlier version of Trivet stored it: it then runs on the inventory's PHP.
        extensions: the PHP extensions that its release loads.
        disabled_extensions: those that it does not load even if the inventory adds them.
    """

    name: str
    release: str
    application: str
    user: str
    archive_sha256: str
    health_page: str
    domain: str
    nginx: str
    mounts: tuple[Mount, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    environment: Mapping[str, str] = field(default_factory=dict)
    warm_up: tuple[str, ...] = ()
    hooks: Mapping[str, str] = field(default_factory=dict)
    crons: tuple[Cron, ...] = ()
    workers: Mapping[str, str] = field(default_factory=dict)
    sites: Mapping[str, str] = field(default_factory=dict)
    address: str = "127.0.0.2"
    beside: tuple[Instance, ...] = ()
    php: str = ""
    extensions: tuple[str, ...] = ()
    disabled_extensions: tuple[str, ...] = ()

    @property
    def php_program(self) -> Path:
        """Its command-line PHP."""
        return PROGRAMS / f"php{self.php}"

    @property
    def together(self) -> tuple[Instance, ...]:
        """This one, and those beside it."""
        return (self, *self.beside)

    @property
    def all_crons(self) -> tuple[Cron, ...]:
        """The crons of all of them; no two have one name."""
        return tuple(cron for one in self.together for cron in one.crons)

    def owner(self, cron: Cron) -> Instance | None:
        """Whose cron it is."""
        return next((one for one in self.together if cron in one.crons), None)

    def on_node(self, folder: str) -> Path | None:
        """Where the node has a folder of the application; None if it is in no mount."""
        inside = f"{HOME}/{folder}/"
        around = [mount for mount in self.mounts if inside.startswith(f"{mount.target}/")]
        mount = max(around, key=lambda item: len(item.target), default=None)
        return Path(mount.source) / inside.removeprefix(f"{mount.target}/") if mount else None

    @property
    def directory(self) -> Path:
        """Its folder on the node."""
        return INSTANCES.default / self.name

    @property
    def code(self) -> Path:
        """The code of its release on the node."""
        return RELEASES.default / self.release / "app"

    @property
    def unit(self) -> str:
        """Its unit."""
        return f"{UNIT}{self.name}.service"

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON; :meth:`from_dict` reads it back."""
        return asdict(self)

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Instance:
        """Read what :meth:`to_dict` gave.

        Raises:
            AgentError: it does not fit.
        """
        try:
            formats.INSTANCE.checked(data)
            mounts = tuple(Mount(**formats.known_keys(Mount, item)) for item in data["mounts"])
            crons = tuple(
                Cron(**{**formats.known_keys(Cron, item), "times": tuple(map(tuple, item["times"]))})
                for item in data.get("crons", ())
            )
            beside = tuple(map(cls.from_dict, data.get("beside", ())))
            found = cls(
                **{
                    **formats.known_keys(cls, data),
                    "mounts": mounts,
                    "warm_up": tuple(data["warm_up"]),
                    "crons": crons,
                    "beside": beside,
                    "extensions": tuple(data.get("extensions", ())),
                    "disabled_extensions": tuple(data.get("disabled_extensions", ())),
                }
            )
        except formats.LaterFormat as problem:
            raise AgentError(f"the description of an instance cannot be read: {problem}") from problem
        except (KeyError, TypeError, ValueError) as problem:
            raise AgentError(f"the description of an instance does not fit: {problem!r}") from problem
        found.check()
        return found

    def check(self) -> None:
        """Refuse what could lead out of its folders.

        Raises:
            AgentError: it could.
        """
        if not NAME.fullmatch(self.name) or not self.name.startswith(f"{self.release}-"):
            raise AgentError(f"{self.name!r} is no instance of the release {self.release!r}")
        parts = [Path(name).parts for name in self.files]
        if any(".." in item or item[:1] == ("/",) for item in parts):
            raise AgentError("a file of the instance leads out of its folder")
        names = (*self.workers, *(cron.name for cron in self.crons))
        if bad := [name for name in names if not re.fullmatch(r"[A-Za-z0-9_-]{1,64}", name)]:
            raise AgentError(f"{bad[0]!r} is no name of a cron or worker")
        if not re.fullmatch(r"([0-9]+\.[0-9]+)?", self.php):
            raise AgentError(f"{self.php!r} is not a valid PHP version")
        if not re.fullmatch(r"127(\.\d{1,3}){3}", self.address):
            raise AgentError(f"{self.address} is no address of this node alone")
        for mount in self.mounts:
            target = Path(mount.target)
            if target.parts[:2] != ("/", HOME.strip("/")) or ".." in target.parts:
                raise AgentError(f"the mount {mount.target} leads out of the application")
            if re.search(r"[\x00-\x1f\x7f]", mount.source + mount.target):
                raise AgentError(f"the mount {mount.target!r} has a control character in its name")


def known() -> list[str]:
    """Names of the instances that this node has."""
    return sorted(path.name for path in INSTANCES.default.glob("*") if NAME.fullmatch(path.name) and path.is_dir())


def made_at(name: str) -> float:
    """When an instance came to this node, in seconds since the epoch."""
    return (INSTANCES.default / name).stat().st_mtime


def current() -> str | None:
    """Name of the instance that customers get from this node; None when there is none."""
    link = INSTANCES.default / CURRENT
    return str(link.readlink()) if link.is_symlink() else None


def load(name: str) -> Instance:
    """An instance that this node has.

    Raises:
        AgentError: it has none of that name.
    """
    path = INSTANCES.default / name / DESCRIPTION
    if not NAME.fullmatch(name) or not path.is_file():
        raise AgentError(f"this node has no instance {name}; it has {', '.join(known()) or 'none'}")
    return Instance.from_dict(json.loads(path.read_text(encoding="utf-8")))


def write(instance: Instance, group: int) -> None:
    """Write the files and the unit of an instance. Harmless when they are there.

    Args:
        group: number of the group of its account.

    Raises:
        AgentError: systemd refuses the unit.
    """
    INSTANCES.default.mkdir(mode=0o755, parents=True, exist_ok=True)
    staged = INSTANCES.default / f".{instance.name}"
    shutil.rmtree(staged, ignore_errors=True)
    # What lies in it is root's alone, but for the settings of PHP.
    staged.mkdir(mode=0o711)
    search_path = f"{instance.directory}/{BIN}:{instance.environment.get('PATH', DEFAULT_PATH)}"
    texts = {
        **instance.files,
        "environment": environment_file({**instance.environment, "PATH": search_path}),
        **{f"hooks/{name}": script for name, script in instance.hooks.items()},
        DESCRIPTION: json.dumps(instance.to_dict()),
    }
    for name, text in texts.items():
        path = staged / name
        path.parent.mkdir(mode=0o755, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        path.chmod(0o600)
        if path.parent.name == PHP_SETTINGS:
            os.chown(path, -1, group)
            path.chmod(0o640)
    (staged / BIN).mkdir()
    (staged / BIN).chmod(0o755)
    (staged / BIN / "php").symlink_to(instance.php_program)
    (staged / BIN / MAGENTO_PROGRAM).symlink_to(AGENT_PROGRAM.default)
    shutil.rmtree(instance.directory, ignore_errors=True)
    staged.rename(instance.directory)
    _write_drop_in(instance)


def _write_drop_in(instance: Instance) -> None:
    folder = UNITS / f"{instance.unit}.d"
    folder.mkdir(exist_ok=True)
    text = "\n".join(["[Service]", *unit_lines([*namespace(instance), *_php_fpm(instance)]), ""])
    path = folder / "mounts.conf"
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        path.write_text(text, encoding="utf-8")
        run_command(["systemctl", "daemon-reload"], 60.0)


def _php_fpm(instance: Instance) -> list[str]:
    """The unit settings that replace the inventory's PHP-FPM by the instance's own."""
    if not instance.php:
        return []
    folder = instance.directory
    return [
        f"Environment=PHP_INI_SCAN_DIR={folder}/{SCAN_FOLDERS['fpm']}:{folder}/{PHP_SETTINGS}",
        "ExecStart=",
        f"ExecStart=/usr/sbin/php-fpm{instance.php} --nodaemonize --fpm-config {folder}/php-fpm.conf",
    ]


def unit_lines(settings: Iterable[str]) -> list[str]:
    """Settings as a unit's file has them: there ``%`` begins a specifier (systemd.unit), and on a command line not."""
    return [setting.replace("%", "%%") for setting in settings]


def namespace(instance: Instance, seen: Mapping[str, str] | None = None) -> list[str]:
    """What a unit needs to see the instance as its own processes do, as settings of systemd.

    Args:
        seen: folders that it sees in the place of mounts, or in them, by path.
    """
    folders = {mount.target: mount.source for mount in instance.mounts} | dict(seen or {})
    mounts = [f"BindPaths={path_word(source)}:{path_word(target)}" for target, source in folders.items()]
    shared_memory = f"TemporaryFileSystem=/dev/shm:size={SHARED_MEMORY_MIB}M,mode=1777"
    return [f"BindReadOnlyPaths={instance.code}:{HOME}", *mounts, shared_memory]


def path_word(path: str) -> str:
    """A path as one part of a setting whose parts are divided by blanks and colons."""
    if not re.search(r"""[\s:'"\\]""", path):
        return path
    return '"' + re.sub(r'(["\\])', r"\\\1", path) + '"'


def command_line(instance: Instance) -> list[str]:
    """What a unit needs so that PHP on its command line has the application's settings; settings of systemd.

    An empty first part stands for the folder that each kind of PHP was made with (PHP manual, *Scan directories*).
    """
    extensions = f"{instance.directory}/{SCAN_FOLDERS['cli']}" if instance.php else ""
    return [f"Environment=PHP_INI_SCAN_DIR={extensions}:{instance.directory}/{PHP_SETTINGS}"]


def built(instance: Instance, path: str) -> str:
    """What a unit needs to see a file as the build made it, in the place of the one in a mount; a setting of systemd.

    ece-tools keeps such files in ``init/``, and its deploy hook brings them into the mount. Nothing changes where the
    build kept no such file.

    Args:
        path: of the file, relative to the application's root.
    """
    return f"BindReadOnlyPaths=-{instance.code}/{BUILT}/{path}:{HOME}/{path}"


def need_mount_point(instance: Instance, path: str, account: tuple[int, int]) -> None:
    """Have a file where :func:`built` shows one: systemd would make it, as root's, and no hook could write it."""
    target = f"{HOME}/{path}"
    around = [mount for mount in instance.mounts if target.startswith(f"{mount.target}/")]
    if not around or not (instance.code / BUILT / path).is_file():
        return
    mount = max(around, key=lambda item: len(item.target))
    place = Path(mount.source) / Path(target).relative_to(mount.target)
    if not os.path.lexists(place) and place.parent.is_dir():
        place.touch(mode=0o660)
        os.chown(place, *account)


def environment_file(values: Mapping[str, str]) -> str:
    """Variables as systemd reads them (systemd.exec, EnvironmentFile)."""
    return "".join(f"{name}={quoted(value)}\n" for name, value in sorted(values.items()))


def quoted(value: str) -> str:
    """A value in double quotes, in which a backslash takes the meaning from the next character."""
    return '"' + re.sub(r'(["\\$`])', r"\\\1", value) + '"'


def is_active(unit: str) -> bool:
    """Whether a unit runs."""
    try:
        run_command(["systemctl", "is-active", "--quiet", unit], 30.0)
    except AgentError:
        return False
    return True


def stop(name: str) -> None:
    """End an instance when its last request has ended.

    Raises:
        AgentError: it does not end in time.
    """
    run_command(["systemctl", "stop", f"{UNIT}{name}.service"], STOP_SECONDS)


def remove(name: str) -> None:
    """Stop an instance and remove all of it but its release. Harmless when it is not there.

    Raises:
        AgentError: customers get it, or it does not end.
    """
    if name == current():
        raise AgentError(f"{name} is what customers get from this node")
    stop(name)
    shutil.rmtree(UNITS / f"{UNIT}{name}.service.d", ignore_errors=True)
    shutil.rmtree(INSTANCES.default / name, ignore_errors=True)
    shutil.rmtree(INSTANCES.default / f".{name}", ignore_errors=True)


def make_mounts(instance: Instance, account: tuple[int, int], *, shared: bool) -> list[str]:
    """Have the folders of its mounts, owned by its account; those that were made now.

    Args:
        account: numbers of user and group.
        shared: those on the shared volume, else those of this node.
    """
    made = []
    for mount in _outermost_first(item for item in instance.mounts if item.shared == shared):
        path = Path(mount.source)
        if not path.is_dir():
            path.mkdir(mode=0o775, parents=True)
            os.chown(path, *account)
            made.append(str(path))
    return made + _made_points(instance, account, shared=shared)


def _made_points(instance: Instance, account: tuple[int, int], *, shared: bool) -> list[str]:
    """Have a folder in a mount for each one that lies in it: systemd would make it, as root's."""
    made = []
    for outer in [item for item in instance.mounts if item.shared == shared]:
        for inner in instance.mounts:
            place = Path(outer.source) / os.path.relpath(inner.target, outer.target)
            if inner.target.startswith(f"{outer.target}/") and not place.exists():
                place.mkdir(mode=0o775, parents=True)
                os.chown(place, *account)
                made.append(str(place))
    return made


def _outermost_first(mounts: Iterable[Mount]) -> list[Mount]:
    return sorted(mounts, key=lambda mount: mount.source)
