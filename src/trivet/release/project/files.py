# SPDX-License-Identifier: GPL-3.0-or-later
"""Locate and load project files."""

from __future__ import annotations

from pathlib import Path

from trivet.release.project.findings import Report
from trivet.release.project.literals import php_size_warning
from trivet.release.project.reader import Table, Value, read_any, require_mapping
from trivet.user_input import NotUtf8Error, decode_utf8

PREFIXES = (".magento", ".platform")


def config_prefix(directory: Path) -> str:
    """Return ``.magento`` or ``.platform``, whichever the project uses."""
    for prefix in PREFIXES:
        if (directory / prefix).is_dir() or (directory / f"{prefix}.app.yaml").is_file():
            return prefix
    return PREFIXES[0]


def load_value(directory: Path, name: str, report: Report) -> Value | None:
    """Load a YAML file; return None if it is missing or unreadable. Read errors are added to ``report``."""
    path = directory / name
    try:
        if path.is_file():
            return read_any(path.read_bytes(), name, report)
    except OSError as error:
        report.error(name, 0, "", f"cannot be read: {error.strerror}")
        return None
    if path.with_suffix(".yml").is_file():
        report.error(name, 0, "", f"is missing, and {path.stem}.yml is not read; rename that file to {path.name}")
    return None


def load_table(directory: Path, name: str, report: Report) -> Table | None:
    """Load a YAML file that contains a mapping; return None if it is missing, empty or unreadable."""
    return require_mapping(load_value(directory, name, report), name, report)


def was_read(name: str, report: Report) -> bool:
    """Return whether a file has no file-level error. If it has one, missing keys are not worth reporting."""
    return not any(finding.file == name and not finding.key for finding in report.errors)


def php_ini_path(root: str) -> str:
    return f"{root.strip('/')}/php.ini".lstrip("/")


def check_php_ini(directory: Path, name: str, report: Report) -> None:
    """Report a php.ini that is not UTF-8 text or has sizes that PHP misreads."""
    path = directory / name
    try:
        text = decode_utf8(path.read_bytes()) if path.is_file() else ""
    except NotUtf8Error as error:
        report.error(name, error.line, "", error.what)
    except OSError as error:
        report.error(name, 0, "", f"cannot be read: {error.strerror}")
    else:
        for number, line in enumerate(text.split("\n"), 1):
            key, _, value = line.partition(";")[0].partition("=")
            if message := php_size_warning(value.strip().strip("\"'")):
                report.warning(name, number, key.strip(), message)
