# SPDX-License-Identifier: GPL-3.0-or-later
"""Application instances on this node: their description, files and systemd unit."""

from __future__ import annotations

import base64
import json
import os
import pwd
import re
import shutil
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from trivet.node.common.atomic import replace_file, sync_tree
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.services.application import preload
from trivet.node.services.application.schedule import Cron
from trivet.node.services.web import opcache
from trivet.node.specs.application import BUILT, HOME, INSTANCES, RELEASES, SHARED_MEMORY_MIB, UNIT
from trivet.node.specs.host import AGENT_PROGRAM
from trivet.node.specs.magento import PROGRAM as MAGENTO_PROGRAM

NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,63}-[0-9a-f]{12}-[0-9a-f]{8}")
"""Application name, release hash and configuration hash."""
CURRENT = "current"
DESCRIPTION = "instance.json"
PHP_SETTINGS = "php"
"""Instance subdirectory that the application's user can read, because command-line PHP runs as that user."""
SCAN_DIRECTORIES = {"cli": "cli.d", "fpm": "fpm.d"}
"""Instance subdirectories with symlinks to its extensions and the node's PHP settings, by SAPI."""
BIN = "bin"
"""Instance subdirectory that comes first in the ``PATH`` of its processes."""
DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
PROGRAMS = Path("/usr/bin")
UNITS = Path("/etc/systemd/system")
START_SECONDS, STOP_SECONDS = 90.0, 120.0

Overrides = Mapping[str, str]
"""Directories to mount instead of, or inside, an instance's mounts, by target path."""
NO_OVERRIDES: Overrides = {}


@dataclass(frozen=True)
class Mount:
    """A writable directory of an instance.

    Attributes:
        source: Path on the node.
        target: Path under ``/app``.
        shared: Whether it is on the shared volume.
        begins_as: For a per-instance mount, the directory to copy initially if no release is active yet.
    """

    source: str
    target: str
    shared: bool
    begins_as: str = ""


