# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the files of a project lie, and what they say."""

from __future__ import annotations

from pathlib import Path

from trivet.release.project.findings import Report
from trivet.release.project.reader import Table, Value, mapping, read_any
from trivet.release.project.sizes import misread_by_php
from trivet.user_input import NoTextError, decoded

PREFIXES = (".magento", ".platform")


def prefix_of(directory: Path) -> str:
    """``.magento`` or ``.platform``, whichever the project uses."""
    used = (
        prefix for prefix in PREFIXES if (directory / prefix).is_dir() or (directory / f"{prefix}.app.yaml").is_file()
    )
    return next(used, PREFIXES[0])


def value_of(directory: Path, name: str, report: Report) -> Value | None:
    """What a file says; None when it is not there or cannot be read, which is told."""
    path = directory / name
    try:
        if path.is_file():
            return read_any(path.read_bytes(), name, report)
    except OSError as problem:
        report.error(name, 0, "", f"cannot be read: {problem.strerror}")
        return None
    if path.with_suffix(".yml").is_file():
        report.error(name, 0, "", f"is not there, and nobody reads {path.stem}.yml; rename it to {path.name}")
    return None


def table_of(directory: Path, name: str, report: Report) -> Table | None:
    """The mapping that a file has; None when it is not there, says nothing, or cannot be read."""
    return mapping(value_of(directory, name, report), name, report)


def was_read(name: str, report: Report) -> bool:
    """Whether nothing is wrong with a file as a whole; else what is missing in it is a consequence."""
    return not any(finding.file == name and not finding.key for finding in report.errors)


def php_ini(root: str) -> str:
    """The file with PHP's settings of an application, by the root of its code."""
    return f"{root.strip('/')}/php.ini".lstrip("/")


def check_php_ini(directory: Path, name: str, report: Report) -> None:
    """Tell a file that is no text in UTF-8, and sizes that PHP misreads."""
    path = directory / name
    try:
        text = decoded(path.read_bytes()) if path.is_file() else ""
    except NoTextError as problem:
        report.error(name, problem.line, "", problem.what)
    except OSError as problem:
        report.error(name, 0, "", f"cannot be read: {problem.strerror}")
    else:
        for number, line in enumerate(text.split("\n"), 1):
            key, _, value = line.partition(";")[0].partition("=")
            if message := misread_by_php(value.strip().strip("\"'")):
                report.warning(name, number, key.strip(), message)
