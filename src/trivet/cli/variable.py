# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet variable``: manage the application's variables."""

from __future__ import annotations

import sys
from typing import Annotated

import typer

from trivet.api import Variables
from trivet.api._cli import CRYPT_KEY
from trivet.cli.arguments import DefaultEnvOrBranch, EnvOrBranch, Json
from trivet.cli.grid_proxy import forward_to_grid
from trivet.cli.output import Output, table_of
from trivet.cli.parsing import NegativeNumberCommand
from trivet.errors import InputError
from trivet.user_input import MAX_INPUT_BYTES, MAX_INPUT_MIB, NotUtf8Error, decode_value

HIDDEN = "(sensitive)"
PREFIX_HELP = (
    "env:NAME is an environment variable, php:NAME a PHP setting, and build:NAME is for builds only. A plain NAME goes "
    "into MAGENTO_CLOUD_VARIABLES."
)

app = typer.Typer(
    no_args_is_help=True,
    help=f"Manage the application's variables.\n\n{PREFIX_HELP} Changes take effect at the next deploy.",
)

VariableName = Annotated[str, typer.Argument(metavar="NAME", help="NAME, env:NAME, php:NAME or build:NAME.")]


@app.command("list")
def list_variables(env: DefaultEnvOrBranch, json: Json = False) -> None:
    """List the variables, including those inherited from a parent branch.

    Example: trivet variable list production
    """
    forward_to_grid(env)
    variables = Variables(env)
    output = Output(json)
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
    rows = ((item.name, HIDDEN if item.sensitive else item.value, item.origin) for item in items)
    output.print(table_of(("variable", "value", "from"), rows, title=f"variables of {variables.environment_name}"))


@app.command("get")
def get(env: EnvOrBranch, name: VariableName, json: Json = False) -> None:
    """Print the value of a variable, unless it is sensitive.

    Example: trivet variable get production env:KEY
    """
    forward_to_grid(env)
    value = Variables(env).get(name)
    if json:
        Output(json).data({"name": name, "value": value})
    else:
        typer.echo(value)


@app.command("set", cls=NegativeNumberCommand)
def set_variable(
    env: EnvOrBranch,
    name: VariableName,
    value: Annotated[str | None, typer.Argument(metavar="[VALUE]", help="Default: read standard input.")] = None,
    sensitive: Annotated[bool, typer.Option("--sensitive", help="Store it in the vault and never show it.")] = False,
    json: Json = False,
) -> None:
    """Set a variable for the next deploy.

    Examples:

      trivet variable set production env:PAYMENT_KEY --sensitive < key.txt

      trivet variable set production build:COMPOSER_AUTH --sensitive < auth.json
    """
    forward_to_grid(env)
    variables = Variables(env)
    new_value = value if value is not None else _read_value(name, hidden=sensitive)
    if value is None and sensitive and not new_value:
        raise InputError(f"the value of {name} is empty; nothing was set", 'to set an empty value, pass "" as VALUE')
    changed = variables.set(name, new_value, sensitive=sensitive)
    output = Output(json)
    _show_result(output, variables, name, "set" if changed else "unchanged", changed=changed)
    if name == CRYPT_KEY and not json:
        output.print(f"an already deployed Magento keeps its key; to change it: trivet magento key {env} FILE")


@app.command("delete")
def delete(env: EnvOrBranch, name: VariableName, json: Json = False) -> None:
    """Delete a variable from the next deploy on.

    Example: trivet variable delete production env:KEY
    """
    forward_to_grid(env)
    variables = Variables(env)
    variables.delete(name)
    _show_result(Output(json), variables, name, "removed", changed=True)


def _read_value(name: str, *, hidden: bool) -> str:
    if sys.stdin.isatty():
        return str(typer.prompt(name, hide_input=hidden))
    content = sys.stdin.buffer.read(MAX_INPUT_BYTES + 1)
    if len(content) > MAX_INPUT_BYTES:
        raise InputError(f"standard input exceeds {MAX_INPUT_MIB} MiB, the maximum size of a variable")
    try:
        return decode_value(content)
    except NotUtf8Error as error:
        raise InputError(f"standard input, {error}") from error


def _show_result(output: Output, variables: Variables, name: str, outcome: str, *, changed: bool) -> None:
    next_command = f"\nnext: {variables.apply_command(name)}" if changed else ""
    output.data({"name": name, "changed": changed}, f"{name} of {variables.environment_name}: {outcome}{next_command}")
