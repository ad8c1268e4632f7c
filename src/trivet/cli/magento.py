# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet magento``: set the encryption keys and domains of a migrated shop."""

from __future__ import annotations

import sys
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment, Magento
from trivet.api._cli import is_production, parse_keys
from trivet.api.types import EncryptionKeys
from trivet.cli.arguments import ApplicationName, Env, EnvOrBranch, Json
from trivet.cli.output import Output, Parts
from trivet.errors import InputError
from trivet.user_input import NotUtf8Error, decode_value

UNREADABLE = 1

app = typer.Typer(no_args_is_help=True, help="Set the encryption key and domains of a migrated Magento.")

ConfirmProduction = Annotated[bool, typer.Option("--yes", "-y", help="Required for production.")]


@app.command("key")
def key(
    env: Env,
    file: Annotated[
        Path | None,
        typer.Argument(metavar="[FILE]", help="The old env.php, or only its keys; `-` is stdin."),
    ] = None,
    force: Annotated[bool, typer.Option("--force", help="Set keys that cannot decrypt the database.")] = False,
    application: ApplicationName = "",
    yes: ConfirmProduction = False,
    json: Json = False,
) -> None:
    """Import or check Magento's encryption keys.

    Tests the keys, including rotated ones, against the encrypted settings. Then stores them in the vault as CRYPT_KEY
    and in app/etc/env.php, which is backed up. Without FILE, only tests the current keys.

    Example: trivet magento key staging old-env.php
    """
    keys = _read_keys(file, force=force) if file else ()
    environment = Environment.load(env)
    magento = Magento(environment, application=application)
    if keys:
        _require_confirmation(environment, "encryption key", yes=yes)
    result = magento.set_keys(keys, force=force) if keys else magento.check_keys()
    Output(json).data(asdict(result), _format_keys(environment, result))
    if result.unreadable and not keys:
        raise typer.Exit(UNREADABLE)


@app.command("domains")
def domains(
    env: EnvOrBranch,
    moves: Annotated[list[str] | None, typer.Argument(metavar="[OLD=NEW]...", help="Host names to replace.")] = None,
    application: ApplicationName = "",
    yes: ConfirmProduction = False,
    json: Json = False,
) -> None:
    """Show or replace the host names in Magento's base URLs.

    Clears cookie domains that no longer match. Values in env.php, config.php or CONFIG__ variables are not changed,
    and take precedence.

    Example: trivet magento domains staging www.example.com=staging.example.com
    """
    environment = Environment.locate(env)
    output = Output(json)
    if moves:
        _require_confirmation(environment, "base URLs", yes=yes)
    settings = Magento(environment, application=application).domains(moves or ())
    if json:
        output.data([asdict(item) for item in settings])
        return
    table = Table("scope", "setting", "value", "note", title=f"URLs in the database of {environment.name}")
    for item in settings:
        note = f"was {item.was}" if item.was != item.value else "points to another host" if item.elsewhere else ""
        table.add_row(item.scope, item.path, item.value, note)
    output.print(table)
    if any(item.was != item.value for item in settings):
        output.print(f"next: trivet ssh {env} -- php bin/magento cache:flush")


def _read_keys(file: Path, *, force: bool) -> tuple[str, ...]:
    piped = str(file) == "-"
    name = "standard input" if piped else str(file)
    try:
        content = sys.stdin.buffer.read() if piped else file.read_bytes()
        # PHP files may be in any encoding, and only the keys must be text.
        text = content.decode(errors="replace") if b"<?php" in content else decode_value(content)
        return parse_keys(text, name, force=force)
    except NotUtf8Error as error:
        raise InputError(f"{name}, {error}") from error
    except OSError as error:
        # Omit the file name: the user may have passed the key itself.
        raise InputError(
            f"FILE cannot be read: {error.strerror}", "pass a file that contains the key, not the key itself"
        ) from error


def _require_confirmation(environment: Environment, setting: str, *, yes: bool) -> None:
    if is_production(environment.description) and not yes:
        raise InputError(
            f"this would change the {setting} of {environment.name}, which is production", "add --yes to confirm"
        )


def _format_keys(environment: Environment, result: EncryptionKeys) -> Parts:
    summary = f"{environment.name} has {result.keys} {'key' if result.keys == 1 else 'keys'}"
    if not result.serves:
        yield f"{summary} for its first deploy\nnext: trivet deploy {environment.label} DIR"
    elif result.encrypted:
        readable = result.encrypted - len(result.unreadable)
        yield f"{summary}, and can decrypt {readable} of {result.encrypted} encrypted settings"
    else:
        yield f"{summary}, not tested: its database has no encrypted settings"
    for name in result.unreadable:
        yield f"cannot decrypt: {name}"
    if result.kept:
        yield f"the previous keys are in {result.kept}\nnext: trivet redeploy {environment.label}"
