# SPDX-License-Identifier: GPL-3.0-or-later
"""Static content of a Magento is made before its deploy hook, and only when what it is made of has changed.

It is made of files of the release, and of the stores, themes and languages in the database. A note beside it has a
checksum of each. The hook may change the database: so the second one is taken once more afterwards.
"""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
from collections.abc import Mapping
from pathlib import Path

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.formats import STATIC_SOURCES
from trivet.node.services.application import generated, hooks, magento, recipes, settings, sql
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import BUILT
from trivet.node.specs.magento import STATIC_BY_BUILD

NOTE = ".made-of"
OF_EACH_BUILD = frozenset({"generated", "var", f"{BUILT}/var", "vendor/composer", "vendor/autoload.php"})
"""These differ between two builds of the same files."""
NO_SOURCE = re.compile(r"/((page_)?layout/.*\.xml|etc/db_schema[^/]*|Setup/Patch/.*\.php)$")
TEMPLATE = re.compile(r"/templates/.*\.phtml$")
MINIFIES_TEMPLATES = re.compile(r"^[^#\n]*SKIP_HTML_MINIFICATION(?!['\"]?\s*:\s*true\b)", re.MULTILINE)
VARIABLE = re.compile(r"SCD|STATIC|LOCALE|MINIF|^CONFIG__|^MAGENTO_DC_")
QUESTIONS = {
    "store": "SELECT store_id, code, website_id FROM {} ORDER BY 1",
    "theme": "SELECT theme_id, parent_id, area, theme_path FROM {} ORDER BY 1",
    "admin_user": "SELECT DISTINCT interface_locale FROM {} ORDER BY 1",
    "translation": "SELECT COUNT(*), SUM(CRC32(CONCAT_WS('/', `string`, `translate`, locale, store_id))) FROM {}",
    "core_config_data": (
        "SELECT path, scope, scope_id, value FROM {}"
        " WHERE path RLIKE '^(general/locale/code|dev/|design/theme/)' ORDER BY 1, 2, 3"
    ),
}


def applies(found: Instance) -> bool:
    """Whether the deploy hook makes static content by its recipe alone, in folders of the instance."""
    return (
        bool(generated.mounts_of(found))
        and (recipe := recipes.of(found)) is not None
        and recipe.is_whole_hook()
        and not (found.code / STATIC_BY_BUILD).exists()
    )


def is_made(found: Instance) -> bool:
    """Whether an instance has its static content on this node."""
    return bool(_noted(found))


def provide(found: Instance, serving: Instance, seconds: float, seen: Mapping[str, str]) -> str:
    """Have the static content of an instance; why it was made anew, in words, and nothing when it was taken over.

    Args:
        seen: folders that the recipe sees in the place of the instance's mounts, by path.

    Raises:
        AgentError: it cannot be made.
    """
    (generated.folder_of(found) / NOTE).unlink(missing_ok=True)
    was, now = _noted(serving), {"files": of_files(found.code), "stores": _of_stores(found)}
    if was == now:
        generated.begin(found, serving, anew=True)
        _note(found, now)
        return ""
    generated.begin(found, serving)
    # The first step of the hook: Magento must know the modules of this release, and nothing of those before.
    copy = f"cp -R {BUILT}/{magento.SETTINGS_FOLDER}/. {magento.SETTINGS_FOLDER}/"
    hooks.run_script(found, "deploy", copy, seconds, seen)
    settings.settle(found, serving)
    _make(found, seconds, seen)
    _note(found, now)
    if not was:
        return "nothing says what the former was made of"
    return "files have changed" if was["files"] != now["files"] else "stores, themes or their settings have changed"


def settle(found: Instance, seconds: float, seen: Mapping[str, str]) -> None:
    """After the hook: note what it has made, or make anew what it has outdated.

    Raises:
        AgentError: it cannot be made.
    """
    if not (was := _noted(found)):
        # Without a note the next deploy makes it anew.
        with contextlib.suppress(AgentError):
            _note(found, {"files": of_files(found.code), "stores": _of_stores(found)})
    elif (stores := _of_stores(found)) != was["stores"]:
        _make(found, seconds, seen)
        _note(found, {**was, "stores": stores})


def _make(found: Instance, seconds: float, seen: Mapping[str, str]) -> None:
    recipe = recipes.of(found)
    assert recipe is not None, "static content is generated separately only with a recipe"
    script = recipe.static()
    command = hooks.shell_line(["nice", hooks.SHELL, "-c", script.text])
    hooks.run_script(found, "deploy", command, seconds, {**seen, **script.files})


def of_files(code: Path) -> str:
    """Checksum of the files of a release that static content may depend on: all but those known to be of no account.

    None is read: the time of a file in a release is made of its content (``trivet.release.build.archive``).
    """
    stages = code / ".magento.env.yaml"
    minifies = stages.is_file() and MINIFIES_TEMPLATES.search(stages.read_text(encoding="utf-8", errors="replace"))
    digest, folders = hashlib.sha256(), [""]
    while folders:
        inside = folders.pop()
        for entry in sorted(os.scandir(f"{code}/{inside}"), key=lambda item: item.name):
            path = inside + entry.name
            if path in OF_EACH_BUILD:
                continue
            if entry.is_dir(follow_symlinks=False):
                folders.append(f"{path}/")
            elif "/web/" in path or not (NO_SOURCE.search(path) or (TEMPLATE.search(path) and not minifies)):
                state = entry.stat(follow_symlinks=False)
                target = Path(entry).readlink() if entry.is_symlink() else ""
                digest.update(os.fsencode(f"{path}\0{state.st_size} {state.st_mtime_ns} {target}\0"))
    return digest.hexdigest()


def _of_stores(found: Instance) -> str:
    said = sql.settings_of(found)
    database = sql.database_in(said, found.user)
    rows = database.ask(";".join(text.format(database.table(name)) for name, text in QUESTIONS.items()))
    given = {**found.environment, **hooks.variables_of(found)}
    parts = [rows, said.get("system"), {name: value for name, value in given.items() if VARIABLE.search(name)}]
    return hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()


def _noted(found: Instance) -> dict[str, str]:
    try:
        said = STATIC_SOURCES.checked(json.loads((generated.folder_of(found) / NOTE).read_text(encoding="utf-8")))
        return {"files": said["files"], "stores": said["stores"]}
    except (OSError, ValueError, KeyError):
        return {}


def _note(found: Instance, made_of: Mapping[str, str]) -> None:
    replace_file(generated.folder_of(found) / NOTE, json.dumps(made_of), PRIVATE)
