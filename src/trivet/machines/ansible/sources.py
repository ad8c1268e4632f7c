# SPDX-License-Identifier: GPL-3.0-or-later
"""The files of an inventory as they were written: tells the mistakes that Ansible passes over in silence.

Such are a file that cannot be read beside one that can, a key that is given twice, and an old copy that wins.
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
from trivet.machines.ansible.names import unread
from trivet.node.specs import deprecated
from trivet.release.project.findings import Report
from trivet.release.project.reader import TWICE, Leaf, Listing, Pair, Table, Value, read_any
from trivet.user_input import LARGEST_BYTES, NoTextError, decoded, too_large

YAML_SUFFIXES = (".yml", ".yaml")
TAGS = ("!vault", "!unsafe", "!vault-encrypted")
VAULT = b"$ANSIBLE_VAULT"
VARIABLES = ("group_vars", "host_vars")
ADDRESSES = ("ansible_host", "trivet_address", "trivet_node_id")
"""What says which machine a host is."""
_LEFT_OUT = re.compile(r"\..*|.*(?:~|\.(?:pyc|pyo|swp|bak|rpm|md|txt|rst|orig|cfg|retry))")
"""Names that Ansible leaves out."""
_TEMPLATE = re.compile(r"\{[{%][^}]*")
_INI_NAME = re.compile(r"\b(\w+)\s*=")
_INI_HOST = re.compile(r"(?P<name>[^\s#;\[=]+)(?P<values>(?:\s+[\w.]+=\S+)*)\s*(?:#.*)?")


@dataclass(frozen=True)
class Source:
    """A file that could be read.

    Attributes:
        text: without what is encrypted.
        value: what it says as YAML; None for another format.
    """

    path: Path
    text: str
    value: Value | None


def check_readable(inventory: Path) -> None:
    """Refuse what Ansible must not get: it has no limits, and ten lines of aliases take all memory.

    Raises:
        InputError: a file cannot be read, is too large or too deep.
    """
    report = Report()
    list(_read(inventory, report))
    # Such a file can be read, and its other mistakes are told along with that one.
    if any(TWICE not in error.message for error in report.errors):
        raise InputError("\n".join(_told(report)))


def check(inventory: Path, variables: Iterable[str]) -> None:
    """Tell what Ansible passes over.

    Args:
        inventory: folder or file.
        variables: names of all variables that its hosts have.

    Raises:
        InputError: a file cannot be read, a key is given twice, two files give one host different addresses, or a name
            is a slip of one that Trivet reads.
    """
    report = Report()
    sources = list(_read(inventory, report))
    _check_hosts(sources, report)
    _check_names(sources, set(variables), inventory, report)
    if report.errors:
        raise InputError("\n".join(_told(report)))
    _warn_of_copies(sources)


def _told(report: Report) -> list[str]:
    found = sorted(report.errors)
    return [f"{_place(item.file, item.line)}: {item.message}" for item in found]


def _files(inventory: Path) -> Iterator[Path]:
    """Those that Ansible reads for it; of a single file also the variables beside it."""
    if inventory.is_dir():
        yield from _below(inventory)
        return
    yield inventory
    for name in VARIABLES:
        yield from _below(inventory.parent / name)


def _below(folder: Path) -> Iterator[Path]:
    for path in sorted(folder.iterdir()) if folder.is_dir() else ():
        if _LEFT_OUT.fullmatch(path.name):
            continue
        if path.is_dir():
            yield from _below(path)
        elif path.is_file():
            yield path


def _read(inventory: Path, report: Report) -> Iterator[Source]:
    for path in _files(inventory):
        # Keys and archives lie beside hosts, too: what is wrong with those as an inventory is no mistake.
        is_meant = path == inventory or path.suffix in (*YAML_SUFFIXES, ".ini", ".json", "")
        if (source := _source(path, report if is_meant else Report())) is not None:
            yield source


def _source(path: Path, report: Report) -> Source | None:
    is_yaml = path.suffix in YAML_SUFFIXES or (not path.suffix and any(name in path.parts for name in VARIABLES))
    try:
        with path.open("rb") as stream:
            content = stream.read(LARGEST_BYTES)
        if content.startswith(VAULT) or (not is_yaml and content.startswith(b"#!")):
            return None
        if why := too_large(path.stat().st_size):
            report.error(str(path), 0, "", why)
        elif not is_yaml and content.startswith(codecs.BOM_UTF8):
            report.error(str(path), 1, "", "begins with a byte order mark, which Ansible cannot read; remove it")
        else:
            return Source(path, decoded(content), read_any(content, str(path), report, tags=TAGS) if is_yaml else None)
    except NoTextError as problem:
        report.error(str(path), problem.line, "", problem.what)
    except OSError as problem:
        report.error(str(path), 0, "", f"cannot be read: {problem.strerror}")
    return None


def _pairs(value: Value | None) -> Iterator[Pair]:
    """Every key at every depth."""
    for pair in value if isinstance(value, Table) else ():
        yield pair
        yield from _pairs(pair.value)


def _hosts(source: Source) -> Iterator[tuple[str, str, str, int]]:
    """Host, variable, value and line of what says which machines there are."""
    for pair in _pairs(source.value):
        if pair.key == "hosts":
            for host in pair.value if isinstance(pair.value, Table) else ():
                for variable in host.value if isinstance(host.value, Table) else ():
                    if variable.key in ADDRESSES and isinstance(variable.value, Leaf):
                        yield host.key, variable.key, variable.value.written, variable.line
    for number, row in enumerate(source.text.splitlines() if source.value is None else (), 1):
        if (match := _INI_HOST.fullmatch(row.strip())) is not None:
            for name, _, value in (item.partition("=") for item in match["values"].split()):
                if name in ADDRESSES:
                    yield match["name"], name, value.strip("\"'"), number


def _check_hosts(sources: Iterable[Source], report: Report) -> None:
    first: dict[tuple[str, str], tuple[Path, str]] = {}
    told: set[tuple[Path, Path]] = set()
    for source in sources:
        for pair in () if _is_of_variables(source) else _pairs(source.value):
            if pair.key == "hosts" and isinstance(pair.value, Listing):
                report.error(str(source.path), pair.line, "", "`hosts` takes `NAME:` for each host, not a list")
        for host, variable, value, line in _hosts(source):
            path, other = first.setdefault((host, variable), (source.path, value))
            if other != value and path != source.path and (path, source.path) not in told:
                told.add((path, source.path))
                what = f"{variable} of {host} is {value} here and {other} in {path.name}, and Ansible reads both files"
                report.error(str(source.path), line, "", f"{what}; remove one, or let its name end in .bak")


def _check_names(sources: Sequence[Source], variables: Set[str], inventory: Path, report: Report) -> None:
    places: dict[str, tuple[Path, int]] = {}
    for source in sources:
        for name, line in _names(source):
            places.setdefault(name, (source.path, line))
    # A template of the operator's own may read one.
    templates = (template for source in sources for template in _TEMPLATE.findall(source.text))
    others = variables - {word for template in templates for word in re.findall(r"\w+", template)}
    for name in sorted((variables & deprecated.RENAMED.keys()) | (others & deprecated.VARIABLES)):
        wins = "; that one is set too, and wins" if deprecated.RENAMED.get(name) in places else ""
        _warn(f"{_place(*places.get(name, (inventory, 0)))}: {deprecated.fate(name)}{wins}")
    for name, meant in unread(others).items():
        path, line = places.get(name, (inventory, 0))
        if meant:
            report.error(str(path), line, name, f"{name}: nobody reads this variable; did you mean `{meant}`?")
        elif name.startswith("trivet_"):
            _warn(f"{_place(path, line)}: {name}: nobody reads this variable")


def _names(source: Source) -> Iterator[tuple[str, int]]:
    """What may be the name of a variable, with its line."""
    yield from ((pair.key, pair.line) for pair in _pairs(source.value))
    for number, row in enumerate(source.text.splitlines() if source.value is None else (), 1):
        yield from ((name, number) for name in _INI_NAME.findall(row.partition("#")[0]))


def _place(file: Path | str, line: int) -> str:
    return f"{file}, line {line}" if line else str(file)


def _is_of_variables(source: Source) -> bool:
    return any(name in source.path.parts for name in VARIABLES)


def _warn_of_copies(sources: Iterable[Source]) -> None:
    """Two files of one group that give a variable: the later name wins."""
    by_folder: dict[Path, list[Source]] = {}
    for source in sources:
        # A file that lies in `group_vars` itself is alone in giving the variables of its group.
        if source.path.parent.parent.name in VARIABLES:
            by_folder.setdefault(source.path.parent, []).append(source)
    for beside in by_folder.values():
        given: dict[str, list[tuple[Path, Pair]]] = {}
        for source in beside:
            for pair in source.value if isinstance(source.value, Table) else ():
                given.setdefault(pair.key, []).append((source.path, pair))
        for name, places in given.items():
            for (earlier, _), (later, pair) in pairwise(places):
                if name.startswith("trivet_") and earlier.name != "common.yml":
                    _warn(f"{later}, line {pair.line}: {name} is given in {earlier.name}, too, and this file wins")


@cache
def _warn(message: str) -> None:
    """Once, however often a command reads the inventory."""
    logging.getLogger(__name__).warning("warning: %s", message)
