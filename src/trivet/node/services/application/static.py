# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate Magento's static content before the deploy hook, and only if its sources have changed.

The sources are the release's files and the stores, themes and locales in the database. A checksum of each is stored
with the content. The hook may change the database, so that checksum is computed again afterwards.

A class in ``app/code`` counts only if Magento loaded it for the content. Of the others, the names of plugin methods
count, because they decide whether it is loaded.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.formats import STATIC_SOURCES
from trivet.node.services.application import generated, hooks, magento, recipes, settings, sql, static_trace
from trivet.node.services.application.instance import Instance, Overrides, platform_variable
from trivet.node.specs.application import BUILT
from trivet.node.specs.magento import STATIC_BY_BUILD

SOURCES_FILE = ".made-of"
BUILD_SPECIFIC_PATHS = frozenset({"generated", "var", f"{BUILT}/var", "vendor/composer", "vendor/autoload.php"})
"""These differ between two builds of the same files."""
IRRELEVANT_FILES = re.compile(r"/((page_)?layout/.*\.xml|etc/db_schema[^/]*|Setup/Patch/.*\.php)$")
OWN_CLASS = re.compile(r"app/code/.+/[A-Z]\w*\.php")
PLUGIN_METHOD = re.compile(rb"function\s+&?((?:before|around|after)\w+)", re.IGNORECASE)
TEMPLATE = re.compile(r"/templates/.*\.phtml$")
MINIFIES_TEMPLATES = re.compile(r"^[^#\n]*SKIP_HTML_MINIFICATION(?!['\"]?\s*:\s*true\b)", re.MULTILINE)
VARIABLE = re.compile(r"SCD|STATIC|LOCALE|MINIF|^CONFIG__|^MAGENTO_DC_")
QUERIES = {
    "store": "SELECT store_id, code, website_id FROM {} ORDER BY 1",
    "theme": "SELECT theme_id, parent_id, area, theme_path FROM {} ORDER BY 1",
    "admin_user": "SELECT DISTINCT interface_locale FROM {} ORDER BY 1",
    "translation": "SELECT COUNT(*), SUM(CRC32(CONCAT_WS('/', `string`, `translate`, locale, store_id))) FROM {}",
    "core_config_data": (
        "SELECT path, scope, scope_id, value FROM {}"
        " WHERE path RLIKE '^(general/locale/code|dev/|design/theme/)' ORDER BY 1, 2, 3"
    ),
}


def applies(instance: Instance) -> bool:
    """Return whether only a recipe in the deploy hook generates static content, into per-instance directories."""
    return (
        bool(generated.mounts_of(instance))
        and (recipe := recipes.of(instance)) is not None
        and recipe.is_whole_hook()
        and not (instance.code / STATIC_BY_BUILD).exists()
    )


def is_generated(instance: Instance) -> bool:
    return bool(_read_sources(instance))


def provide(instance: Instance, active: Instance, seconds: float, overrides: Overrides) -> str:
    """Reuse or regenerate an instance's static content. Return why it was regenerated, or an empty string."""
    (generated.directory_of(instance) / SOURCES_FILE).unlink(missing_ok=True)
    previous = _read_sources(active)
    current = _current_sources(instance, previous.get("loaded"))
    if previous == current:
        generated.seed(instance, active, reset=True)
        _write_sources(instance, current)
        return ""
    generated.seed(instance, active)
    # The hook's first step: Magento must see this release's module list, not the previous one.
    copy = f"cp -R {BUILT}/{magento.SETTINGS_DIRECTORY}/. {magento.SETTINGS_DIRECTORY}/"
    hooks.run_script(instance, "deploy", copy, seconds, overrides)
    settings.rewrite_env_php(instance, active)
    loaded = _generate(instance, seconds, overrides)
    _write_sources(instance, {**current, **_file_sources(instance, loaded)})
    if not previous:
        return "the sources of the previous content are unknown"
    if previous["files"] != current["files"]:
        return "files have changed"
    return "stores, themes or their settings have changed"