@dataclass(frozen=True)
class Instance:
    """A release with its runtime configuration.

    Attributes:
        user: System user that it runs as.
        nginx: Directives for its nginx ``server`` block.
        sites: Directives for hosts that have their own ``server`` block in front of it, by host name.
        address: Loopback address on which nginx serves it.
        beside: Its companions: instances of the project's other applications, deployed and removed with it.
        files: Additional files in its directory, as text by file name.
        environment: Variables for PHP-FPM, hooks, crons and workers.
        warm_up: Paths to request before it receives traffic.
        hooks: The ``deploy`` and ``post_deploy`` scripts.
        workers: Long-running commands started on every node, by name.
        php: PHP version. Empty if stored by an earlier Trivet version; it then uses the inventory's PHP.
        extensions: PHP extensions that its release loads.
        disabled_extensions: Extensions that it does not load even if the inventory adds them.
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
        return PROGRAMS / f"php{self.php}"

    @property
    def together(self) -> tuple[Instance, ...]:
        return (self, *self.beside)

    @property
    def all_crons(self) -> tuple[Cron, ...]:
        """The crons of this instance and its companions. Their names are unique."""
        return tuple(cron for app in self.together for cron in app.crons)

    def owner(self, cron: Cron) -> Instance | None:
        return next((app for app in self.together if cron in app.crons), None)

    def on_node(self, folder: str) -> Path | None:
        """Map an application directory to its path on the node, or None if it is not in a mount."""
        target = f"{HOME}/{folder}/"
        enclosing = [mount for mount in self.mounts if target.startswith(f"{mount.target}/")]
        mount = max(enclosing, key=lambda item: len(item.target), default=None)
        return Path(mount.source) / target.removeprefix(f"{mount.target}/") if mount else None

    @property
    def directory(self) -> Path:
        return INSTANCES.default / self.name

    @property
    def code(self) -> Path:
        return RELEASES.default / self.release / "app"

    @property
    def unit(self) -> str:
        return f"{UNIT}{self.name}.service"

    def to_dict(self) -> dict[str, Any]:
        return asdict(self)

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Instance:
        try:
            formats.INSTANCE.checked(data)
            tuples: dict[str, Any] = {
                "mounts": tuple(Mount(**formats.known_keys(Mount, item)) for item in data["mounts"]),
                "crons": tuple(
                    Cron(**{**formats.known_keys(Cron, item), "times": tuple(map(tuple, item["times"]))})
                    for item in data.get("crons", ())
                ),
                "beside": tuple(map(cls.from_dict, data.get("beside", ()))),
                "warm_up": tuple(data["warm_up"]),
                "extensions": tuple(data.get("extensions", ())),
                "disabled_extensions": tuple(data.get("disabled_extensions", ())),
            }
            instance = cls(**formats.known_keys(cls, data) | tuples)
        except formats.LaterFormat as error:
            raise AgentError(f"cannot read the instance description: {error}") from error
        except (KeyError, TypeError, ValueError) as error:
            raise AgentError(f"invalid instance description: {error!r}") from error
        instance.check()
        return instance

    def check(self) -> None:
        if not NAME.fullmatch(self.name) or not self.name.startswith(f"{self.release}-"):
            raise AgentError(f"{self.name!r} is not a valid instance name for release {self.release!r}")
        parts = [Path(name).parts for name in self.files]
        if any(".." in item or item[:1] == ("/",) for item in parts):
            raise AgentError("an instance file path points outside the instance directory")
        names = (*self.workers, *(cron.name for cron in self.crons))
        if invalid := [name for name in names if not re.fullmatch(r"[A-Za-z0-9_-]{1,64}", name)]:
            raise AgentError(f"{invalid[0]!r} is not a valid cron or worker name")
        if not re.fullmatch(r"([0-9]+\.[0-9]+)?", self.php):
            raise AgentError(f"{self.php!r} is not a valid PHP version")
        if not re.fullmatch(r"127(\.\d{1,3}){3}", self.address):
            raise AgentError(f"{self.address} is not a loopback address")
        for mount in self.mounts:
            target = Path(mount.target)
            if target.parts[:2] != ("/", HOME.strip("/")) or ".." in target.parts:
                raise AgentError(f"mount {mount.target} is outside the application directory")
            if re.search(r"[\x00-\x1f\x7f]", mount.source + mount.target):
                raise AgentError(f"the path of mount {mount.target!r} contains a control character")


def list_names() -> list[str]:
    return sorted(path.name for path in INSTANCES.default.glob("*") if NAME.fullmatch(path.name) and path.is_dir())


def created_at(name: str) -> float:
    return (INSTANCES.default / name).stat().st_mtime


def current() -> str | None:
    link = INSTANCES.default / CURRENT
    return str(link.readlink()) if link.is_symlink() else None


def load(name: str) -> Instance:
    path = INSTANCES.default / name / DESCRIPTION
    if not NAME.fullmatch(name) or not path.is_file():
        raise AgentError(f"this node has no instance {name} (available: {', '.join(list_names()) or 'none'})")
    return read_description(path)


def read_description(path: Path) -> Instance:
    return Instance.from_dict(json.loads(path.read_text(encoding="utf-8")))


def active_instance() -> Instance | None:
    name = current()
    return load(name) if name else None


def active_instances() -> tuple[Instance, ...]:
    """Return the active instance and its companions."""
    return active.together if (active := active_instance()) else ()


def platform_variable(instance: Instance, name: str) -> dict[str, Any]:
    """Decode the base64 JSON in ``MAGENTO_CLOUD_<name>``; empty if it is not set."""
    return dict(json.loads(base64.b64decode(instance.environment.get(f"MAGENTO_CLOUD_{name}", "")) or b"{}"))


def account_of(instance: Instance) -> tuple[int, int]:
    """Return the UID and GID of the instance's user."""
    try:
        entry = pwd.getpwnam(instance.user)
    except KeyError as error:
        raise AgentError(f"user {instance.user} does not exist on this node") from error
    return entry.pw_uid, entry.pw_gid


