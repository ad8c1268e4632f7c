# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse ``.magento.app.yaml`` (Adobe's guide, application/*.md; Platform.sh's documentation)."""

from __future__ import annotations

import posixpath
import re
import zoneinfo
from dataclasses import asdict, dataclass
from functools import cached_property
from typing import Any

from trivet.release.project import cron, keys
from trivet.release.project.findings import Report, did_you_mean, unknown
from trivet.release.project.literals import INI_NAME, php_size_warning
from trivet.release.project.locations import normalize_path, read_locations
from trivet.release.project.reader import Leaf, Listing, Table, is_null, to_plain
from trivet.release.project.section import Section, as_text, as_written
from trivet.release.project.services import is_older, read_disk
from trivet.user_input import describe_character, find_invisible

RUNTIMES = ("php", "nodejs")
UNSUPPORTED_RUNTIMES = ("dotnet", "elixir", "golang", "java", "lisp", "python", "ruby", "rust")
OLDEST_PHP = "8.1"
FLAVORS = ("none", "composer", "default")
SOURCES = ("shared", "local", "service", "tmp", "storage", "instance")
MAX_CRON_SECONDS = 86400
CRON_SHUTDOWN_SECONDS = 10
MAX_NAME_LENGTH = 64
"""Application, cron and worker names become part of systemd unit names."""
MAX_VARIABLE_BYTES = 128 * 1024
"""Kernel limit for one environment variable, including its name (``MAX_ARG_STRLEN``)."""
RESERVED_VARIABLE = re.compile(
    r"TRIVET_NODES|(MAGENTO_CLOUD|PLATFORM)_(APP_DIR|APPLICATION|APPLICATION_NAME|BRANCH|DOCUMENT_ROOT|ENVIRONMENT"
    r"|LOCKS_DIR|PROJECT|PROJECT_ENTROPY|RELATIONSHIPS|ROUTES|SMTP_HOST|TREE_ID|VARIABLES)"
)


@dataclass(frozen=True)
class Relationship:
    """A named connection from an application to an endpoint of a service or of another application.

    Attributes:
        service: Service id or application name.
        endpoint: Empty for the default endpoint.
    """

    name: str
    service: str
    endpoint: str
    line: int


@dataclass(frozen=True)
class Mount:
    """A directory that stays writable after the build.

    Attributes:
        path: Relative to the application root, without leading or trailing slashes.
        source: ``shared`` (by all nodes), ``local``, ``tmp``, ``service``, ``storage`` or ``instance``.
        source_path: Path within the source.
    """

    path: str
    source: str
    source_path: str
    line: int


@dataclass(frozen=True)
class Cron:
    """A scheduled command."""

    name: str
    spec: str
    command: str
    shutdown_timeout_seconds: int
    timeout_seconds: int


@dataclass(frozen=True)
class Application:
    """A parsed application file, with defaults applied."""

    file: str
    root: str
    name: str
    runtime: str
    version: str
    flavor: str
    dependencies: dict[str, Any]
    extensions: tuple[str, ...]
    disabled_extensions: tuple[str, ...]
    relationships: tuple[Relationship, ...]
    disk_mb: int | None
    mounts: tuple[Mount, ...]
    hooks: dict[str, str]
    crons: tuple[Cron, ...]
    workers: dict[str, str]
    locations: dict[str, dict[str, Any]]
    environment: dict[str, str]
    ini: dict[str, str]
    timezone: str = ""
    nodejs: str = ""
    """Node.js versions allowed for the build, as an npm range or an ``.nvmrc`` line; empty for any."""

    @cached_property
    def mounts_by_path(self) -> dict[str, Mount]:
        return {mount.path: mount for mount in self.mounts}

    def to_dict(self) -> dict[str, Any]:
        data = asdict(self)
        for item in (*data["relationships"], *data["mounts"]):
            del item["line"]
        return data


