# SPDX-License-Identifier: GPL-3.0-or-later
"""Files that the build of a Magento takes verbatim: when they alone have changed, they go into the last build.

Neither composer nor Magento's compiler reads templates, layouts, web files or declared tables. A hook that runs
anything else may.
Beside each release lies what it was built of: a checksum of everything else, and Git's id of each verbatim file.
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
from trivet.release.build.tree import LINK, Contents
from trivet.release.project.application import Application
from trivet.release.project.nodejs import uses_nodejs

FILE = "sources.json"
VERBATIM = re.compile(
    r"app/(code/[^/]+/[^/]+/view/[^/]+|design/[^/]+/[^/]+/[^/]+(/[^/]+)?)"
    r"/(templates/.+\.phtml|(page_)?layout/.+\.xml|(?P<web>web)/.+(?<!\.php)(?<!\.inc))"
    r"|app/code/[^/]+/[^/]+/etc/db_schema(\.xml|_whitelist\.json)"
)
MINIFIED = (f"{BUILT}/var/view_preprocessed/pub", "var/view_preprocessed/pub/static/app")
"""Where a build keeps what it made of templates."""


@dataclass(frozen=True)
class Sources:
    """What a release is built of.

    Attributes:
        rest: stands for all that goes into it but its verbatim files.
        verbatim: mode and id of each of these in Git, by name.
    """

    rest: str
    verbatim: Mapping[str, str]

    def keep(self, folder: Path) -> None:
        """Have them beside a release."""
        (folder / FILE).write_text(json.dumps(asdict(self)), encoding="utf-8")


def sources_of(contents: Contents, folder: Path, application: Application, given: str) -> Sources | None:
    """None for an application whose build may read verbatim files, or may install other packages each time.

    Args:
        given: stands for all that the build is given beside its files.
    """
    if not recipes.only_builds(application.hooks.get("build", "")) or uses_nodejs(application):
        return None
    if "composer.lock" not in contents.blobs or _has_scripts(folder / "composer.json"):
        return None
    rest, verbatim = hashlib.sha256(given.encode()), {}
    for name, blob in sorted(contents.blobs.items()):
        if VERBATIM.fullmatch(name) and not blob.startswith(LINK):
            verbatim[name] = blob
        else:
            rest.update(os.fsencode(f"{blob} {name}\0"))
    return Sources(rest.hexdigest(), verbatim)


def _has_scripts(path: Path) -> bool:
    """Whether composer runs commands of the project while it installs, beside the one of Magento Cloud's template."""
    try:
        scripts = json.loads(path.read_text(encoding="utf-8-sig")).get("scripts", {})
        due = [name for name in scripts if name.startswith(("pre-", "post-", "init", "command"))]
        seen = set(due)
        while due:
            script = scripts[due.pop()]
            for command in [script] if isinstance(script, str) else script:
                if command.startswith("@") and command[1:] in scripts:
                    due += {command[1:]} - seen
                    seen.add(command[1:])
                elif not ece_tools.DESCRIBE.fullmatch(command.removeprefix("@")):
                    return True
    except (OSError, ValueError, AttributeError, TypeError):
        return True
    return False


def base_for(sources: Sources, store: Store) -> tuple[Release, dict[str, str | None]] | None:
    """The newest release that lacks nothing but verbatim files; with these, and the id that each had, if any."""
    for release in store.list():
        with suppress(OSError, ValueError, KeyError, TypeError, BuildError):
            was = BUILD_SOURCES.checked(json.loads((release.directory / FILE).read_text(encoding="utf-8")))
            if was["rest"] == sources.rest and was["verbatim"].keys() <= sources.verbatim.keys():
                differ = (name for name, blob in sources.verbatim.items() if was["verbatim"].get(name) != blob)
                changed = {name: was["verbatim"].get(name, "").partition(" ")[2] or None for name in differ}
                return store.get(release.name), changed
    return None


def made_of(changed: Mapping[str, object]) -> tuple[str, ...]:
    """Names in a release that show that its build has made something of such files."""
    has_web = any(found["web"] for name in changed if (found := VERBATIM.fullmatch(name)))
    return (*MINIFIED, *([STATIC_BY_BUILD] if has_web else []))
