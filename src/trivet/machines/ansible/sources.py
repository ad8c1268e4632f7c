# SPDX-License-Identifier: GPL-3.0-or-later
"""Check an inventory's source files for mistakes that Ansible silently ignores.

Examples: an unparsable file next to a valid one, a duplicate key, or an old copy that overrides the current file.
"""

from __future__ import annotations

import codecs
import logging
import re
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass
from functools import cache
from itertools import pairwise
from pathlib import Path

from trivet.errors import InputError
from trivet.machines.ansible.names import find_unused_variables
from trivet.node.specs import deprecated
from trivet.release.project.findings import Report
from trivet.release.project.reader import DUPLICATE_KEY, Leaf, Listing, Pair, Table, Value, read_any
from trivet.user_input import MAX_INPUT_BYTES, NotUtf8Error, decode_utf8, size_limit_error

YAML_SUFFIXES = (".yml", ".yaml")
TAGS = ("!vault", "!unsafe", "!vault-encrypted")
VAULT_HEADER = b"$ANSIBLE_VAULT"
VARIABLE_DIRECTORIES = ("group_vars", "host_vars")
IDENTITY_VARIABLES = ("ansible_host", "trivet_address", "trivet_node_id")
"""The variables that identify a host's machine."""
_IGNORED_NAME = re.compile(r"\..*|.*(?:~|\.(?:pyc|pyo|swp|bak|rpm|md|txt|rst|orig|cfg|retry))")
"""File names that Ansible ignores."""
_TEMPLATE = re.compile(r"\{[{%][^}]*")
_INI_NAME = re.compile(r"\b(\w+)\s*=")
_INI_HOST = re.compile(r"(?P<name>[^\s#;\[=]+)(?P<values>(?:\s+[\w.]+=\S+)*)\s*(?:#.*)?")


@dataclass(frozen=True)
class Source:
    """A readable inventory file. ``value`` is the parsed YAML, or None for any other format."""

    path: Path
    text: str
    value: Value | None


def check_readable(inventory: Path) -> None:
    """Reject files that are unreadable, too large or too deeply nested, before Ansible parses them.

    Ansible has no such limits, and ten lines of YAML aliases can exhaust memory.
    """
    report = Report()
    list(_read_sources(inventory, report))
    # A duplicate key does not prevent parsing, so it is reported later, together with any other mistakes.
    if any(DUPLICATE_KEY not in error.message for error in report.errors):
        raise _input_error(report)


def check_sources(inventory: Path, variables: Iterable[str]) -> None:
    """Raise an InputError for unreadable files, duplicate keys, conflicting host addresses and misspelled variables.

    Args:
        variables: The names of all variables of the inventory's hosts.
    """
    report = Report()
    sources = list(_read_sources(inventory, report))
    _check_hosts(sources, report)
    _check_names(sources, set(variables), inventory, report)
    if report.errors:
        raise _input_error(report)
    _warn_about_overrides(sources)


def _input_error(report: Report) -> InputError:
    lines = (f"{_format_location(item.file, item.line)}: {item.message}" for item in sorted(report.errors))
    return InputError("\n".join(lines))


def _files(inventory: Path) -> Iterator[Path]:
    """Yield the files that Ansible reads. For a single-file inventory, include adjacent group_vars and host_vars."""
    if inventory.is_dir():
        yield from _walk(inventory)
        return
    yield inventory
    for name in VARIABLE_DIRECTORIES:
        yield from _walk(inventory.parent / name)


def _walk(directory: Path) -> Iterator[Path]:
    for path in sorted(directory.iterdir()) if directory.is_dir() else ():
        if _IGNORED_NAME.fullmatch(path.name):
            continue
        if path.is_dir():
            yield from _walk(path)
        elif path.is_file():
            yield path


def _read_sources(inventory: Path, report: Report) -> Iterator[Source]:
    for path in _files(inventory):
        # The directory may also contain keys and archives. It is not an error if those cannot be parsed.
        is_inventory_file = path == inventory or path.suffix in (*YAML_SUFFIXES, ".ini", ".json", "")
        if (source := _read_source(path, report if is_inventory_file else Report())) is not None:
            yield source


def _read_source(path: Path, report: Report) -> Source | None:
    is_yaml = path.suffix in YAML_SUFFIXES or (not path.suffix and _is_variables_file(path))
    try:
        with path.open("rb") as stream:
            content = stream.read(MAX_INPUT_BYTES)
        if content.startswith(VAULT_HEADER) or (not is_yaml and content.startswith(b"#!")):
            return None
        if size_error := size_limit_error(path.stat().st_size):
            report.error(str(path), 0, "", size_error)
        elif not is_yaml and content.startswith(codecs.BOM_UTF8):
            report.error(str(path), 1, "", "begins with a byte order mark, which Ansible cannot read; remove it")
        else:
            return Source(
                path, decode_utf8(content), read_any(content, str(path), report, tags=TAGS) if is_yaml else None
            )
    except NotUtf8Error as problem:
        report.error(str(path), problem.line, "", problem.what)
    except OSError as problem:
        report.error(str(path), 0, "", f"cannot be read: {problem.strerror}")
    return None