def write(instance: Instance, gid: int) -> None:
    """Write an instance's files and systemd drop-in, replacing existing ones. ``gid`` is its user's group."""
    INSTANCES.default.mkdir(mode=0o755, parents=True, exist_ok=True)
    staged = INSTANCES.default / f".{instance.name}"
    shutil.rmtree(staged, ignore_errors=True)
    # Only root can read the contents, except for the PHP settings.
    staged.mkdir(mode=0o711)
    search_path = f"{instance.directory}/{BIN}:{instance.environment.get('PATH', DEFAULT_PATH)}"
    texts = {
        **instance.files,
        "environment": environment_file({**instance.environment, "PATH": search_path}),
        **{f"hooks/{name}": script for name, script in instance.hooks.items()},
        **opcache.SCRIPTS,
        DESCRIPTION: json.dumps(instance.to_dict()),
    }
    for name, text in texts.items():
        path = staged / name
        path.parent.mkdir(mode=0o755, exist_ok=True)
        path.write_text(text, encoding="utf-8")
        path.chmod(0o600)
        if path.parent.name == PHP_SETTINGS:
            os.chown(path, -1, gid)
            path.chmod(0o640)
    (staged / BIN).mkdir()
    (staged / BIN).chmod(0o755)
    (staged / BIN / "php").symlink_to(instance.php_program)
    (staged / BIN / MAGENTO_PROGRAM).symlink_to(AGENT_PROGRAM.default)
    with suppress(FileNotFoundError):
        os.link(instance.directory / preload.LIST, staged / preload.LIST)
    sync_tree(staged)
    shutil.rmtree(instance.directory, ignore_errors=True)
    staged.rename(instance.directory)
    _write_drop_in(instance)


def _write_drop_in(instance: Instance) -> None:
    directory = UNITS / f"{instance.unit}.d"
    directory.mkdir(exist_ok=True)
    text = "\n".join(["[Service]", *unit_lines([*mount_settings(instance), *_php_fpm_settings(instance)]), ""])
    path = directory / "mounts.conf"
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        replace_file(path, text)
        run_command(["systemctl", "daemon-reload"], 60.0)


def _php_fpm_settings(instance: Instance) -> list[str]:
    """Return the unit settings that replace the inventory's PHP-FPM with the instance's version."""
    if not instance.php:
        return []
    directory = instance.directory
    return [
        f"Environment=PHP_INI_SCAN_DIR={directory}/{SCAN_DIRECTORIES['fpm']}:{directory}/{PHP_SETTINGS}",
        "ExecStart=",
        f"ExecStart=/usr/sbin/php-fpm{instance.php} --nodaemonize --fpm-config {directory}/php-fpm.conf",
    ]


def unit_lines(settings: Iterable[str]) -> list[str]:
    """Escape ``%``, which starts a specifier in a unit file but not on a command line (systemd.unit)."""
    return [setting.replace("%", "%%") for setting in settings]


def mount_settings(instance: Instance, overrides: Overrides = NO_OVERRIDES) -> list[str]:
    """Return the unit settings that mount an instance's code and writable directories."""
    folders = {mount.target: mount.source for mount in instance.mounts} | dict(overrides)
    mounts = [f"BindPaths={quote_path(source)}:{quote_path(target)}" for target, source in folders.items()]
    shared_memory = f"TemporaryFileSystem=/dev/shm:size={SHARED_MEMORY_MIB}M,mode=1777"
    return [f"BindReadOnlyPaths={instance.code}:{HOME}", *mounts, shared_memory]


def quote_path(path: str) -> str:
    """Quote a path for a unit setting whose fields are separated by spaces and colons."""
    if not re.search(r"""[\s:'"\\]""", path):
        return path
    return '"' + re.sub(r'(["\\])', r"\\\1", path) + '"'


