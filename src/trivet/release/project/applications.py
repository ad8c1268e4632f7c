# SPDX-License-Identifier: GPL-3.0-or-later
"""The applications of a project: one a file, or several in ``applications.yaml``, or both.

``applications.yaml`` is a mapping of names to applications, or a list of applications that have ``name`` [Platform.sh,
create-apps/multi-app/project-structure.md]. ``source.root`` says where the code of each lies.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

from trivet.release.project.application import Application, read_application
from trivet.release.project.files import PREFIXES, prefix_of, table_of, value_of, was_read
from trivet.release.project.findings import Report
from trivet.release.project.reader import Leaf, Listing, Table, Value

PASSED_OVER = ("vendor", "node_modules", "var", "generated")
"""Folders that hold other people's repositories, whose files are none of the project's."""


def read_applications(directory: Path, report: Report) -> list[Application]:
    """All of a project; what is wrong with them is told.

    Args:
        directory: the root of the repository.
        report: takes what is wrong.
    """
    common = f"{prefix_of(directory)}/applications.yaml"
    several = value_of(directory, common, report)
    names = sorted(_files(directory))
    found: dict[str, Application] = {}
    for name in names:
        table = table_of(directory, name, report)
        if table is None:
            if was_read(name, report):
                report.error(name, 0, "", "the file says nothing; an application needs `name` and `type`")
            continue
        _add(found, read_application(table, name, "/" + name.rpartition("/")[0], report), table, report)
    for table, path, own_name in _of_one_file(several, common, report):
        _add(found, read_application(table, common, "/", report, path=path, name=own_name), table, report)
    return list(found.values())


def _add(found: dict[str, Application], application: Application | None, table: Table, report: Report) -> None:
    if application is None:
        return
    if (twin := found.setdefault(application.name, application)) is not application:
        pair = table.get("name")
        line = pair.line if pair is not None else table.line
        message = f"`{application.name}` is the name of the application in {twin.file}, too"
        report.error(application.file, line, "name", message)


def _of_one_file(value: Value | None, file: str, report: Report) -> Iterator[tuple[Table, tuple[str, ...], str]]:
    """Each application with the keys that lead to it, and the name that its key gives it."""
    if value is None or (isinstance(value, Leaf) and value.value is None):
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


def _files(directory: Path) -> Iterator[str]:
    for folder, folders, files in os.walk(directory):
        folders[:] = [name for name in folders if name not in PASSED_OVER and not name.startswith(".")]
        for prefix in PREFIXES:
            if f"{prefix}.app.yaml" in files:
                yield (Path(folder) / f"{prefix}.app.yaml").relative_to(directory).as_posix()
                break