def _entries(value: Value | None) -> Iterable[Pair]:
    return value if isinstance(value, Table) else ()


def _pairs(value: Value | None) -> Iterator[Pair]:
    """Yield the key-value pairs of all nested mappings."""
    for pair in _entries(value):
        yield pair
        yield from _pairs(pair.value)


def _host_identities(source: Source) -> Iterator[tuple[str, str, str, int]]:
    """Yield (host, variable, value, line) for each variable that identifies a host's machine."""
    for pair in _pairs(source.value):
        if pair.key == "hosts":
            for host in _entries(pair.value):
                for variable in _entries(host.value):
                    if variable.key in IDENTITY_VARIABLES and isinstance(variable.value, Leaf):
                        yield host.key, variable.key, variable.value.written, variable.line
    for number, row in enumerate(source.text.splitlines() if source.value is None else (), 1):
        if (match := _INI_HOST.fullmatch(row.strip())) is not None:
            for name, _, value in (item.partition("=") for item in match["values"].split()):
                if name in IDENTITY_VARIABLES:
                    yield match["name"], name, value.strip("\"'"), number


def _check_hosts(sources: Iterable[Source], report: Report) -> None:
    first: dict[tuple[str, str], tuple[Path, str]] = {}
    reported: set[tuple[Path, Path]] = set()
    for source in sources:
        for pair in () if _is_variables_file(source.path) else _pairs(source.value):
            if pair.key == "hosts" and isinstance(pair.value, Listing):
                report.error(str(source.path), pair.line, "", "`hosts` must be a mapping of `NAME:` keys, not a list")
        for host, variable, value, line in _host_identities(source):
            path, other = first.setdefault((host, variable), (source.path, value))
            if other != value and path != source.path and (path, source.path) not in reported:
                reported.add((path, source.path))
                conflict = (
                    f"{variable} of {host} is {value} here and {other} in {path.name}, and Ansible reads both files"
                )
                report.error(str(source.path), line, "", f"{conflict}; remove one, or rename it to end in .bak")


def _check_names(sources: Sequence[Source], variables: Set[str], inventory: Path, report: Report) -> None:
    locations: dict[str, tuple[Path, int]] = {}
    for source in sources:
        for name, line in _variable_names(source):
            locations.setdefault(name, (source.path, line))
    # A variable that one of the operator's templates refers to is not unused.
    templates = (template for source in sources for template in _TEMPLATE.findall(source.text))
    unreferenced = variables - {word for template in templates for word in re.findall(r"\w+", template)}
    for name in sorted((variables & deprecated.RENAMED.keys()) | (unreferenced & deprecated.VARIABLES)):
        precedence_note = (
            "; the new name is also set and takes precedence" if deprecated.RENAMED.get(name) in locations else ""
        )
        _warn(f"{_format_location(*locations.get(name, (inventory, 0)))}: {deprecated.fate(name)}{precedence_note}")
    for name, suggestion in find_unused_variables(unreferenced).items():
        path, line = locations.get(name, (inventory, 0))
        if suggestion:
            report.error(str(path), line, name, f"{name}: unknown variable; did you mean `{suggestion}`?")
        elif name.startswith("trivet_"):
            _warn(f"{_format_location(path, line)}: {name}: unknown variable")


def _variable_names(source: Source) -> Iterator[tuple[str, int]]:
    yield from ((pair.key, pair.line) for pair in _pairs(source.value))
    for number, row in enumerate(source.text.splitlines() if source.value is None else (), 1):
        yield from ((name, number) for name in _INI_NAME.findall(row.partition("#")[0]))


def _format_location(file: Path | str, line: int) -> str:
    return f"{file}, line {line}" if line else str(file)


def _is_variables_file(path: Path) -> bool:
    return any(name in path.parts for name in VARIABLE_DIRECTORIES)


def _warn_about_overrides(sources: Iterable[Source]) -> None:
    """Warn when two files of one group or host set the same variable. The file that sorts last takes precedence."""
    by_directory: dict[Path, list[Source]] = {}
    for source in sources:
        # A file directly in `group_vars` is the only file of its group.
        if source.path.parent.parent.name in VARIABLE_DIRECTORIES:
            by_directory.setdefault(source.path.parent, []).append(source)
    for siblings in by_directory.values():
        definitions: dict[str, list[tuple[Path, Pair]]] = {}
        for source in siblings:
            for pair in _entries(source.value):
                definitions.setdefault(pair.key, []).append((source.path, pair))
        for name, occurrences in definitions.items():
            for (earlier, _), (later, pair) in pairwise(occurrences):
                if name.startswith("trivet_") and earlier.name != "common.yml":
                    _warn(f"{later}, line {pair.line}: {name} overrides the value in {earlier.name}")


@cache
def _warn(message: str) -> None:
    """Log a warning only once, however often a command loads the inventory."""
    logging.getLogger(__name__).warning("warning: %s", message)
