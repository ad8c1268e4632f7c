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

from trivet.changes.run.tracked_run import track_run
from trivet.changes.sync.domains import PATHS, Setting, parse_host_mapping, replace_hosts
from trivet.changes.sync.keys import ENCRYPTED, can_decrypt, parse_keys, read_env_keys, with_keys
from trivet.errors import InputError, RemoteError
from trivet.machines.ansible.variables import set_variable
from trivet.machines.app_access.application import ApplicationClient, connect_to_application
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.common.sql import identifier, literal
from trivet.node.health.facts import LeaseMode
from trivet.node.magento.database import CONFIG_TABLE
from trivet.node.services.application import magento
from trivet.node.services.application.shell import NO_RELEASE
from trivet.signals import defer_signals, interrupt_on_termination

__all__ = ["CRYPT_KEY", "BaseUrl", "EncryptionKeys", "check_keys", "domains", "parse_keys", "set_keys"]

CRYPT_KEY = "CRYPT_KEY"
"""ece-tools reads it only while ``env.php`` has no key (``Step/Deploy/SetCryptKey``), so before the first deploy."""
ENV_PHP = f"{magento.SETTINGS_DIRECTORY}/{magento.SETTINGS}"
DATABASE = "database"
REPLACE_SCRIPT = (
    'trap \'rm -f "$1.part"\' EXIT; cp -p "$1" "$1.part"; cat >"$1.part"; test "$(wc -c <"$1.part")" = "$3";'
    ' cp -p "$1" "$2"; mv "$1.part" "$1"'
)
"""Replaces a file with standard input once that is complete. Arguments: the file, its backup's name, the length."""


@dataclass(frozen=True, slots=True)
class EncryptionKeys:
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
class BaseUrl:
    """A setting that contains a host name, its previous value, and whether it points outside the environment."""

    scope: str
    path: str
    value: str
    was: str
    elsewhere: bool


def check_keys(client: ApplicationClient) -> EncryptionKeys:
    """Test the active release's keys against its encrypted settings."""
    return _test_keys(
        read_env_keys(_read_env_php(client), f"{ENV_PHP} of {client.environment.name}"), _encrypted_settings(client)
    )


def set_keys(
    environment: Environment, keys: Sequence[str], *, application: str = "", force: bool = False
) -> EncryptionKeys:
    """Store the keys in the vault, and in the ``env.php`` of the active release if there is one.

    Raises:
        InputError: The keys cannot decrypt the settings, and ``force`` is not set. Nothing is changed.
    """
    # Hold the lease, because a concurrent deploy would copy the file before it is written.
    with (
        interrupt_on_termination(),
        Nodes(environment) as nodes,
        track_run(nodes, "key", "set the encryption key", mode=LeaseMode.NO_CHANGE),
    ):
        try:
            client = connect_to_application(environment, application=application)
        except RemoteError as error:
            if NO_RELEASE not in error.message:
                raise
            _store_in_vault(environment, keys)
            return EncryptionKeys(len(keys), serves=False)
        return replace_keys(client, keys, force=force)


def replace_keys(client: ApplicationClient, keys: Sequence[str], *, force: bool) -> EncryptionKeys:
    """Replace the keys of the active release. The caller must hold the lease."""
    environment = client.environment
    php, name, values = _read_env_php(client), f"{ENV_PHP} of {environment.name}", _encrypted_settings(client)
    previous_keys = read_env_keys(php, name)
    if previous_keys == tuple(keys):
        _store_in_vault(environment, keys)
        return _test_keys(keys, values)
    unreadable = [item for item in values if not can_decrypt(keys, item.value)]
    lost = (
        unreadable if unreadable == values else [item for item in unreadable if can_decrypt(previous_keys, item.value)]
    )
    if lost and not force:
        raise InputError(
            f"these keys cannot decrypt {len(unreadable)} of {len(values)} encrypted settings of {environment.name}, "
            f"such as {lost[0].path}",
            "load the old shop's database first, and pass all its keys, oldest first; --force sets them anyway",
        )
    content = with_keys(php, name, keys).encode(errors="surrogateescape")
    backup = f"{ENV_PHP}.before-{time.time_ns() // 10**6}"
    with defer_signals():
        _store_in_vault(environment, keys)
        client.run_with_input(["sh", "-ec", REPLACE_SCRIPT, "sh", ENV_PHP, backup, str(len(content))], content, name)
    return _test_keys(keys, values, backup)


