# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a Magento that was built takes the database of the nodes. Reads the release's files, and asks no host.

Magento compares the server's version with patterns, and its commands end with "Current version of RDBMS is not
supported" where none fits (``Magento\\Framework\\DB\\Adapter\\SqlVersionProvider``). The patterns are an argument of
that class: ``app/etc/di.xml`` has Magento's own, and ``etc/di.xml`` of any module may add some.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

from trivet.errors import InputError
from trivet.model.package_sources import DATABASE_SOURCE, preset_has_series
from trivet.node.specs.application import BUILT
from trivet.node.specs.contract import SettingValues, Switch
from trivet.node.specs.database import SERIES
from trivet.node.specs.debian import RELEASES
from trivet.release.project.shop.versions import ALLOW_UNLISTED

PROVIDER = r"Magento\Framework\DB\Adapter\SqlVersionProvider"
ARGUMENT = "supportedVersionPatterns"
ETC = "app/etc"
BASES = ("vendor/magento/magento2-base", "vendor/mage-os/magento2-base")
"""Packages that composer copies ``app/etc`` from."""
AUTOLOADED = "vendor/composer/autoload_files.php"
"""Names the ``registration.php`` of each module that came by composer, so that no folder has to be searched."""
REGISTRATION = re.compile(r"""\$(vendor|base)Dir\s*\.\s*['"]/([^'"]+)/registration\.php['"]""")
DISABLED = re.compile(r"""['"](\w+)['"]\s*=>\s*0\b""")
FILES = (
    *("*app/etc/*di.xml", "*app/etc/config.php", "*/etc/di.xml", "*/etc/module.xml", "*/registration.php"),
    AUTOLOADED,
)
"""Patterns for all that is read here; ``*`` stands for any text, with slashes."""
NAMED_GROUP = re.compile(r"\(\?<(?=[A-Za-z_])")
"""As PHP writes its beginning; Python has another way."""
PATCH_RELEASES = range(100)
"""Of a MariaDB such as 11.8: a pattern may want one of them, and nodes get newer ones."""


@dataclass(frozen=True, slots=True)
class Taken:
    """What Magento says of databases.

    Attributes:
        patterns: regular expressions of PHP, by the names that Magento tells them by; None where one is no text.
        replaced: a module has put a class of its own in the place of the check, or around it.
    """

    patterns: Mapping[str, str | None]
    replaced: bool = False


def check_built(release: Path, terms: SettingValues, where: str) -> None:
    """Refuse a Magento whose commands would refuse the MariaDB of the nodes. Anything else than a Magento passes.

    Args:
        release: the folder with the code of a release that was built, which has ``vendor`` and ``app`` in it.
        terms: of the environment that it is to go to.
        where: its name, for a reader.

    Raises:
        InputError: it would; names what Magento takes, and both ways out.
    """
    if (error := refusal(databases_of(release), terms[SERIES], where)) is not None:
        raise error


def refusal(taken: Taken | None, series: str, where: str, supported: Sequence[str] = ()) -> InputError | None:
    """The error for a Magento that would refuse a MariaDB series; None if it would not.

    Args:
        supported: The series that its vendor supports, if known.
    """
    if taken is None or taken.replaced or any(_fits(pattern, series) for pattern in taken.patterns.values()):
        return None
    other_series = f"set `{SERIES.name}` and `{DATABASE_SOURCE}`"
    if hosts := [item.version for item in RELEASES.values() if supported and preset_has_series(supported[-1], item)]:
        settings = f'`{SERIES.name}: "{supported[-1]}"` and `{DATABASE_SOURCE}: mariadb`'
        other_series = f"take Debian {' or '.join(hosts)} with {settings}"
    return InputError(
        f"this Magento accepts only {', '.join(taken.patterns)}, and {where} has MariaDB {series}",
        f"set `{ALLOW_UNLISTED}: true` in the inventory to run on {series} without the vendor's support; or, before"
        f" the first converge, {other_series} (docs/how-to/magento.md#mariadb)",
    )


def allows_unlisted(variables: Mapping[str, object]) -> bool:
    """Whether an inventory lets builds extend Magento's list.

    Raises:
        InputError: The setting is not a truth value.
    """
    try:
        return Switch(name=ALLOW_UNLISTED, default=False, what="").read(variables.get(ALLOW_UNLISTED, False))
    except ValueError as error:
        raise InputError(str(error)) from error


