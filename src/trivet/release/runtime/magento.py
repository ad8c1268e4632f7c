# SPDX-License-Identifier: GPL-3.0-or-later
"""Check, from a release's files, whether its Magento accepts the MariaDB version on the nodes.

Magento commands fail with "Current version of RDBMS is not supported" unless the server version matches one of the
patterns passed to ``Magento\\Framework\\DB\\Adapter\\SqlVersionProvider``. ``app/etc/di.xml`` defines Magento's own
patterns, and any module's ``etc/di.xml`` can add more.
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
from trivet.node.specs.database import SERIES
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.service_spec import SettingValues, Switch
from trivet.release.project.shop.versions import ALLOW_UNLISTED

PROVIDER = r"Magento\Framework\DB\Adapter\SqlVersionProvider"
ARGUMENT = "supportedVersionPatterns"
ETC = "app/etc"
BASES = ("vendor/magento/magento2-base", "vendor/mage-os/magento2-base")
"""Packages that Composer copies ``app/etc`` from."""
AUTOLOADED = "vendor/composer/autoload_files.php"
"""Lists the ``registration.php`` of each Composer-installed module, which avoids a directory search."""
REGISTRATION = re.compile(r"""\$(vendor|base)Dir\s*\.\s*['"]/([^'"]+)/registration\.php['"]""")
DISABLED = re.compile(r"""['"](\w+)['"]\s*=>\s*0\b""")
FILES = (
    *("*app/etc/*di.xml", "*app/etc/config.php", "*/etc/di.xml", "*/etc/module.xml", "*/registration.php"),
    AUTOLOADED,
)
"""Patterns for every file that this module reads; ``*`` also matches slashes."""
NAMED_GROUP = re.compile(r"\(\?<(?=[A-Za-z_])")
"""The start of a named group in PCRE syntax, which differs from Python's."""
PATCH_RELEASES = range(100)
"""Patch levels to try for a series such as 11.8: a pattern may require one, and nodes receive updates."""


@dataclass(frozen=True, slots=True)
class AcceptedDatabases:
    """The database versions that Magento accepts.

    Attributes:
        patterns: PHP regular expressions by Magento's display name; None for a value that is not a string.
        replaced: A module overrides the version check with a preference or plugin.
    """

    patterns: Mapping[str, str | None]
    replaced: bool = False


def check_database_support(release: Path, settings: SettingValues, environment_name: str) -> None:
    """Raise InputError if a built release is a Magento that would reject the environment's MariaDB.

    Args:
        release: Directory with the built code, including ``vendor`` and ``app``.
        environment_name: Used in the error message.
    """
    if (error := database_error(accepted_databases(release), settings[SERIES], environment_name)) is not None:
        raise error


def database_error(
    accepted: AcceptedDatabases | None, series: str, environment_name: str, supported: Sequence[str] = ()
) -> InputError | None:
    """Return the error for a Magento that would reject a MariaDB series, or None.

    Args:
        supported: The series that the vendor supports, if known.
    """
    if (
        accepted is None
        or accepted.replaced
        or any(_matches(pattern, series) for pattern in accepted.patterns.values())
    ):
        return None
    other_series = f"set `{SERIES.name}` and `{DATABASE_SOURCE}`"
    if hosts := [item.version for item in RELEASES.values() if supported and preset_has_series(supported[-1], item)]:
        settings = f'`{SERIES.name}: "{supported[-1]}"` and `{DATABASE_SOURCE}: mariadb`'
        other_series = f"use Debian {' or '.join(hosts)} with {settings}"
    return InputError(
        f"this Magento accepts only {', '.join(accepted.patterns)}, but {environment_name} has MariaDB {series}",
        f"set `{ALLOW_UNLISTED}: true` in the inventory to run on {series} without the vendor's support; or, before"
        f" the first converge, {other_series} (docs/how-to/magento.md#mariadb)",
    )


def allows_unlisted(variables: Mapping[str, object]) -> bool:
    """Return whether the inventory lets builds extend Magento's list. Raises InputError for a non-boolean value."""
    try:
        return Switch(name=ALLOW_UNLISTED, default=False, what="").read(variables.get(ALLOW_UNLISTED, False))
    except ValueError as error:
        raise InputError(str(error)) from error


