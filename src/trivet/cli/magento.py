# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet magento``: the keys and the domains of a shop that moves in."""

from __future__ import annotations

import sys
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer
from rich.table import Column, Table

from trivet.api import Environment, Magento
from trivet.api._cli import given_keys, is_production
from trivet.api.types import EncryptionKeys
from trivet.cli.app_access import ApplicationName
from trivet.cli.arguments import Env, Inner, Json
from trivet.cli.output import Output, output_for
from trivet.errors import InputError
from trivet.user_input import NoTextError, value_of

UNREADABLE = 1

app = typer.Typer(no_args_is_help=True, help="A Magento that moves in: its encryption key and its domains.")

Meant = Annotated[bool, typer.Option("--yes", "-y", help="Change production, too.")]


@app.command("key")
def key(
    env: Env,
    file: Annotated[
        Path | None,
        typer.Argument(metavar="[FILE]", help="The old shop's env.php, or its keys alone; `-` is standard input."),
    ] = None,
    force: Annotated[bool, typer.Option("--force", help="Set keys that do not fit the database.")] = False,
    application: ApplicationName = "",
    yes: Meant = False,
    json: Json = False,
) -> None:
    """Give the shop the encryption key of its old place, with all rotated ones, before or after its first deploy.

    The keys are tried on the database's encrypted settings first. They go into the vault as CRYPT_KEY, and into
    app/etc/env.php, of which a copy is kept. Without FILE the present keys are tried, and the exit code is 1 when a
    setting cannot be read.

    Example: trivet magento key staging old-env.php
    """
    keys = _keys_in(file, force=force) if file else ()
    environment = Environment.load(env)
    output = output_for(json)
    if keys:
        _need_meant(environment, "encryption key", yes=yes)
        found = Magento(environment, application=application).set_keys(keys, force=force)
    else:
        found = Magento(environment, application=application).check_keys()
    if json:
        output.data(asdict(found))
    else:
        _show_keys(output, environment, found)
    if found.unreadable and not keys:
        raise typer.Exit(UNREADABLE)


@app.command("domains")
def domains(
    env: Inner,
    moves: Annotated[
        list[str] | None, typer.Argument(metavar="[OLD=NEW]...", help="Host names; without any, nothing is changed.")
    ] = None,
    application: ApplicationName = "",
    yes: Meant = False,
    json: Json = False,
) -> None:
    """Show the base URLs in the shop's database, or give their hosts new names, in every website and store.

    A cookie domain that no longer fits is emptied. What env.php, config.php or a CONFIG__ variable sets is not
    changed, and Magento prefers it.

    Example: trivet magento domains staging www.example.com=staging.example.com
    """
    environment = Environment.locate(env)
    output = output_for(json)
    if moves:
        _need_meant(environment, "base URLs", yes=yes)
    found = Magento(environment, application=application).domains(moves or ())
    if json:
        output.data([asdict(item) for item in found])
        return
    columns = (Column(name, overflow="fold") for name in ("scope", "setting", "value", "note"))
    table = Table(*columns, title=f"addresses in the database of {environment.name}")
    for item in found:
        note = f"was {item.was}" if item.was != item.value else "leads elsewhere" if item.elsewhere else ""
        table.add_row(item.scope, item.path, item.value, note)
    output.print(table)
    if any(item.was != item.value for item in found):
        output.print(f"next: trivet ssh {env} -- php bin/magento cache:flush")


def _keys_in(file: Path, *, force: bool) -> tuple[str, ...]:
    piped = str(file) == "-"
    name = "standard input" if piped else str(file)
    try:
        content = sys.stdin.buffer.read() if piped else file.read_bytes()
        # PHP files may be in any encoding, and only the keys must be text.
        text = content.decode(errors="replace") if b"<?php" in content else value_of(content)
        return given_keys(text, name, force=force)
    except NoTextError as error:
        raise InputError(f"{name}, {error}") from error
    except OSError as error:
        # Without its name: somebody may have typed the key itself.
        raise InputError(f"FILE cannot be read: {error.strerror}", "name a file with the key, not the key") from error


def _need_meant(environment: Environment, what: str, *, yes: bool) -> None:
    if is_production(environment.description) and not yes:
        raise InputError(
            f"this would change the {what} of {environment.name}, which is production", "add --yes if you mean it"
        )


def _show_keys(output: Output, environment: Environment, found: EncryptionKeys) -> None:
    has = f"{environment.name} has {found.keys} {'key' if found.keys == 1 else 'keys'}"
    if not found.serves:
        output.print(f"{has} for its first deploy\nnext: trivet deploy {environment.label} DIR")
    elif found.encrypted:
        output.print(
            f"{has}, and reads {found.encrypted - len(found.unreadable)} of {found.encrypted} encrypted settings"
        )
    else:
        output.print(f"{has}, untried: its database has no encrypted setting")
    for name in found.unreadable:
        output.print(f"unreadable: {name}")
    if found.kept:
        output.print(f"the former keys are in {found.kept}\nnext: trivet redeploy {environment.label}")
