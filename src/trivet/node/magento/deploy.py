# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-magento deploy`` and ``static``. They run on one node, before the release gets requests."""

from __future__ import annotations

import json
import secrets
import shutil
import time
from email.utils import formatdate
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from trivet.node.common.errors import AgentError
from trivet.node.magento import env_php
from trivet.node.magento.build import copy_missing
from trivet.node.magento.commands import (
    PREPROCESSED_DIRECTORY,
    STATIC_DIRECTORY,
    clear,
    generate_static_content,
    log,
    magento,
    remove,
)
from trivet.node.magento.database import ShopDatabase, State
from trivet.node.magento.env_php import Values, get_nested
from trivet.node.magento.inputs import Inputs
from trivet.node.services.application.magento import MAINTENANCE_FLAG, SETTINGS, SETTINGS_DIRECTORY
from trivet.node.services.application.shell import client_options
from trivet.node.services.application.sql import Database
from trivet.node.specs import magento as magento_spec
from trivet.node.specs.application import BUILT

SEARCH_SECONDS = 30.0
KEY_LENGTH = 32


def deploy(inputs: Inputs) -> None:
    """Write ``env.php``, install or upgrade the database, and provide the static content."""
    previous = env_php.read()
    wanted_prefix = get_nested(inputs.settings, "env", "db", "table_prefix") or get_nested(
        previous, "db", "table_prefix"
    )
    database = ShopDatabase(Database(inputs.database["path"], "", client_options(inputs.database)), wanted_prefix or "")
    state = database.state()
    key = _encryption_key(inputs, previous, database, state)
    _copy_built_files()
    values = env_php.compute_values(
        inputs,
        previous,
        key=key,
        table_prefix=database.prefix,
        cache_prefix=f"t{time.time_ns() // 10**6:x}_",
        search=_search_settings(inputs),
    )
    # These are minified templates of the previous release.
    clear(PREPROCESSED_DIRECTORY)
    if state is State.INSTALLED:
        _update(inputs, database, values)
    else:
        _install(inputs, database, values)
    if Path(magento_spec.STATIC_BY_BUILD).exists():
        _link_built_static_content()
    elif not inputs.skips(magento_spec.SKIP_STATIC):
        static(inputs)
    log(f"The admin panel is at https://{next(iter(inputs.hosts.values()))}/{values['backend']['frontName']}/")


def static(_inputs: Inputs) -> None:
    """Generate the static content for the stores, themes and locales in the database."""
    generate_static_content()


def _encryption_key(inputs: Inputs, previous: Values, database: ShopDatabase, state: State) -> str:
    if key := get_nested(previous, "crypt", "key") or inputs.variable("CRYPT_KEY"):
        return str(key)
    # The same at every attempt: a first deploy can fail after the installation, and its env.php is then discarded.
    key = inputs.secret("encryption key")[:KEY_LENGTH]
    if state is State.INSTALLED and not database.was_installed_with(key):
        raise AgentError(
            "the database has a shop whose encryption key is unknown; run `trivet magento key ENV FILE` with the"
            " shop's env.php, and deploy again"
        )
    return key


def _copy_built_files() -> None:
    """Copy this release's ``app/etc`` into the mount, and add the repository's media files."""
    built, mounted = Path(BUILT, SETTINGS_DIRECTORY), Path(SETTINGS_DIRECTORY)
    for path in mounted.iterdir():
        # Magento reads every *di.xml in this directory, including any that the release has removed.
        if not (built / path.name).exists() and not path.name.startswith(SETTINGS) and path.suffix == ".xml":
            remove(path)
    shutil.copytree(built, mounted, dirs_exist_ok=True, copy_function=_replace)
    copy_missing(Path(BUILT, "pub/media"), Path("pub/media"))


def _replace(source: str, target: str) -> None:
    """Copy a file atomically, because in a branch environment the active release may be reading it."""
    staged = Path(f"{target}.new")
    shutil.copyfile(source, staged)
    staged.replace(target)


def _search_settings(inputs: Inputs) -> Values:
    endpoint = inputs.endpoint("opensearch", "elasticsearch")
    if endpoint is None:
        return {}
    connection = HTTPConnection(endpoint["host"], endpoint["port"], timeout=SEARCH_SECONDS)
    try:
        connection.request("GET", "/")
        server = json.load(connection.getresponse())["version"]
    except (OSError, HTTPException, ValueError, KeyError) as error:
        raise AgentError(f"the search service is not responding ({error!r}); run `trivet status ENV`") from error
    finally:
        connection.close()
    modules = env_php.read(magento_spec.CONFIG_FILE).get("modules") or {}
    return env_php.search_settings(endpoint, server, [name for name, enabled in modules.items() if enabled])


def _install(inputs: Inputs, database: ShopDatabase, values: Values) -> None:
    log("Installing Magento")
    host = next(iter(inputs.hosts.values()))
    database.start_installation()
    # With a date, bin/magento assumes that the shop is installed and reads its tables.
    env_php.write(env_php.merged(values, {"install": None, "cache_types": None, "trivet": {"hosts": inputs.hosts}}))
    try:
        magento(
            "setup:install",
            f"--base-url=https://{host}/",
            f"--base-url-secure=https://{host}/",
            "--use-rewrites=1",
            "--use-secure=1",
            "--use-secure-admin=1",
            f"--language={inputs.variable('ADMIN_LOCALE', 'en_US')}",
            *_administrator(inputs),
        )
    finally:
        remove(Path(MAINTENANCE_FLAG))
    magento("app:config:import")
    magento("indexer:set-mode", "schedule")
    magento("indexer:reindex")
    database.finish_installation(values["crypt"]["key"])


def _administrator(inputs: Inputs) -> list[str]:
    email = inputs.variable("ADMIN_EMAIL")
    if not email:
        log("ADMIN_EMAIL is not set, so there is no administrator; run `bin/magento admin:user:create` for one")
        return []
    password = inputs.variable("ADMIN_PASSWORD")
    if not password:
        log(f"ADMIN_PASSWORD is not set; use 'Forgot your password?' with {email} to choose one")
    return [
        f"--admin-email={email}",
        f"--admin-user={inputs.variable('ADMIN_USERNAME', 'admin')}",
        # Magento requires a letter and a digit.
        f"--admin-password={password or f'a1{secrets.token_hex(16)}'}",
        f"--admin-firstname={inputs.variable('ADMIN_FIRSTNAME', 'Shop')}",
        f"--admin-lastname={inputs.variable('ADMIN_LASTNAME', 'Administrator')}",
    ]


def _update(inputs: Inputs, database: ShopDatabase, values: Values) -> None:
    before, now = get_nested(values, "trivet", "hosts") or {}, inputs.hosts
    # A new branch has the addresses of its parent, and an operator may change trivet_domains.
    if renamed := {old: now[route] for route, old in before.items() if route != "{all}" and now.get(route, old) != old}:
        log(f"Updating the base URLs: {', '.join(f'{old} to {new}' for old, new in renamed.items())}")
        database.rename_hosts(renamed)
    is_new_file = "install" not in values
    env_php.write({"install": {"date": formatdate()}, **values, "trivet": {"hosts": now}})
    if inputs.skips(magento_spec.SKIP_UPGRADE):
        magento("app:config:import")
    else:
        magento("setup:upgrade", "--keep-generated")
    if is_new_file:
        magento("cache:enable")


def _link_built_static_content() -> None:
    clear(STATIC_DIRECTORY)
    for path in Path(BUILT, STATIC_DIRECTORY).absolute().iterdir():
        (STATIC_DIRECTORY / path.name).symlink_to(path)