def databases_before_build(repository: Path, supported: Sequence[str]) -> AcceptedDatabases | None:
    """Return the accepted databases of an unbuilt repository. Without ``vendor/``, assume the ``supported`` series."""
    if any((repository / base).is_dir() for base in BASES):
        return accepted_databases(repository)
    if not supported:
        return None
    listed = {f"MariaDB {series}": rf"^{re.escape(series)}\." for series in supported}
    from_modules = _read(repository, repository / ETC) or AcceptedDatabases({})
    return AcceptedDatabases({**listed, **from_modules.patterns}, from_modules.replaced)


def accepted_databases(release: Path) -> AcceptedDatabases | None:
    """Return the databases that a release accepts; None if it is not Magento or defines no patterns."""
    # ece-tools copies the directory that the build saved over the mount.
    for base in (BUILT, "", *BASES):
        if (release / base / ETC / "di.xml").is_file():
            return _read(release, release / base / ETC)
    return None


def _read(release: Path, etc: Path) -> AcceptedDatabases | None:
    config = etc / "config.php"
    disabled = DISABLED.findall(config.read_text(encoding="utf-8", errors="replace")) if config.is_file() else []
    patterns: dict[str, str | None] = {}
    replaced = False
    for path in [*sorted(etc.glob("*di.xml")), *sorted(etc.glob("*/*di.xml")), *_module_di_files(release)]:
        if (root := _parse_di(path)) is None or _module_name(path) in disabled:
            continue
        replaced = replaced or _overrides_check(root)
        patterns |= _patterns(root)
    return AcceptedDatabases(patterns, replaced) if patterns or replaced else None


def _module_di_files(release: Path) -> Iterator[Path]:
    """Yield the ``etc/di.xml`` of each module in ``app/code`` or loaded by Composer."""
    folders = sorted(path.parent for path in release.glob("app/code/*/*/registration.php"))
    autoload_file = release / AUTOLOADED
    if autoload_file.is_file():
        text = autoload_file.read_text(encoding="utf-8", errors="replace")
        for base, folder in REGISTRATION.findall(text):
            folders.append(release / ("vendor" if base == "vendor" else "") / folder)
    else:
        folders += sorted(path.parent for path in release.glob("vendor/*/*/registration.php"))
    for folder in dict.fromkeys(folders):
        if (path := folder / "etc/di.xml").is_file():
            yield path
        else:
            # A package may register a module in a subdirectory.
            yield from sorted(folder.glob("*/etc/di.xml"))


def _parse_di(path: Path) -> ElementTree.Element | None:
    """Parse a di.xml; return None if it is invalid or does not mention the version check."""
    try:
        content = path.read_bytes()
        return ElementTree.fromstring(content) if PROVIDER.rpartition("\\")[2].encode() in content else None
    except (OSError, ElementTree.ParseError, LookupError, ValueError):
        return None


def _patterns(root: ElementTree.Element) -> dict[str, str | None]:
    return {
        item.get("name", ""): _text(item)
        for kind in root.iter("type")
        if _refers_to_provider(kind, "name")
        for argument in kind.iterfind("arguments/argument")
        if argument.get("name") == ARGUMENT
        for item in argument.iterfind("item")
    }


def _overrides_check(root: ElementTree.Element) -> bool:
    return any(_refers_to_provider(item, "for") for item in root.iter("preference")) or any(
        _refers_to_provider(kind, "name") and kind.find("plugin") is not None for kind in root.iter("type")
    )


def _refers_to_provider(item: ElementTree.Element, attribute: str) -> bool:
    return item.get(attribute, "").strip().lstrip("\\") == PROVIDER


def _text(item: ElementTree.Element) -> str | None:
    """Return an item's string value; None for other types, such as a PHP constant."""
    kind = next((value for name, value in item.attrib.items() if name.rpartition("}")[2] == "type"), "string")
    return (item.text or "").strip() if kind == "string" else None


def _matches(pattern: str | None, mariadb: str) -> bool:
    """Return whether any patch release of a series matches. A pattern that cannot be evaluated counts as a match."""
    if pattern is None:
        return True
    pattern = NAMED_GROUP.sub("(?P<", pattern)
    try:
        return any(re.search(pattern, f"{mariadb}.{number}-MariaDB") for number in PATCH_RELEASES)
    except re.error:
        return True


def _module_name(di: Path) -> str | None:
    try:
        return next((item.get("name") for item in ElementTree.parse(di.parent / "module.xml").iter("module")), None)
    except (OSError, ElementTree.ParseError, LookupError, ValueError):
        return None
