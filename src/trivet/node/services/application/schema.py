# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the database declarations of two Magento releases by file, because ``setup:db:status`` names no tables.

``db_schema.xml`` declares tables, ``db_schema_whitelist.json`` what may be dropped, ``Setup/`` data changes and legacy
scripts, and ``config.php`` the enabled modules. Recurring setup scripts read additional files.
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
"""Directories that contain most of the files but no declarations."""
REGISTERED = re.compile(r"/(Setup/.*\.php|theme\.xml|etc/(integration/)?[^/]*\.xml)$")
"""Files that recurring scripts may load into the database or broker: themes, indexers, queues, module extensions."""
READ_WHEN_NEEDED = re.compile(
    r"/etc/(acl|cache|catalog_attributes|config|cron_groups|crontab|csp_whitelist|db_schema|di|email_templates|events"
    r"|extension_attributes|fieldset|module|payment|pdf|sales|view|webapi|widget)\.xml$"
)
"""Files that no setup script persists, or whose changes are detected by querying the release."""


def changed(before: Path, after: Path) -> list[str]:
    old, new = (set(_checksums(code, _declares)) for code in (before, after))
    return sorted(_named(old ^ new, before, after) | (modules(before) ^ modules(after)))


def set_up_otherwise(before: Path, after: Path) -> list[str]:
    """Return the sorted names of the modules and themes for which ``setup:upgrade`` may change more than tables."""
    if before == after:
        return []
    old, new = _setup(before), _setup(after)
    switched = modules(before) ^ modules(after)
    return sorted(_named(old ^ new, before, after) | (switched and switched & _named(new, before, after)))


def setup_checksum(code: Path) -> str:
    """Return a checksum that is equal for two releases unless a module's setup files differ."""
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
    directories = {_folder(path) for path, _ in files}
    return {_name(after / directory) or _name(before / directory) or directory for directory in directories}


def modules(code: Path) -> set[str]:
    """Return the names of a release's enabled modules; empty if it has no ``config.php``."""
    for path in (code / BUILT / CONFIGURATION, code / CONFIGURATION):
        if path.is_file():
            return set(IS_ON.findall(path.read_text(encoding="utf-8", errors="replace")))
    return set()


def _checksums(code: Path, counts: Callable[[str], bool]) -> Iterator[tuple[str, str]]:
    for top in FOLDERS:
        for directory, directories, files in _walk(code / top):
            directories[:] = [name for name in directories if name not in PASSED_OVER]
            relative = directory[len(str(code)) + 1 :]
            for name in files:
                if counts(f"{relative}/{name}"):
                    with Path(directory, name).open("rb") as stream:
                        yield f"{relative}/{name}", hashlib.file_digest(stream, "sha256").hexdigest()


def _walk(top: Path) -> Iterator[tuple[str, list[str], list[str]]]:
    """Walk a directory, following the symlinks that composer creates for packages from path repositories."""
    for start in (top, *(path for path in top.glob("*/*") if path.is_symlink())):
        yield from os.walk(start)


def _name(module: Path) -> str:
    try:
        match = NAMED.search((module / "etc" / "module.xml").read_text(encoding="utf-8", errors="replace"))
    except OSError:
        return ""
    return match[1] if match else ""


def _folder(path: str) -> str:
    for part in (f"/{SETUP}/", "/etc/", "/theme.xml"):
        path = path.partition(part)[0]
    return path