def databases_before_build(repository: Path, supported: Sequence[str]) -> Taken | None:
    """What a repository shows of Magento's list. Without ``vendor/``, the series that its vendor supports stand in.

    Args:
        supported: These series; empty if unknown.
    """
    if any((repository / base).is_dir() for base in BASES):
        return databases_of(repository)
    if not supported:
        return None
    listed = {f"MariaDB {series}": rf"^{re.escape(series)}\." for series in supported}
    own = _read(repository, repository / ETC) or Taken({})
    return Taken({**listed, **own.patterns}, own.replaced)


def databases_of(release: Path) -> Taken | None:
    """What the Magento of a release says of databases; None where there is none, or it says nothing."""
    etc = next((path for path in _etc_folders(release) if (path / "di.xml").is_file()), None)
    return _read(release, etc) if etc is not None else None


def _read(release: Path, etc: Path) -> Taken | None:
    off = _disabled(etc)
    found: dict[str, str | None] = {}
    replaced = False
    for path in [*sorted(etc.glob("*di.xml")), *sorted(etc.glob("*/*di.xml")), *_of_modules(release)]:
        if (root := _tree(path)) is None or _module(path) in off:
            continue
        replaced = replaced or _replaces(root)
        found |= _patterns(root)
    return Taken(found, replaced) if found or replaced else None


def _etc_folders(release: Path) -> Iterator[Path]:
    """Where ``app/etc`` is: the deploy hook of ece-tools copies what the build kept over the mount."""
    yield release / BUILT / ETC
    yield release / ETC
    yield from (release / base / ETC for base in BASES)


def _of_modules(release: Path) -> Iterator[Path]:
    """``etc/di.xml`` of each module: those that composer loads, and those of ``app/code`` (as Magento looks there)."""
    folders = sorted(path.parent for path in release.glob("app/code/*/*/registration.php"))
    listed = release / AUTOLOADED
    if listed.is_file():
        text = listed.read_text(encoding="utf-8", errors="replace")
        for base, folder in REGISTRATION.findall(text):
            folders.append(release / ("vendor" if base == "vendor" else "") / folder)
    else:
        folders += sorted(path.parent for path in release.glob("vendor/*/*/registration.php"))
    for folder in dict.fromkeys(folders):
        if (path := folder / "etc/di.xml").is_file():
            yield path
        else:
            # A package may register a module that lies in a folder of its own.
            yield from sorted(folder.glob("*/etc/di.xml"))


def _tree(path: Path) -> ElementTree.Element | None:
    """The file as a tree; None where it says nothing of databases, or Magento could not read it either."""
    try:
        content = path.read_bytes()
        return ElementTree.fromstring(content) if PROVIDER.rpartition("\\")[2].encode() in content else None
    except (OSError, ElementTree.ParseError, LookupError, ValueError):
        return None


def _patterns(root: ElementTree.Element) -> dict[str, str | None]:
    return {
        item.get("name", ""): _text(item)
        for kind in root.iter("type")
        if _names(kind, "name")
        for argument in kind.iterfind("arguments/argument")
        if argument.get("name") == ARGUMENT
        for item in argument.iterfind("item")
    }


def _replaces(root: ElementTree.Element) -> bool:
    """Whether another class is asked: instead of Magento's own (a preference), or around it (a plugin)."""
    return any(_names(item, "for") for item in root.iter("preference")) or any(
        _names(kind, "name") and kind.find("plugin") is not None for kind in root.iter("type")
    )


def _names(item: ElementTree.Element, attribute: str) -> bool:
    return item.get(attribute, "").strip().lstrip("\\") == PROVIDER


def _text(item: ElementTree.Element) -> str | None:
    """The text of an item; None for a constant of PHP and the like."""
    kind = next((value for name, value in item.attrib.items() if name.rpartition("}")[2] == "type"), "string")
    return (item.text or "").strip() if kind == "string" else None


def _fits(pattern: str | None, mariadb: str) -> bool:
    """Whether a server says a version that a pattern fits. What cannot be read here refuses nothing."""
    if pattern is None:
        return True
    pattern = NAMED_GROUP.sub("(?P<", pattern)
    try:
        return any(re.search(pattern, f"{mariadb}.{number}-MariaDB") for number in PATCH_RELEASES)
    except re.error:
        return True


def _disabled(etc: Path) -> frozenset[str]:
    """The modules that are turned off."""
    path = etc / "config.php"
    return frozenset(DISABLED.findall(path.read_text(encoding="utf-8", errors="replace")) if path.is_file() else ())


def _module(di: Path) -> str | None:
    """The module that a file is of."""
    try:
        return next((item.get("name") for item in ElementTree.parse(di.parent / "module.xml").iter("module")), None)
    except (OSError, ElementTree.ParseError, LookupError, ValueError):
        return None
