# SPDX-License-Identifier: GPL-3.0-or-later
"""The cores of a Solr in ``services.yaml`` (Platform.sh's documentation, add-services/solr.md)."""

from __future__ import annotations

import base64
import posixpath
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.release.project import keys
from trivet.release.project.findings import near
from trivet.release.project.section import Section

DEFAULT_CORE = "collection1"
BUILT_IN = "_default"
ARCHIVE = "!archive "
LARGEST_MIB = 32
NAME = re.compile(r"(?!(admin|configsets|lib|filestore|userfiles)$)[A-Za-z0-9_][A-Za-z0-9_.-]{0,99}")
"""Of a core; the others are Solr's own folders and paths."""
OWN_PROPERTIES = ("name", "dataDir", "ulogDir", "instanceDir", "loadOnStartup", "transient")


@dataclass(frozen=True)
class Core:
    """One core.

    Attributes:
        key: file and key that name it, for messages.
        files: its configuration: the path in the repository by the path in ``conf/``; none for Solr's ``_default``.
        properties: of ``core.properties``.
        configset: name of the one that its files come from; empty for none.
    """

    key: str
    files: Mapping[str, str] = field(default_factory=dict)
    properties: Mapping[str, str] = field(default_factory=dict)
    configset: str = ""

    def packed(self, repository: Path) -> dict[str, Any]:
        """With the content of its files, as :mod:`trivet.node.services.solr.cores` takes it."""
        files = {name: base64.b64encode((repository / path).read_bytes()).decode() for name, path in self.files.items()}
        return {"key": self.key, "files": files, "properties": dict(self.properties)}


def read_cores(configuration: Section, repository: Path) -> dict[str, Core]:
    """The cores of a service by their names; what is wrong is told."""
    cores, found = configuration.section("cores"), {}
    for pair in cores:
        if not NAME.fullmatch(pair.key):
            cores.error(pair.key, "cannot name a core; use letters, digits, `_`, `.` and `-`, and no folder of Solr")
        found[pair.key] = _core(cores.section(pair.key), configuration.section("configsets"), repository)
    if found and configuration.has("core_config"):
        configuration.error("core_config", "stands beside `cores`; make it the `conf_dir` of one of them")
    if not found:
        files = _files(configuration, "core_config", repository) if configuration.has("core_config") else {}
        found[DEFAULT_CORE] = Core(f"{configuration.file}: {configuration.name()}", files)
    configsets = configuration.section("configsets")
    used = {core.configset for core in found.values()}
    configsets.no_effect((pair.key for pair in configsets if pair.key not in used), "because no core uses it")
    endpoints = configuration.section("endpoints")
    for pair in endpoints:
        endpoint = endpoints.section(pair.key)
        endpoint.only(keys.SOLR_ENDPOINT)
        if (core := endpoint.text("core", DEFAULT_CORE)) not in found:
            endpoint.error("core", f"there is no core `{core}`{near(core, found)}")
    if not list(endpoints) and len(found) > 1 and DEFAULT_CORE not in found:
        configuration.error("cores", "no endpoint leads to them; add `endpoints`, each with its `core`")
    return found


def core_of(configuration: Mapping[str, Any], endpoint: str) -> str:
    """The core that an endpoint of a checked service leads to."""
    cores = [name for name in configuration.get("cores") or () if not name.startswith(".")]
    named = ((configuration.get("endpoints") or {}).get(endpoint) or {}).get("core")
    return str(named or (cores[0] if len(cores) == 1 else DEFAULT_CORE))


def _core(core: Section, configsets: Section, repository: Path) -> Core:
    core.only(keys.SOLR_CORE)
    properties = {}
    for line in map(str.strip, core.text("core_properties").splitlines()):
        key, sign, value = map(str.strip, line.partition("="))
        if not line or line.startswith(("#", "!")):
            continue
        if not sign:
            core.error("core_properties", f"`{line}` is no property; write `name=value`")
        elif key in OWN_PROPERTIES:
            core.error("core_properties", f"`{key}` is Trivet's to set; remove it")
        properties[key] = value
    # Each core gets a copy of its configset.
    configset, files = properties.pop("configSet", BUILT_IN), {}
    if core.has("conf_dir"):
        if configset != BUILT_IN:
            core.warning("core_properties", "`configSet` has no effect beside `conf_dir`; remove one of them")
        configset = ""
        files = _files(core, "conf_dir", repository, properties.get("config"))
    elif configsets.has(configset):
        files = _files(configsets, configset, repository, properties.get("config"))
    elif configset != BUILT_IN:
        known = [pair.key for pair in configsets]
        core.error("core_properties", f"there is no configset `{configset}`{near(configset, known)}")
    return Core(f"{core.file}: {core.name()}", files, properties, configset)


def _files(section: Section, key: str, repository: Path, main: str | None = None) -> dict[str, str]:
    """The files of ``!archive FOLDER``, which lies beside ``services.yaml``."""
    text, root, main = section.text(key), repository.resolve(), main or "solrconfig.xml"
    if not text.startswith(ARCHIVE):
        section.error(key, "must name a folder beside this file; write for instance `!archive solr/conf`")
        return {}
    shown = Path(section.file).parent / text.removeprefix(ARCHIVE)
    folder = root / shown
    if not folder.resolve().is_relative_to(root) or Path(text.removeprefix(ARCHIVE)).is_absolute():
        section.error(key, f"{shown} leads out of the repository")
        return {}
    conf = next((one for one in (folder, folder / "conf") if (one / main).is_file()), None)
    if conf is None:
        section.error(key, f"there is no {shown / main}; commit it")
        return {}
    paths = [path for path in sorted(conf.rglob("*")) if path.is_symlink() or path.is_file()]
    if bad := [path for path in paths if not path.is_file() or not path.resolve().is_relative_to(root)]:
        section.error(key, f"{bad[0].relative_to(root)} is a link to no file of the repository; commit a copy")
        return {}
    if sum(path.stat().st_size for path in paths) > LARGEST_MIB * 2**20:
        section.error(key, f"{shown} has more than {LARGEST_MIB} MiB; keep only configuration there")
    return {str(path.relative_to(conf)): posixpath.normpath(path.relative_to(root)) for path in paths}