def php_cli_settings(instance: Instance) -> list[str]:
    """Return the unit settings that give command-line PHP the application's PHP settings.

    An empty first entry selects PHP's compiled-in scan directory (PHP manual, *Scan directories*).
    """
    extensions = f"{instance.directory}/{SCAN_DIRECTORIES['cli']}" if instance.php else ""
    return [f"Environment=PHP_INI_SCAN_DIR={extensions}:{instance.directory}/{PHP_SETTINGS}"]


def built_file_settings(instance: Instance, paths: Iterable[str]) -> list[str]:
    """Return the unit settings that mount the build's copies of files over those in a writable mount.

    ece-tools stores such files in ``init/``, and its deploy hook copies them into the mount. A setting has no effect
    if the build has no such file. ``paths`` are relative to the application root.
    """
    settings = []
    for path in paths:
        _ensure_mount_point(instance, path, account_of(instance))
        settings.append(f"BindReadOnlyPaths=-{instance.code}/{BUILT}/{path}:{HOME}/{path}")
    return settings


def _ensure_mount_point(instance: Instance, path: str, account: tuple[int, int]) -> None:
    """Create a file's mount point. systemd would create it as root, unwritable by hooks."""
    target = f"{HOME}/{path}"
    enclosing = [mount for mount in instance.mounts if target.startswith(f"{mount.target}/")]
    if not enclosing or not (instance.code / BUILT / path).is_file():
        return
    mount = max(enclosing, key=lambda item: len(item.target))
    mount_point = Path(mount.source) / Path(target).relative_to(mount.target)
    if not os.path.lexists(mount_point) and mount_point.parent.is_dir():
        mount_point.touch(mode=0o660)
        os.chown(mount_point, *account)


def environment_file(values: Mapping[str, str]) -> str:
    return "".join(f"{name}={quoted(value)}\n" for name, value in sorted(values.items()))


def quoted(value: str) -> str:
    return '"' + re.sub(r'(["\\$`])', r"\\\1", value) + '"'


def is_active(unit: str) -> bool:
    try:
        run_command(["systemctl", "is-active", "--quiet", unit], 30.0)
    except AgentError:
        return False
    return True


def list_units(*filters: str) -> list[str]:
    output = run_command(["systemctl", "list-units", "--plain", "--no-legend", *filters], 30.0).stdout
    return [line.split()[0] for line in output.splitlines() if line.strip()]


def stop(name: str) -> None:
    """Stop an instance after its in-flight requests have finished."""
    run_command(["systemctl", "stop", f"{UNIT}{name}.service"], STOP_SECONDS)


def remove(name: str) -> None:
    """Stop an inactive instance and remove its files, if it exists. Its release is retained."""
    if name == current():
        raise AgentError(f"cannot remove {name}: it is the active instance on this node")
    stop(name)
    shutil.rmtree(UNITS / f"{UNIT}{name}.service.d", ignore_errors=True)
    shutil.rmtree(INSTANCES.default / name, ignore_errors=True)
    shutil.rmtree(INSTANCES.default / f".{name}", ignore_errors=True)


def create_mounts(instance: Instance, account: tuple[int, int], *, shared: bool) -> list[str]:
    """Create missing mount directories and return their paths.

    Args:
        account: UID and GID of the owner.
        shared: Create the mounts on the shared volume instead of the local ones.
    """
    mounts = [mount for mount in instance.mounts if mount.shared == shared]
    created = []

    def create(path: Path) -> None:
        path.mkdir(mode=0o775, parents=True)
        os.chown(path, *account)
        created.append(str(path))

    # Sorted, so that outer directories come first.
    for source in sorted(mount.source for mount in mounts):
        if not Path(source).is_dir():
            create(Path(source))
    # systemd would create the mount points of nested mounts as root.
    for outer in mounts:
        for inner in instance.mounts:
            mount_point = Path(outer.source) / os.path.relpath(inner.target, outer.target)
            if inner.target.startswith(f"{outer.target}/") and not mount_point.exists():
                create(mount_point)
    return created