def read_application(
    table: Table, file: str, root: str, report: Report, *, path: tuple[str, ...] = (), name: str = ""
) -> Application | None:
    """Parse an application and add its problems to ``report``. Return None if it has no valid name.

    Args:
        file: Path of the file within the project.
        root: Directory of the file; ``/`` for the project root.
        path: Keys that lead to ``table`` within the file.
        name: Default for the ``name`` key.
    """
    top = Section(table, file, report, path)
    top.check_keys(keys.APPLICATION)
    name = _read_name(top, name)
    runtime, version = _read_type(top)
    top.deployed = runtime != "nodejs"
    variables = top.section("variables", keys.VARIABLES)
    env = variables.section("env")
    runtime_section = top.section("runtime", keys.RUNTIME)
    source = top.section("source", keys.SOURCE)
    if normalize_path(source.text("root")) is None:
        source.error("root", "must be a path inside the project")
    web = top.section("web", keys.WEB)
    application = Application(
        file=file,
        root=source.text("root", root),
        name=name,
        runtime=runtime,
        version=version,
        flavor=_read_flavor(top, runtime),
        dependencies=_read_dependencies(top.section("dependencies"), runtime),
        extensions=_read_extensions(runtime_section),
        disabled_extensions=runtime_section.texts("disabled_extensions"),
        relationships=_read_relationships(top.section("relationships")),
        disk_mb=read_disk(top),
        mounts=_read_mounts(top.section("mounts")),
        hooks=_read_hooks(top.section("hooks")),
        crons=_read_crons(top.section("crons")),
        workers=_read_workers(top.section("workers")),
        locations=read_locations(web.section("locations")),
        environment=_read_environment(env),
        ini=_read_ini(variables.section("php")),
        timezone=_read_timezone(top),
    )
    if runtime == "nodejs" and env.has("PORT"):
        env.note("PORT", "is overridden: the platform sets PORT for this application")
    if top.deployed:
        _check_served_mounts(application, top)
    if application.timezone and not application.crons:
        top.warn_no_effect(["timezone"], "without `crons`; for PHP, set `date.timezone` in `variables.php`")
    return application if name else None


def _read_name(top: Section, default: str) -> str:
    name = top.text("name", default)
    if not name:
        top.error("name", "`name` is missing; routes refer to the application by it")
    elif not re.fullmatch(r"[a-z0-9]+(?:[-_][a-z0-9]+)*", name):
        top.error("name", f"`{name}` is not a valid name: use lower-case letters and digits")
        return ""
    elif len(name) > MAX_NAME_LENGTH:
        top.error("name", f"must be at most {MAX_NAME_LENGTH} characters long")
    return name


def _read_type(top: Section) -> tuple[str, str]:
    text = top.text("type")
    if not text:
        top.error("type", "`type` is missing; for example, write `type: php:8.2`")
        return "", ""
    match = re.fullmatch(r"([a-z-]+):(\d[\w.]*)", text)
    if match is None:
        parts = re.fullmatch(r"(?P<name>[a-z]+)[ :=-]*(?P<version>\d[\w.]*)", text.lower().replace(",", "."))
        hint = f"; did you mean `{parts['name']}:{parts['version']}`?" if parts is not None else ""
        top.error("type", f"`{text}` must have the form `<name>:<version>`{hint}")
        return "", ""
    runtime, version = match.groups()
    if runtime in UNSUPPORTED_RUNTIMES:
        top.error("type", f"`{runtime}` is not supported; the runtime must be {' or '.join(RUNTIMES)}")
    elif runtime not in RUNTIMES:
        top.error("type", unknown("runtime", runtime, RUNTIMES))
    elif runtime == "nodejs":
        top.warning("type", "a Node.js application can be built but not deployed: environments run only PHP")
    elif is_older(version, OLDEST_PHP):
        advice = f"upgrade Magento to a version for PHP {OLDEST_PHP} or later"
        top.warning("type", f"`{text}` has reached end of life; {advice}")
    return runtime, version


def _read_dependencies(section: Section, runtime: str) -> dict[str, Any]:
    for key in section:
        packages = section.section(key)
        if key not in RUNTIMES:
            section.warn_no_effect([key], f"because builds install only {' and '.join(RUNTIMES)} packages")
            continue
        if key == "php" and runtime == "nodejs" and list(packages):
            section.undeployable(key, "PHP is not available in the build of a Node.js application; remove this key")
        if packages.has("require"):
            packages.check_keys(keys.PHP_DEPENDENCIES)
            packages = packages.section("require")
        for package in packages:
            version = packages.value(package)
            if not isinstance(version, Leaf) or is_null(version):
                packages.undeployable(package, "must be a package with a version; write `'*'` for any version")
    return {key: as_written(section.value(key)) for key in section if isinstance(section.value(key), Table)}


def _read_timezone(top: Section) -> str:
    name = top.text("timezone")
    # Skip the check if the controller has no time zone database.
    if name and (known := zoneinfo.available_timezones()) and name not in known:
        top.error("timezone", unknown("time zone", name, known))
    return name


def _read_flavor(top: Section, runtime: str) -> str:
    build = top.section("build", keys.BUILD)
    flavor = build.text("flavor", "none")
    if flavor not in FLAVORS:
        build.error("flavor", _invalid_choice("flavor", flavor, FLAVORS))
    elif flavor == "composer" and runtime == "nodejs":
        build.warn_no_effect(["flavor"], "for a Node.js application; `default` runs `npm install`")
    return flavor


