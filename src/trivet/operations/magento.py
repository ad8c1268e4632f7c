# SPDX-License-Identifier: GPL-3.0-or-later
"""Set the encryption keys and domains of a migrated Magento."""

from __future__ import annotations

import base64
import fnmatch
import json
import time
from collections.abc import Sequence
from dataclasses import dataclass
from urllib.parse import urlsplit

from trivet.changes.run.tracked_run import recorded
from trivet.changes.sync.domains import PATHS, Setting, moved, moves_of
from trivet.changes.sync.keys import ENCRYPTED, given_keys, keys_of, opens, with_keys
from trivet.errors import InputError, RemoteError
from trivet.machines.ansible.variables import set_variable
from trivet.machines.app_access.application import ApplicationClient, enter
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.common.sql import identifier, literal
from trivet.node.health.facts import LeaseMode
from trivet.node.magento.database import CONFIG_TABLE
from trivet.node.services.application import magento
from trivet.node.services.application.shell import NO_RELEASE
from trivet.signals import ended_by_signals, shielded

__all__ = ["VARIABLE", "Address", "Keys", "check_keys", "domains", "given_keys", "set_keys"]

VARIABLE = "CRYPT_KEY"
"""ece-tools reads it only while ``env.php`` has no key (``Step/Deploy/SetCryptKey``), so before the first deploy."""
FILE = f"{magento.SETTINGS_FOLDER}/{magento.SETTINGS}"
DATABASE = "database"
WRITE = (
    'trap \'rm -f "$1.part"\' EXIT; cp -p "$1" "$1.part"; cat >"$1.part"; test "$(wc -c <"$1.part")" = "$3";'
    ' cp -p "$1" "$2"; mv "$1.part" "$1"'
)
"""Replaces a file with standard input once that is complete. Arguments: the file, its backup's name, the length."""


@dataclass(frozen=True, slots=True)
class Keys:
    """The result of testing encryption keys against a database.

    Attributes:
        keys: The number of keys.
        encrypted: The number of encrypted settings that were tested.
        unreadable: The settings that the keys cannot decrypt.
        serves: Whether there is an active release. Without one, nothing is tested.
        kept: The backup of the file with the previous keys; empty if the keys did not change.
    """

    keys: int
    encrypted: int = 0
    unreadable: tuple[str, ...] = ()
    serves: bool = True
    kept: str = ""


@dataclass(frozen=True, slots=True)
class Address:
    """A setting that contains a host name, its previous value, and whether it points outside the environment."""

    scope: str
    path: str
    value: str
    was: str
    elsewhere: bool


def check_keys(inside: ApplicationClient) -> Keys:
    """Test the active release's keys against its encrypted settings."""
    return _tried(keys_of(_settings_file(inside), f"{FILE} of {inside.environment.name}"), _encrypted(inside))


def set_keys(environment: Environment, keys: Sequence[str], *, application: str = "", force: bool = False) -> Keys:
    """Store the keys in the vault, and in the ``env.php`` of the active release if there is one.

    Raises:
        InputError: The keys cannot decrypt the settings, and ``force`` is not set. Nothing is changed.
    """
    # Hold the lease, because a concurrent deploy would copy the file before it is written.
    with (
        ended_by_signals(),
        Nodes(environment) as nodes,
        recorded(nodes, "key", "set the encryption key", mode=LeaseMode.NO_CHANGE),
    ):
        try:
            client = enter(environment, application=application)
        except RemoteError as error:
            if NO_RELEASE not in error.message:
                raise
            _keep(environment, keys)
            return Keys(len(keys), serves=False)
        return exchange_keys(client, keys, force=force)


