# SPDX-License-Identifier: GPL-3.0-or-later
"""What two releases of a Magento declare of the database: by their files, since ``setup:db:status`` names no table.

Tables stand in ``db_schema.xml``, what may be dropped in ``db_schema_whitelist.json``, changes of data and of older
modules in ``Setup/``, and the modules that are on in ``config.php``. Recurring scripts read further files.
"""

from __future__ import annotations

import functools
import hashlib
import os
import re
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from trivet.node.specs.application import BUILT

FOLDERS = ("app/code", "app/design", "vendor")
DECLARED = ("db_schema.xml", "db_schema_whitelist.json")
SETUP = "Setup"
CONFIGURATION = "app/etc/config.php"
IS_ON = re.compile(r"""['"]([A-Z][A-Za-z0-9]*_[A-Za-z0-9]+)['"]\s*=>\s*1\b""")
NAMED = re.compile(r"""<module\s[^>]*?\bname\s*=\s*["']([^"']+)["']""")
PASSED_OVER = frozenset({"Test", "Tests", "tests", "node_modules", "view", "i18n", ".git", "docs"})
"""Folders without a declaration, which have most of the files."""
REGISTERED = re.compile(r"/(Setup/.*\.php|theme\.xml|etc/(integration/)?[^/]*\.xml)$")
"""What recurring scripts may bring into database and broker: themes, indexers, queues, and what other modules add."""
READ_WHEN_NEEDED = re.compile(
    r"/etc/(acl|cache|catalog_attributes|config|cron_groups|crontab|csp_whitelist|db_schema|di|email_templates|events"
    r"|extension_attributes|fieldset|module|payment|pdf|sales|view|webapi|widget)\.xml$"
)
"""Of these no script keeps anything, or the release itself is asked for it."""


def changed(before: Path, after: Path) -> list[str]:
    """Names of the modules that differ between the code of two releases in what they declare, in order."""
    was, now = (set(_checksums(code, _declares)) for code in (before, after))
    return sorted(_named(was ^ now, before, after) | (modules(before) ^ modules(after)))


def set_up_otherwise(before: Path, after: Path) -> list[str]:
    """Names of the modules and themes for which ``setup:upgrade`` may do something else than tables, in order."""
    if before == after:
        return []
    was, now = _setup(before), _setup(after)
    switched = modules(before) ^ modules(after)
    return sorted(_named(was ^ now, before, after) | (switched and switched & _named(now, before, after)))


def setup_checksum(code: Path) -> str:
    """Equal for two releases of which no module is set up otherwise."""
    files = _setup(code)
    return hashlib.sha256(
        ascii([sorted(files), sorted(modules(code) & _named(files, code, code))]).encode()
    ).hexdigest()


@functools.cache
def _setup(code: Path) -> frozenset[tuple[str, str]]:
    return frozenset(_checksums(code, _sets_up))


def _declares(path: str) -> bool:
    return path.rpartition("/")[2] in DECLARED or (f"/{SETUP}/" in path and path.endswith(".php"))


def _sets_up(path: str) -> bool:
    return REGISTERED.search(path) is not None and READ_WHEN_NEEDED.search(path) is None


def _named(files: Iterable[tuple[str, str]], before: Path, after: Path) -> set[str]:
    folders = {_folder(path) for path, _ in files}
    return {_name(after / folder) or _name(before / folder) or folder for folder in folders}


def modules(code: Path) -> set[str]:
    """Names of the modules that a release has on; none where it does not say."""
    for path in (code / BUILT / CONFIGURATION, code / CONFIGURATION):
        if path.is_file():
            return set(IS_ON.findall(path.read_text(encoding="utf-8", errors="replace")))
    return set()


def _checksums(code: Path, counts: Callable[[str], bool]) -> Iterator[tuple[str, str]]:
    """The files that count, each with its checksum."""
    for top in FOLDERS:
        for folder, folders, files in _walk(code / top):
            folders[:] = [name for name in folders if name not in PASSED_OVER]
            inside = folder[len(str(code)) + 1 :]
            for name in files:
                if counts(f"{inside}/{name}"):
                    with Path(folder, name).open("rb") as stream:
                        yield f"{inside}/{name}", hashlib.file_digest(stream, "sha256").hexdigest()


def _walk(top: Path) -> Iterator[tuple[str, list[str], list[str]]]:
    """A package that composer found in the repository is a link to its folder there."""
    for start in (top, *(path for path in top.glob("*/*") if path.is_symlink())):
        yield from os.walk(start)


def _name(module: Path) -> str:
    """What a module calls itself; empty where its folder is none, or does not say."""
    try:
        found = NAMED.search((module / "etc" / "module.xml").read_text(encoding="utf-8", errors="replace"))
    except OSError:
        return ""
    return found[1] if found else ""


def _folder(path: str) -> str:
    """The folder of the module that a file is of."""
    for part in (f"/{SETUP}/", "/etc/", "/theme.xml"):
        path = path.partition(part)[0]
    return path
