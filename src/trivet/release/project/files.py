# SPDX-License-Identifier: GPL-3.0-or-later
"""Locate and load project files."""

from __future__ import annotations

from pathlib import Path

from trivet.release.project.findings import Report
from trivet.release.project.reader import Table, Value, mapping, read_any
from trivet.release.project.sizes import misread_by_php
from trivet.user_input import NoTextError, decoded

PREFIXES = (".magento", ".platform")


def prefix_of(directory: Path) -> str:
    """Return ``.magento`` or ``.platform``, whichever the project uses."""
    used = (
        prefix for prefix in PREFIXES if (directory / prefix).is_dir() or (directory / f"{prefix}.app.yaml").is_file()
    )
    return next(used, PREFIXES[0])


def value_of(directory: Path, name: str, report: Report) -> Value | None:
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


def table_of(directory: Path, name: str, report: Report) -> Table | None:
    """Load a YAML file that contains a mapping; return None if it is missing, empty or unreadable."""
    return mapping(value_of(directory, name, report), name, report)


def was_read(name: str, report: Report) -> bool:
    """Return whether a file has no file-level error. If it has one, missing keys are not worth reporting."""
    return not any(finding.file == name and not finding.key for finding in report.errors)


def php_ini(root: str) -> str:
    """Return the path of php.ini for the application at ``root``."""
    return f"{root.strip('/')}/php.ini".lstrip("/")


def check_php_ini(directory: Path, name: str, report: Report) -> None:
    """Report a php.ini that is not UTF-8 text or has sizes that PHP misreads."""
    path = directory / name
    try:
        text = decoded(path.read_bytes()) if path.is_file() else ""
    except NoTextError as error:
        report.error(name, error.line, "", error.what)
    except OSError as error:
        report.error(name, 0, "", f"cannot be read: {error.strerror}")
    else:
        for number, line in enumerate(text.split("\n"), 1):
            key, _, value = line.partition(";")[0].partition("=")
            if message := misread_by_php(value.strip().strip("\"'")):
                report.warning(name, number, key.strip(), message)
