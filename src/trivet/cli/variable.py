# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet variable``: what the application of an environment is told of it."""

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
    "env:NAME is a variable of every process, php:NAME a setting of PHP, and NAME alone stands in "
    "MAGENTO_CLOUD_VARIABLES. build:NAME is a variable of builds, which the running application does not get."
)

app = typer.Typer(
    no_args_is_help=True,
    help=f"Variables of the application, for an environment.\n\n{KINDS} The application gets them by its next deploy.",
)

Name = Annotated[str, typer.Argument(metavar="NAME", help="NAME, env:NAME, php:NAME or build:NAME.")]


@app.command("list")
def list_variables(env: OnlyInner, json: Json = False) -> None:
    """Show the variables, and for a branch whose they are: it inherits those of its parent.

    The value of a sensitive one is not shown.

    Example: trivet variable list production
    """
    done_there(env)
    variables = Variables(env)
    output = output_for(json)
    found = variables.all().values()
    if json:
        output.data(
            [
                {
                    "name": item.name,
                    "value": None if item.sensitive else item.value,
                    "sensitive": item.sensitive,
                    "from": item.origin,
                }
                for item in found
            ]
        )
        return
    table = Table("variable", "value", "from", title=f"variables of {variables.environment_name}")
    for item in found:
        table.add_row(item.name, HIDDEN if item.sensitive else item.value, item.origin)
    output.print(table)


@app.command("get")
def get(env: Inner, name: Name, json: Json = False) -> None:
    """Print the value of a variable. That of a sensitive one only the vault tells, or the application.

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
    value: Annotated[
        str | None, typer.Argument(metavar="[VALUE]", help="Without it, it is read from standard input.")
    ] = None,
    sensitive: Annotated[bool, typer.Option("--sensitive", help="Keep it in the vault, and show it nowhere.")] = False,
    json: Json = False,
) -> None:
    """Set a variable. The application gets it by its next deploy.

    Examples:

      trivet variable set production env:PAYMENT_KEY --sensitive < key.txt

      trivet variable set production build:COMPOSER_AUTH --sensitive < auth.json
    """
    done_there(env)
    variables = Variables(env)
    given = value if value is not None else _asked(name, hidden=sensitive)
    if value is None and sensitive and not given:
        raise InputError(f"the value of {name} is empty; nothing was set", 'to set an empty value, give "" as VALUE')
    changed = variables.set(name, given, sensitive=sensitive)
    _show(output_for(json), variables, {"name": name, "changed": changed}, "set" if changed else "set already")
    if name == CRYPT_KEY and not json:
        output_for(json).print(f"A Magento that was deployed before keeps its key: trivet magento key {env} FILE")


@app.command("delete")
def delete(env: Inner, name: Name, json: Json = False) -> None:
    """Remove a variable. The application loses it by its next deploy.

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
        raise InputError(f"standard input has more than {LARGEST_MIB} MiB, which no variable can have")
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