def _read_extensions(runtime: Section) -> tuple[str, ...]:
    """Return the extension names. Each entry is a name, or a mapping with ``name`` and ``configuration``."""
    value = runtime.value("extensions")
    if not isinstance(value, Listing):
        return runtime.texts("extensions")
    names = []
    for number, item in enumerate(value.items):
        if isinstance(item, Leaf):
            names.append(as_text(item))
        elif isinstance(item, Table) and item.get("name") is not None:
            path = (*runtime.path, "extensions", str(number))
            Section(item, runtime.file, runtime.report, path).check_keys(keys.EXTENSION)
            names.append(str(to_plain(item)["name"]))
        else:
            runtime.error("extensions", "each extension must be a name or a mapping with `name`")
    return tuple(names)


def _read_relationships(section: Section) -> tuple[Relationship, ...]:
    relationships = []
    for name in section:
        if isinstance(section.value(name), Table):
            entry = section.section(name, keys.RELATIONSHIP)
            service, endpoint = entry.text("service", name), entry.text("endpoint")
        else:
            # An empty value means the service with the same name as the relationship.
            service, _, endpoint = section.text(name, name).partition(":")
        relationships.append(Relationship(name, service, endpoint, section.line(name)))
    return tuple(relationships)


def _read_mounts(section: Section) -> tuple[Mount, ...]:
    mounts = []
    for pair in section.table:
        if pair.key.startswith(".") and not pair.key.startswith(".."):
            message = f"keys that start with a dot are ignored, so this directory is not writable; write `/{pair.key}`"
            section.warning(pair.key, message)
            continue
        mount = _read_mount(section, pair.key)
        if mount is not None:
            section.check_single_line(pair.key, mount.path, mount.source_path)
            mounts.append(mount)
    _check_nested(section, mounts)
    return tuple(sorted(mounts, key=lambda mount: mount.path))


def _check_nested(section: Section, mounts: list[Mount]) -> None:
    """Reject duplicate mount paths and nested mounts with different sources, as the platform does."""
    by_path: dict[str, Mount] = {}
    for mount in mounts:
        if (first := by_path.setdefault(mount.path, mount)) is not mount:
            message = f"has the same path as the mount on line {first.line}; remove one of them"
            section.error(mount.path, message, mount.line)
    for inner in mounts:
        parts = inner.path.split("/")
        for length in range(1, len(parts)):
            outer = by_path.get("/".join(parts[:length]))
            if outer is not None and inner.source != outer.source:
                message = (
                    f"is inside the mount `{outer.path}`, so its source must be `{outer.source}`, not `{inner.source}`"
                )
                section.error(inner.path, message, inner.line)


def _check_served_mounts(application: Application, top: Section) -> None:
    """Reject a `$` in the path of a mount that nginx serves files from."""
    roots = [
        normalize_path(str(item["root"])) for item in application.locations.values() if item.get("root") is not None
    ]
    for mount in application.mounts:
        shared_parents = ((root, posixpath.commonpath((root, mount.path)) or ".") for root in roots if root)
        if "$" in mount.path + mount.source_path and any(
            parent in (root, mount.path) for root, parent in shared_parents
        ):
            message = "is served by nginx, which interprets `$` as a variable; remove the `$`"
            top.error(f"mounts.{mount.path}", message, mount.line)


def _read_mount(section: Section, key: str) -> Mount | None:
    path = normalize_path(key)
    if path is None or path == ".":
        section.error(key, "a mount must be inside the application")
        return None
    if "\\" in path:
        section.error(key, f"a backslash is not a path separator; write `{key.replace(chr(92), '/')}`")
        return None
    line = section.line(key)
    if not isinstance(section.value(key), Table):
        source, separator, subpath = (part.strip() for part in section.text(key).partition(":"))
        if not separator:
            section.error(key, "a mount must be `shared:files/<directory>` or a mapping with `source`")
            return None
        if source not in SOURCES:
            section.error(key, _invalid_choice("source", source, SOURCES))
            return None
        source_path = normalize_path(re.sub(r"^files(/|$)", "", subpath.strip("/")) or path)
        if source_path is None:
            section.error(key, "must be a path inside the mount's source")
            return None
        if (character := find_invisible(source_path)) is not None:
            section.error(key, f"the path contains {describe_character(character)}; remove it")
            return None
        return Mount(path, source, source_path, line)
    mount = section.section(key, keys.MOUNT)
    source = mount.text("source")
    if source not in SOURCES:
        mount.error("source", _invalid_choice("source", source, SOURCES))
        return None
    if source == "service" and not mount.has("service"):
        mount.error("source", "`source: service` requires a service id in the key `service`")
    if mount.has("service"):
        mount.warning("service", "has no effect: `source: service` uses the shared volume")
    source_path = normalize_path(mount.text("source_path", path))
    if source_path is None:
        mount.error("source_path", "must be a path inside the mount's source")
        return None
    return Mount(path, source, source_path, line)


