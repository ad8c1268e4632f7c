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

from trivet.node.services.application.releases import checksum
from trivet.node.specs.application import BUILT

CODE_DIRECTORIES = ("app/code", "app/design", "vendor")
SCHEMA_FILES = ("db_schema.xml", "db_schema_whitelist.json")
SETUP = "Setup"
CONFIGURATION = "app/etc/config.php"
ENABLED_MODULE = re.compile(r"""['"]([A-Z][A-Za-z0-9]*_[A-Za-z0-9]+)['"]\s*=>\s*1\b""")
MODULE_NAME = re.compile(r"""<module\s[^>]*?\bname\s*=\s*["']([^"']+)["']""")
SKIPPED_DIRECTORIES = frozenset({"Test", "Tests", "tests", "node_modules", "view", "i18n", ".git", "docs"})
"""Directories that contain most of the files but no declarations."""
SETUP_FILES = re.compile(r"/(Setup/.*\.php|theme\.xml|etc/(integration/)?[^/]*\.xml)$")
"""Files that recurring scripts may load into the database or broker: themes, indexers, queues, module extensions."""
RUNTIME_FILES = re.compile(
    r"/etc/(acl|cache|catalog_attributes|config|cron_groups|crontab|csp_whitelist|db_schema|di|email_templates|events"
    r"|extension_attributes|fieldset|module|payment|pdf|sales|view|webapi|widget)\.xml$"
)
"""Files that no setup script persists, or whose changes are detected by querying the release."""


def changed_modules(before: Path, after: Path) -> list[str]:
    old, new = (set(_checksums(code, _is_declaration)) for code in (before, after))
    return sorted(_module_names(old ^ new, before, after) | (enabled_modules(before) ^ enabled_modules(after)))


def modules_with_changed_setup(before: Path, after: Path) -> list[str]:
    """Return the sorted names of the modules and themes for which ``setup:upgrade`` may change more than tables."""
    if before == after:
        return []
    old, new = _setup_files(before), _setup_files(after)
    switched = enabled_modules(before) ^ enabled_modules(after)
    return sorted(_module_names(old ^ new, before, after) | (switched and switched & _module_names(new, before, after)))


def setup_checksum(code: Path) -> str:
    """Return a checksum that is equal for two releases unless a module's setup files differ."""
    files = _setup_files(code)
    return hashlib.sha256(
        ascii([sorted(files), sorted(enabled_modules(code) & _module_names(files, code, code))]).encode()
    ).hexdigest()


@functools.cache
def _setup_files(code: Path) -> frozenset[tuple[str, str]]:
    return frozenset(_checksums(code, _is_setup_file))


def _is_declaration(path: str) -> bool:
    return path.rpartition("/")[2] in SCHEMA_FILES or (f"/{SETUP}/" in path and path.endswith(".php"))


def _is_setup_file(path: str) -> bool:
    return SETUP_FILES.search(path) is not None and RUNTIME_FILES.search(path) is None


def _module_names(files: Iterable[tuple[str, str]], before: Path, after: Path) -> set[str]:
    directories = {_module_directory(path) for path, _ in files}
    return {
        _module_name(after / directory) or _module_name(before / directory) or directory for directory in directories
    }


def enabled_modules(code: Path) -> set[str]:
    """Return the names of a release's enabled modules; empty if it has no ``config.php``."""
    for path in (code / BUILT / CONFIGURATION, code / CONFIGURATION):
        if path.is_file():
            return set(ENABLED_MODULE.findall(path.read_text(encoding="utf-8", errors="replace")))
    return set()


def _checksums(code: Path, is_relevant: Callable[[str], bool]) -> Iterator[tuple[str, str]]:
    for top in CODE_DIRECTORIES:
        for directory, directories, files in _walk(code / top):
            directories[:] = [name for name in directories if name not in SKIPPED_DIRECTORIES]
            relative = directory[len(str(code)) + 1 :]
            for name in files:
                if is_relevant(f"{relative}/{name}"):
                    yield f"{relative}/{name}", checksum(Path(directory, name))


def _walk(top: Path) -> Iterator[tuple[str, list[str], list[str]]]:
    """Walk a directory, following the symlinks that composer creates for packages from path repositories."""
    for start in (top, *(path for path in top.glob("*/*") if path.is_symlink())):
        yield from os.walk(start)


def _module_name(module: Path) -> str:
    try:
        match = MODULE_NAME.search((module / "etc" / "module.xml").read_text(encoding="utf-8", errors="replace"))
    except OSError:
        return ""
    return match[1] if match else ""


def _module_directory(path: str) -> str:
    for part in (f"/{SETUP}/", "/etc/", "/theme.xml"):
        path = path.partition(part)[0]
    return path
