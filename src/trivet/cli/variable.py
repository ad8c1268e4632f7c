# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet variable``: manage the application's variables."""

from __future__ import annotations

import sys
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Variables
from trivet.api._cli import CRYPT_KEY
from trivet.cli.arguments import Inner, Json, OnlyInner
from trivet.cli.grid_proxy import done_there
from trivet.cli.output import Output, output_for
from trivet.cli.parsing import TakesNegativeNumbers
from trivet.errors import InputError
from trivet.user_input import LARGEST_BYTES, LARGEST_MIB, NoTextError, value_of

HIDDEN = "(sensitive)"
KINDS = (
    "env:NAME is an environment variable, php:NAME a PHP setting, and build:NAME is for builds only. A plain NAME goes "
    "into MAGENTO_CLOUD_VARIABLES."
)

app = typer.Typer(
    no_args_is_help=True,
    help=f"Manage the application's variables.\n\n{KINDS} Changes take effect at the next deploy.",
)

Name = Annotated[str, typer.Argument(metavar="NAME", help="NAME, env:NAME, php:NAME or build:NAME.")]


@app.command("list")
def list_variables(env: OnlyInner, json: Json = False) -> None:
    """List the variables, including those inherited from a parent branch.

    Example: trivet variable list production
    """
    done_there(env)
    variables = Variables(env)
    output = output_for(json)
    items = variables.all().values()
    if json:
        output.data(
            [
                {
                    "name": item.name,
                    "value": None if item.sensitive else item.value,
                    "sensitive": item.sensitive,
                    "from": item.origin,
                }
                for item in items
            ]
        )
        return
    table = Table("variable", "value", "from", title=f"variables of {variables.environment_name}")
    for item in items:
        table.add_row(item.name, HIDDEN if item.sensitive else item.value, item.origin)
    output.print(table)


@app.command("get")
def get(env: Inner, name: Name, json: Json = False) -> None:
    """Print the value of a variable, unless it is sensitive.

    Example: trivet variable get production env:KEY
    """
    done_there(env)
    value = Variables(env).get(name)
    if json:
        output_for(json).data({"name": name, "value": value})
    else:
        typer.echo(value)


@app.command("set", cls=TakesNegativeNumbers)
def set_one(
    env: Inner,
    name: Name,
    value: Annotated[str | None, typer.Argument(metavar="[VALUE]", help="Default: read standard input.")] = None,
    sensitive: Annotated[bool, typer.Option("--sensitive", help="Store it in the vault and never show it.")] = False,
    json: Json = False,
) -> None:
    """Set a variable for the next deploy.

    Examples:

      trivet variable set production env:PAYMENT_KEY --sensitive < key.txt

      trivet variable set production build:COMPOSER_AUTH --sensitive < auth.json
    """
    done_there(env)
    variables = Variables(env)
    new_value = value if value is not None else _asked(name, hidden=sensitive)
    if value is None and sensitive and not new_value:
        raise InputError(f"the value of {name} is empty; nothing was set", 'to set an empty value, pass "" as VALUE')
    changed = variables.set(name, new_value, sensitive=sensitive)
    _show(output_for(json), variables, {"name": name, "changed": changed}, "set" if changed else "unchanged")
    if name == CRYPT_KEY and not json:
        output_for(json).print(
            f"an already deployed Magento keeps its key; to change it: trivet magento key {env} FILE"
        )


@app.command("delete")
def delete(env: Inner, name: Name, json: Json = False) -> None:
    """Delete a variable from the next deploy on.

    Example: trivet variable delete production env:KEY
    """
    done_there(env)
    variables = Variables(env)
    variables.delete(name)
    _show(output_for(json), variables, {"name": name, "changed": True}, "removed")


def _asked(name: str, *, hidden: bool) -> str:
    if sys.stdin.isatty():
        return str(typer.prompt(name, hide_input=hidden))
    content = sys.stdin.buffer.read(LARGEST_BYTES + 1)
    if len(content) > LARGEST_BYTES:
        raise InputError(f"standard input exceeds {LARGEST_MIB} MiB, the maximum size of a variable")
    try:
        return value_of(content)
    except NoTextError as error:
        raise InputError(f"standard input, {error}") from error


def _show(output: Output, variables: Variables, values: dict[str, object], words: str) -> None:
    if output.json:
        output.data(values)
        return
    output.print(f"{values['name']} of {variables.environment_name}: {words}")
    if values["changed"]:
        output.print(f"next: {variables.apply_command(str(values['name']))}")
