# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse the Solr cores in ``services.yaml`` (Platform.sh's documentation, add-services/solr.md)."""

from __future__ import annotations

import base64
import posixpath
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.release.project import keys
from trivet.release.project.findings import unknown
from trivet.release.project.section import Section

DEFAULT_CORE = "collection1"
BUILT_IN = "_default"
ARCHIVE = "!archive "
MAX_CONFIG_MIB = 32
NAME = re.compile(r"(?!(admin|configsets|lib|filestore|userfiles)$)[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}")
"""Valid core names. The excluded ones are Solr's own directories and URL paths."""
RESERVED_PROPERTIES = ("name", "dataDir", "ulogDir", "instanceDir", "loadOnStartup", "transient")


@dataclass(frozen=True)
class Core:
    """A Solr core.

    Attributes:
        key: File and key of its definition, for messages.
        files: Maps each path in ``conf/`` to a path in the repository; empty for Solr's ``_default``.
        properties: Entries of ``core.properties``.
        configset: Name of the configset that supplies the files, if any.
    """

    key: str
    files: Mapping[str, str] = field(default_factory=dict)
    properties: Mapping[str, str] = field(default_factory=dict)
    configset: str = ""

    def packed(self, repository: Path) -> dict[str, Any]:
        """Return the core with its file contents, in the format of :mod:`trivet.node.services.solr.cores`."""
        files = {name: base64.b64encode((repository / path).read_bytes()).decode() for name, path in self.files.items()}
        return {"key": self.key, "files": files, "properties": dict(self.properties)}


def read_cores(configuration: Section, repository: Path) -> dict[str, Core]:
    cores, by_name = configuration.section("cores"), {}
    for name in cores:
        if not NAME.fullmatch(name):
            cores.error(name, "is reserved or not a valid core name; use letters, digits, `_`, `.` and `-`")
        by_name[name] = _read_core(cores.section(name), configuration.section("configsets"), repository)
    if by_name and configuration.has("core_config"):
        configuration.error("core_config", "cannot be used with `cores`; move it to the `conf_dir` of one core")
    if not by_name:
        files = _archive_files(configuration, "core_config", repository) if configuration.has("core_config") else {}
        by_name[DEFAULT_CORE] = Core(f"{configuration.file}: {configuration.name()}", files)
    configsets = configuration.section("configsets")
    used = {core.configset for core in by_name.values()}
    configsets.warn_no_effect((name for name in configsets if name not in used), "because no core uses it")
    endpoints = configuration.section("endpoints")
    for name in endpoints:
        endpoint = endpoints.section(name, keys.SOLR_ENDPOINT)
        if (core := endpoint.text("core", DEFAULT_CORE)) not in by_name:
            endpoint.error("core", unknown("core", core, by_name))
    if not list(endpoints) and len(by_name) > 1 and DEFAULT_CORE not in by_name:
        configuration.error("cores", "no endpoint uses these cores; add `endpoints`, each with its `core`")
    return by_name


def endpoint_core(configuration: Mapping[str, Any], endpoint: str) -> str:
    """Return the core name for an endpoint of a validated service."""
    cores = [name for name in configuration.get("cores") or () if not name.startswith(".")]
    configured = ((configuration.get("endpoints") or {}).get(endpoint) or {}).get("core")
    return str(configured or (cores[0] if len(cores) == 1 else DEFAULT_CORE))


def _read_core(core: Section, configsets: Section, repository: Path) -> Core:
    core.check_keys(keys.SOLR_CORE)
    properties = {}
    for line in map(str.strip, core.text("core_properties").splitlines()):
        key, sign, value = map(str.strip, line.partition("="))
        if not line or line.startswith(("#", "!")):
            continue
        if not sign:
            core.error("core_properties", f"`{line}` is not a valid property; write `name=value`")
        elif key in RESERVED_PROPERTIES:
            core.error("core_properties", f"`{key}` is set by Trivet; remove it")
        properties[key] = value
    # Each core gets a copy of its configset.
    configset, files = properties.pop("configSet", BUILT_IN), {}
    if core.has("conf_dir"):
        if configset != BUILT_IN:
            core.warning("core_properties", "`configSet` has no effect when `conf_dir` is set; remove one of them")
        configset = ""
        files = _archive_files(core, "conf_dir", repository, properties.get("config"))
    elif configsets.has(configset):
        files = _archive_files(configsets, configset, repository, properties.get("config"))
    elif configset != BUILT_IN:
        core.error("core_properties", unknown("configset", configset, list(configsets)))
    return Core(f"{core.file}: {core.name()}", files, properties, configset)


def _archive_files(section: Section, key: str, repository: Path, main: str | None = None) -> dict[str, str]:
    """Return the files of ``!archive DIRECTORY``, a path relative to ``services.yaml``."""
    text, root, main = section.text(key), repository.resolve(), main or "solrconfig.xml"
    if not text.startswith(ARCHIVE):
        section.error(key, "must be a directory relative to this file, such as `!archive solr/conf`")
        return {}
    relative_path = Path(section.file).parent / text.removeprefix(ARCHIVE)
    folder = root / relative_path
    if not folder.resolve().is_relative_to(root) or Path(text.removeprefix(ARCHIVE)).is_absolute():
        section.error(key, f"{relative_path} is outside the repository")
        return {}
    conf = next((candidate for candidate in (folder, folder / "conf") if (candidate / main).is_file()), None)
    if conf is None:
        section.error(key, f"{relative_path / main} does not exist; commit it")
        return {}
    paths = [path for path in sorted(conf.rglob("*")) if path.is_symlink() or path.is_file()]
    if invalid_links := [path for path in paths if not path.is_file() or not path.resolve().is_relative_to(root)]:
        section.error(
            key, f"{invalid_links[0].relative_to(root)} does not link to a file in the repository; commit a copy"
        )
        return {}
    if sum(path.stat().st_size for path in paths) > MAX_CONFIG_MIB * 2**20:
        section.error(key, f"{relative_path} is larger than {MAX_CONFIG_MIB} MiB; keep only configuration there")
    return {str(path.relative_to(conf)): posixpath.normpath(path.relative_to(root)) for path in paths}