def _invalid_choice(noun: str, value: str, choices: tuple[str, ...]) -> str:
    return f"`{value}` is not a valid {noun}; use one of {', '.join(choices)}{did_you_mean(value, choices)}"


def _read_hooks(section: Section) -> dict[str, str]:
    section.check_keys(keys.HOOKS)
    hooks = {}
    for name in keys.names(keys.HOOKS):
        script = section.command(name)
        if not script:
            continue
        hooks[name] = script
        commands = [row for row in script.splitlines() if row.strip() and not row.lstrip().startswith("#")]
        if len(commands) > 1 and not re.search(r"^\s*set\s+-\w*e", script, re.MULTILINE):
            section.warning(name, "has several commands but no `set -e`, so only a failure of the last one is detected")
    return hooks


def _read_crons(section: Section) -> tuple[Cron, ...]:
    crons = []
    for name in section:
        entry = section.section(name, keys.CRON)
        _check_job_name(section, name)
        spec = entry.text("spec")
        commands = entry.section("commands", keys.CRON_COMMANDS)
        command = entry.command("cmd") or commands.command("start")
        if entry.text("cmd"):
            commands.warn_no_effect(["start"], "when `cmd` is set; remove one of them")
        if not spec:
            section.error(name, "`spec` is missing; for example, write `spec: '*/5 * * * *'`")
        elif (problem := cron.find_error(spec)) is not None:
            entry.error("spec", problem)
        elif (warning := cron.find_warning(spec)) is not None:
            entry.warning("spec", warning)
        if not command:
            section.error(name, "`cmd` (or `commands.start`) is missing")
        timeout = _read_seconds(entry, "timeout", MAX_CRON_SECONDS)
        if timeout > MAX_CRON_SECONDS:
            entry.error("timeout", f"must be at most {MAX_CRON_SECONDS} seconds, not {timeout}")
        shutdown_timeout = _read_seconds(entry, "shutdown_timeout", CRON_SHUTDOWN_SECONDS)
        crons.append(Cron(name, spec, command, shutdown_timeout, timeout))
    return tuple(crons)


def _read_seconds(section: Section, key: str, default: int) -> int:
    seconds = section.number(key)
    if seconds is not None and seconds < 1:
        section.warn_no_effect([key], f"below 1; the default of {default} seconds applies")
    return seconds if seconds is not None and seconds > 0 else default


def _check_job_name(section: Section, name: str) -> None:
    if not re.fullmatch(rf"[A-Za-z0-9_-]{{1,{MAX_NAME_LENGTH}}}", name):
        section.undeployable(name, f"is not a valid name; use at most {MAX_NAME_LENGTH} letters, digits, `_` and `-`")


def _read_workers(section: Section) -> dict[str, str]:
    workers = {}
    for name in section:
        worker = section.section(name, keys.WORKER)
        _check_job_name(section, name)
        commands = worker.section("commands", keys.WORKER_COMMANDS)
        workers[name] = commands.command("start")
        if not workers[name]:
            section.error(name, "`commands.start` is missing: a worker needs a command that runs continuously")
    return workers


def _read_variables(section: Section) -> dict[str, str]:
    for name in section:
        if isinstance(leaf := section.value(name), Leaf) and leaf.changes:
            section.warning(name, f"other YAML parsers read `{leaf.written}` as the number {leaf.value}; quote it")
    return section.text_values()


def _read_environment(section: Section) -> dict[str, str]:
    variables = _read_variables(section)
    for name, value in variables.items():
        if not re.fullmatch(r"[A-Za-z_]\w*", name, re.ASCII):
            section.undeployable(
                name, "is not a valid variable name; use letters, digits and `_`, and do not start with a digit"
            )
        elif RESERVED_VARIABLE.fullmatch(name):
            section.warn_no_effect([name], "outside the build: Trivet sets this variable")
        elif "\0" in value:
            section.undeployable(name, "must not contain a null byte; remove it")
        elif len(f"{name}={value}\0".encode()) > MAX_VARIABLE_BYTES:
            section.undeployable(name, f"is larger than {MAX_VARIABLE_BYTES} bytes; put the value in a file")
    return variables


def _read_ini(section: Section) -> dict[str, str]:
    settings = _read_variables(section)
    for name, value in settings.items():
        if not INI_NAME.fullmatch(name):
            section.undeployable(name, "is not a valid PHP setting name; use letters, digits, `_`, `.` and `-`")
        section.check_single_line(name, value)
        if "${" in value:
            section.undeployable(name, "must not contain `${`; put this setting into php.ini")
        if name == "variables_order" and value != "EGPCS":
            section.warn_no_effect([name], "for Magento, which always runs with `EGPCS`")
        if message := php_size_warning(value):
            section.warning(name, message)
    return settings