def domains(client: ApplicationClient, pairs: Sequence[str] = ()) -> list[BaseUrl]:
    """Replace the hosts given as ``OLD=NEW`` in one transaction, and return the settings that contain a host name.

    Raises:
        InputError: An old host is not in the database, or a new one is not a domain of the environment.
    """
    environment, moves = client.environment, parse_host_mapping(pairs)
    routes = json.loads(base64.b64decode(client.read(["printenv", "MAGENTO_CLOUD_ROUTES"])))
    hosts = sorted({*environment.domains, *(urlsplit(url).hostname or "" for url in routes)})

    def is_foreign(name: str) -> bool:
        return bool(name) and not any(fnmatch.fnmatch(name, pattern) for pattern in hosts)

    if unknown := next(filter(is_foreign, moves.values()), None):
        raise InputError(
            f"{unknown} is not a domain of {environment.name}; its domains are {', '.join(hosts)}",
            f"add it to trivet_domains in the inventory, and run trivet converge {environment.label}",
        )
    table = _config_table(client)
    before = _select_settings(client, table, f"path REGEXP {literal(PATHS)}")
    old_and_new = list(zip(before, replace_hosts(before, moves), strict=True))
    changed = [new for old, new in old_and_new if new != old]
    if changed:
        updates = "".join(
            f"UPDATE {table} SET value = {literal(new.value)} WHERE config_id = {new.id};\n" for new in changed
        )
        client.load(DATABASE, [f"BEGIN;\n{updates}COMMIT;\n".encode()])
    return [BaseUrl(new.scope, new.path, new.value, old.value, is_foreign(new.host)) for old, new in old_and_new]


def _store_in_vault(environment: Environment, keys: Sequence[str]) -> None:
    set_variable(environment, CRYPT_KEY, "\n".join(keys), sensitive=True)


def _read_env_php(client: ApplicationClient) -> str:
    return client.read(["cat", ENV_PHP]).decode(errors="surrogateescape")


def _test_keys(keys: Sequence[str], values: Sequence[Setting], backup: str = "") -> EncryptionKeys:
    unreadable = tuple(f"{item.path} ({item.scope})" for item in values if not can_decrypt(keys, item.value))
    return EncryptionKeys(len(keys), len(values), unreadable, kept=backup)


def _encrypted_settings(client: ApplicationClient) -> list[Setting]:
    return _select_settings(client, _config_table(client), f"value REGEXP {literal(ENCRYPTED)}")


def _config_table(client: ApplicationClient) -> str:
    """Return the configuration table, which may have a prefix. Longer matching names are assumed to be copies."""
    names = [name for name in client.tables(DATABASE) if name.endswith(CONFIG_TABLE)]
    if not names:
        raise InputError(
            f"the database of {client.environment.name} has no table {CONFIG_TABLE}: it is not a Magento database",
            f"trivet db load {client.environment.label} FILE --replace",
        )
    return identifier(min(names, key=len))


def _select_settings(client: ApplicationClient, table: str, condition: str) -> list[Setting]:
    output = client.query(
        DATABASE,
        f"SELECT config_id, CONCAT(scope, ' ', scope_id), path, HEX(CONVERT(value USING utf8mb4)) FROM {table}"
        f" WHERE value <> '' AND {condition} ORDER BY scope, scope_id, path",
    )
    rows = (line.split("\t") for line in output.splitlines())
    return [Setting(int(number), scope, path, bytes.fromhex(value).decode()) for number, scope, path, value in rows]