def refresh_after_hook(instance: Instance, seconds: float, overrides: Overrides) -> None:
    """After the hook, record the sources of the content it generated, or regenerate content that it invalidated."""
    if not (previous := _read_sources(instance)):
        # If this fails, the next deploy regenerates the content.
        with contextlib.suppress(AgentError):
            _write_sources(instance, _current_sources(instance, static_trace.finish(instance)))
    elif (stores := _stores_checksum(instance)) != previous["stores"]:
        loaded = _generate(instance, seconds, overrides)
        _write_sources(instance, {**_file_sources(instance, loaded), "stores": stores})


def _generate(instance: Instance, seconds: float, overrides: Overrides) -> list[str] | None:
    """Generate the content, and return the project's files that this loaded, if they are known."""
    recipe = recipes.of(instance)
    assert recipe is not None, "static content is generated separately only with a recipe"
    script = recipe.static()
    command = hooks.shell_line(["nice", hooks.SHELL, "-c", static_trace.start(instance) + script.text])
    hooks.run_script(instance, "deploy", command, seconds, {**overrides, **script.files})
    return static_trace.finish(instance)


def files_checksum(code: Path, loaded: Collection[str] | None = None) -> str:
    """Return a checksum of all release files except those known not to affect static content.

    Size and mtime stand for the content, from which a release derives the mtime (``trivet.release.build.archive``).

    Args:
        loaded: The files in ``app/code`` that Magento loaded for the content; None if they are unknown.
    """
    stages = code / ".magento.env.yaml"
    minifies = stages.is_file() and MINIFIES_TEMPLATES.search(stages.read_text(encoding="utf-8", errors="replace"))
    digest, directories = hashlib.sha256(), [""]
    while directories:
        directory = directories.pop()
        for entry in sorted(os.scandir(f"{code}/{directory}"), key=lambda item: item.name):
            path = directory + entry.name
            if path in BUILD_SPECIFIC_PATHS:
                continue
            if entry.is_dir(follow_symlinks=False):
                directories.append(f"{path}/")
            elif loaded is not None and path not in loaded and _is_own_class(path, entry):
                if methods := PLUGIN_METHOD.findall(Path(entry).read_bytes()):
                    digest.update(os.fsencode(f"{path}\0") + b" ".join(sorted(methods)) + b"\0")
            elif "/web/" in path or not (IRRELEVANT_FILES.search(path) or (TEMPLATE.search(path) and not minifies)):
                state = entry.stat(follow_symlinks=False)
                target = Path(entry).readlink() if entry.is_symlink() else ""
                digest.update(os.fsencode(f"{path}\0{state.st_size} {state.st_mtime_ns} {target}\0"))
    return digest.hexdigest()


def _is_own_class(path: str, entry: os.DirEntry[str]) -> bool:
    return OWN_CLASS.fullmatch(path) is not None and "/web/" not in path and not entry.is_symlink()


def _stores_checksum(instance: Instance) -> str:
    env_php = sql.read_env_php(instance)
    database = sql.database_from_env_php(env_php, instance.user)
    rows = database.ask(";".join(text.format(database.table(name)) for name, text in QUERIES.items()))
    variables = {**instance.environment, **platform_variable(instance, "VARIABLES")}
    parts = [rows, env_php.get("system"), {name: value for name, value in variables.items() if VARIABLE.search(name)}]
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()


def _file_sources(instance: Instance, loaded: list[str] | None) -> dict[str, Any]:
    if loaded is None:
        return {"files": files_checksum(instance.code)}
    return {"files": files_checksum(instance.code, set(loaded)), "loaded": loaded}


def _current_sources(instance: Instance, loaded: list[str] | None) -> dict[str, Any]:
    return {**_file_sources(instance, loaded), "stores": _stores_checksum(instance)}


def _read_sources(instance: Instance) -> dict[str, Any]:
    try:
        sources = STATIC_SOURCES.checked(
            json.loads((generated.directory_of(instance) / SOURCES_FILE).read_text(encoding="utf-8"))
        )
        loaded = {"loaded": sources["loaded"]} if "loaded" in sources else {}
        return {"files": sources["files"], "stores": sources["stores"], **loaded}
    except (OSError, ValueError, KeyError):
        return {}


def _write_sources(instance: Instance, sources: Mapping[str, Any]) -> None:
    replace_file(generated.directory_of(instance) / SOURCES_FILE, json.dumps(sources), PRIVATE)
