# SPDX-License-Identifier: GPL-3.0-or-later
"""Find a project's applications in ``.magento.app.yaml`` files, in ``applications.yaml``, or both.

``applications.yaml`` is a mapping of names to applications, or a list of applications with a ``name`` key (Platform.sh,
create-apps/multi-app/project-structure.md). ``source.root`` gives the directory of each application's code.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

from trivet.release.project.application import Application, read_application
from trivet.release.project.files import PREFIXES, config_prefix, load_table, load_value, was_read
from trivet.release.project.findings import Report
from trivet.release.project.reader import Listing, Table, Value, is_null

SKIPPED_DIRECTORIES = ("vendor", "node_modules", "var", "generated")
"""Directories with third-party or generated code, which are not searched for application files."""


def read_applications(directory: Path, report: Report) -> list[Application]:
    """Return all applications in the repository at ``directory``, and add their problems to ``report``."""
    list_file = f"{config_prefix(directory)}/applications.yaml"
    listed = load_value(directory, list_file, report)
    names = sorted(_find_application_files(directory))
    by_name: dict[str, Application] = {}
    for name in names:
        table = load_table(directory, name, report)
        if table is None:
            if was_read(name, report):
                report.error(name, 0, "", "the file is empty; an application needs `name` and `type`")
            continue
        _add(by_name, read_application(table, name, "/" + name.rpartition("/")[0], report), table, report)
    for table, path, default_name in _listed_applications(listed, list_file, report):
        _add(by_name, read_application(table, list_file, "/", report, path=path, name=default_name), table, report)
    return list(by_name.values())


def _add(by_name: dict[str, Application], application: Application | None, table: Table, report: Report) -> None:
    if application is None:
        return
    if (first := by_name.setdefault(application.name, application)) is not application:
        message = f"the name `{application.name}` is already used by the application in {first.file}"
        report.error(application.file, (table.get("name") or table).line, "name", message)


def _listed_applications(
    value: Value | None, file: str, report: Report
) -> Iterator[tuple[Table, tuple[str, ...], str]]:
    """Yield each application of ``applications.yaml`` as (table, key path, default name)."""
    if value is None or is_null(value):
        return
    if isinstance(value, Table):
        entries: list[tuple[str, str, Value]] = [
            (pair.key, pair.key, pair.value) for pair in value if not pair.key.startswith(".")
        ]
    elif isinstance(value, Listing):
        entries = [(str(number), "", item) for number, item in enumerate(value.items, 1)]
    else:
        entries = [("", "", value)]
    for key, name, entry in entries:
        if isinstance(entry, Table):
            yield entry, (key,), name
        else:
            report.error(file, entry.line, key, "must be an application: a mapping with `type`")


def _find_application_files(directory: Path) -> Iterator[str]:
    for parent, subdirectories, files in os.walk(directory):
        subdirectories[:] = [
            name for name in subdirectories if name not in SKIPPED_DIRECTORIES and not name.startswith(".")
        ]
        for prefix in PREFIXES:
            if f"{prefix}.app.yaml" in files:
                yield (Path(parent) / f"{prefix}.app.yaml").relative_to(directory).as_posix()
                break