def exchange_keys(inside: ApplicationClient, keys: Sequence[str], *, force: bool) -> Keys:
    """Replace the keys of the active release. The caller must hold the lease."""
    environment = inside.environment
    php, name, values = _settings_file(inside), f"{FILE} of {environment.name}", _encrypted(inside)
    previous_keys = keys_of(php, name)
    if previous_keys == tuple(keys):
        _keep(environment, keys)
        return _tried(keys, values)
    unreadable = [item for item in values if not opens(keys, item.value)]
    lost = unreadable if unreadable == values else [item for item in unreadable if opens(previous_keys, item.value)]
    if lost and not force:
        raise InputError(
            f"these keys cannot decrypt {len(unreadable)} of {len(values)} encrypted settings of {environment.name}, "
            f"such as {lost[0].path}",
            "load the old shop's database first, and pass all its keys, oldest first; --force sets them anyway",
        )
    content = with_keys(php, name, keys).encode(errors="surrogateescape")
    backup = f"{FILE}.before-{time.time_ns() // 10**6}"
    with shielded():
        _keep(environment, keys)
        inside.feed(["sh", "-ec", WRITE, "sh", FILE, backup, str(len(content))], content, name)
    return _tried(keys, values, backup)


def domains(inside: ApplicationClient, pairs: Sequence[str] = ()) -> list[Address]:
    """Replace the hosts given as ``OLD=NEW`` in one transaction, and return the settings that contain a host name.

    Raises:
        InputError: An old host is not in the database, or a new one is not a domain of the environment.
    """
    environment, moves = inside.environment, moves_of(pairs)
    routes = json.loads(base64.b64decode(inside.read(["printenv", "MAGENTO_CLOUD_ROUTES"])))
    hosts = sorted({*environment.domains, *(urlsplit(url).hostname or "" for url in routes)})

    def is_foreign(name: str) -> bool:
        return bool(name) and not any(fnmatch.fnmatch(name, pattern) for pattern in hosts)

    if unknown := next(filter(is_foreign, moves.values()), None):
        raise InputError(
            f"{unknown} is not a domain of {environment.name}; its domains are {', '.join(hosts)}",
            f"add it to trivet_domains in the inventory, and run trivet converge {environment.label}",
        )
    table = _table(inside)
    before = _rows(inside, table, f"path REGEXP {literal(PATHS)}")
    old_and_new = list(zip(before, moved(before, moves), strict=True))
    changed = [new for old, new in old_and_new if new != old]
    if changed:
        updates = "".join(
            f"UPDATE {table} SET value = {literal(new.value)} WHERE config_id = {new.id};\n" for new in changed
        )
        inside.load(DATABASE, [f"BEGIN;\n{updates}COMMIT;\n".encode()])
    return [Address(new.scope, new.path, new.value, old.value, is_foreign(new.host)) for old, new in old_and_new]


def _keep(environment: Environment, keys: Sequence[str]) -> None:
    set_variable(environment, VARIABLE, "\n".join(keys), sensitive=True)


def _settings_file(inside: ApplicationClient) -> str:
    return inside.read(["cat", FILE]).decode(errors="surrogateescape")


def _tried(keys: Sequence[str], values: Sequence[Setting], kept: str = "") -> Keys:
    unreadable = tuple(f"{item.path} ({item.scope})" for item in values if not opens(keys, item.value))
    return Keys(len(keys), len(values), unreadable, kept=kept)


def _encrypted(inside: ApplicationClient) -> list[Setting]:
    return _rows(inside, _table(inside), f"value REGEXP {literal(ENCRYPTED)}")


def _table(inside: ApplicationClient) -> str:
    """Return the configuration table, which may have a prefix. Longer matching names are assumed to be copies."""
    names = [name for name in inside.tables(DATABASE) if name.endswith(CONFIG_TABLE)]
    if not names:
        raise InputError(
            f"the database of {inside.environment.name} has no table {CONFIG_TABLE}: it is not a Magento database",
            f"trivet db load {inside.environment.label} FILE --replace",
        )
    return identifier(min(names, key=len))


def _rows(inside: ApplicationClient, table: str, condition: str) -> list[Setting]:
    output = inside.ask(
        DATABASE,
        f"SELECT config_id, CONCAT(scope, ' ', scope_id), path, HEX(CONVERT(value USING utf8mb4)) FROM {table}"
        f" WHERE value <> '' AND {condition} ORDER BY scope, scope_id, path",
    )
    rows = (line.split("\t") for line in output.splitlines())
    return [Setting(int(number), scope, path, bytes.fromhex(value).decode()) for number, scope, path, value in rows]
