# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect when only verbatim files have changed, so that they can be spliced into an earlier build.

Verbatim files are templates, layouts, web assets and declarative schema files. Neither Composer nor Magento's compiler
reads them, but any other command in a build hook might. Each release stores the Git blob id of each verbatim file and
a checksum of all other inputs.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

from trivet.errors import BuildError
from trivet.node.health.formats import BUILD_SOURCES
from trivet.node.services.application import ece_tools, recipes
from trivet.node.specs.application import BUILT
from trivet.node.specs.magento import STATIC_BY_BUILD
from trivet.release.build.store import Release, Store
from trivet.release.build.tree import SYMLINK_MODE, Contents
from trivet.release.project.application import Application
from trivet.release.project.nodejs import uses_nodejs

FILE = "sources.json"
VERBATIM = re.compile(
    r"app/(code/[^/]+/[^/]+/view/[^/]+|design/[^/]+/[^/]+/[^/]+(/[^/]+)?)"
    r"/(templates/.+\.phtml|(page_)?layout/.+\.xml|(?P<web>web)/.+(?<!\.php)(?<!\.inc))"
    r"|app/code/[^/]+/[^/]+/etc/db_schema(\.xml|_whitelist\.json)"
)
MINIFIED = (f"{BUILT}/var/view_preprocessed/pub", "var/view_preprocessed/pub/static/app")
"""Where a build stores minified templates."""


@dataclass(frozen=True)
class Sources:
    """The inputs of a release.

    Attributes:
        rest: Checksum of all inputs except the verbatim files.
        verbatim: Git mode and blob id of each verbatim file, by path.
    """

    rest: str
    verbatim: Mapping[str, str]

    def keep(self, folder: Path) -> None:
        """Save to a release's directory."""
        (folder / FILE).write_text(json.dumps(asdict(self)), encoding="utf-8")


def collect_sources(contents: Contents, folder: Path, application: Application, inputs_hash: str) -> Sources | None:
    """Return the inputs of a build; None if it might read verbatim files or install different packages each time.

    Args:
        inputs_hash: Hash of the build inputs other than the files.
    """
    if not recipes.only_builds(application.hooks.get("build", "")) or uses_nodejs(application):
        return None
    if "composer.lock" not in contents.blobs or _has_scripts(folder / "composer.json"):
        return None
    rest, verbatim = hashlib.sha256(inputs_hash.encode()), {}
    for name, blob in sorted(contents.blobs.items()):
        if VERBATIM.fullmatch(name) and not blob.startswith(SYMLINK_MODE):
            verbatim[name] = blob
        else:
            rest.update(os.fsencode(f"{blob} {name}\0"))
    return Sources(rest.hexdigest(), verbatim)


def _has_scripts(path: Path) -> bool:
    """Return whether composer.json defines install scripts other than the one in Magento Cloud's template."""
    try:
        scripts = json.loads(path.read_text(encoding="utf-8-sig")).get("scripts", {})
        pending = [name for name in scripts if name.startswith(("pre-", "post-", "init", "command"))]
        seen = set(pending)
        while pending:
            script = scripts[pending.pop()]
            for command in [script] if isinstance(script, str) else script:
                if command.startswith("@") and command[1:] in scripts:
                    pending += {command[1:]} - seen
                    seen.add(command[1:])
                elif not ece_tools.DESCRIBE.fullmatch(command.removeprefix("@")):
                    return True
    except (OSError, ValueError, AttributeError, TypeError):
        return True
    return False


def find_base_release(sources: Sources, store: Store) -> tuple[Release, dict[str, str | None]] | None:
    """Return the newest release that differs only in verbatim files, and the old blob id of each (None if new)."""
    for release in store.list():
        with suppress(OSError, ValueError, KeyError, TypeError, BuildError):
            previous = BUILD_SOURCES.checked(json.loads((release.directory / FILE).read_text(encoding="utf-8")))
            if previous["rest"] == sources.rest and previous["verbatim"].keys() <= sources.verbatim.keys():
                differing = (name for name, blob in sources.verbatim.items() if previous["verbatim"].get(name) != blob)
                changed = {name: previous["verbatim"].get(name, "").partition(" ")[2] or None for name in differing}
                return store.get(release.name), changed
    return None


def derived_paths(changed: Mapping[str, object]) -> tuple[str, ...]:
    """Return the paths whose presence in a release shows that its build processed such files."""
    has_web = any(match["web"] for name in changed if (match := VERBATIM.fullmatch(name)))
    return (*MINIFIED, *([STATIC_BY_BUILD] if has_web else []))
