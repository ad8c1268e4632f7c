# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet init --provider``: show the price, create the machines and converge them."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import typer
from rich.table import Table

from trivet.api import Environment, ProviderCatalog
from trivet.api._cli import (
    check_request,
    has_token,
    is_path_in_use,
    load_existing_inventory,
    store_credentials,
    validate_token,
)
from trivet.api.types import InventoryRequest, Price, ProvisionRequest
from trivet.cli.converge import converge_environment
from trivet.cli.output import Output
from trivet.cli.progress import task_listener
from trivet.errors import InputError, TrivetError
from trivet.user_input import read_secret_line

TOKEN_VARIABLE = "HCLOUD_TOKEN"
INTERRUPTED = 130


@dataclass(frozen=True, slots=True)
class ProvisionCommand:
    """One run of the command.

    Attributes:
        asks: Whether prompts are possible.
        plan: Only show the price.
        yes: Accept the price without a prompt.
    """

    folder: Path
    wish: ProvisionRequest
    output: Output
    asks: bool
    plan: bool
    yes: bool

    def run(
        self,
        request: InventoryRequest,
        complete_request: Callable[[], InventoryRequest],
        read_password: Callable[[InventoryRequest], str],
    ) -> None:
        """Create the inventory and the machines, and converge them. An existing directory resumes an earlier run.

        Args:
            request: The values of the options.
            complete_request: Prompts for the missing values.
            read_password: Prompts for the mail relay's password, if it needs one.
        """
        # Remove it from the environment: no child process needs it, and ansible-runner saves its environment to disk.
        token = os.environ.pop(TOKEN_VARIABLE, "")
        if not (self.asks or self.plan or self.yes):
            raise InputError("cannot prompt to confirm the price: add --yes, or --plan to show it")
        check_request(request, self.wish)
        if is_path_in_use(self.folder):
            environment = self._resume_inventory(request, token)
        else:
            environment = self._create_inventory(complete_request(), token, read_password)
        hint = f"resume with trivet init {self.folder} --provider hetzner, or end billing: trivet destroy {self.folder}"
        try:
            self._set_up(environment)
        except KeyboardInterrupt:
            self.output.event("stopped", text=f"stopped; the resources created so far are billed: {hint}")
            raise typer.Exit(INTERRUPTED) from None
        except TrivetError as error:
            error.next_command = f"{error.next_command}; then {hint}" if error.next_command else hint
            raise

    def _create_inventory(
        self, request: InventoryRequest, token: str, read_password: Callable[[InventoryRequest], str]
    ) -> Environment:
        """Write a new inventory after the price is accepted."""
        check_request(request, self.wish)
        if not (self.asks or self.wish.location):
            raise InputError("--location is required in non-interactive mode", "trivet init --help")
        token = self._read_token(token)
        catalog = ProviderCatalog(token, self.output.task("hetzner"))
        location = self.wish.location
        if not location:
            locations = ", ".join(f"{name} ({city})" for name, city in catalog.locations().items())
            location = typer.prompt(f"Location: {locations}").strip()
        offer = catalog.offer(request, replace(self.wish, location=location))
        self._confirm_price(offer.price, offer.things)
        return Environment(offer.accept(self.folder, token, mail_password=read_password(request)))

    def _resume_inventory(self, request: InventoryRequest, token: str) -> Environment:
        """Load the inventory of an earlier run, and confirm the price again."""
        description = load_existing_inventory(self.folder, request, self.wish)
        if not self.plan:
            store_credentials(description, "" if has_token(description) else self._read_token(token))
        environment = Environment(description)
        self._confirm_price(*environment.provider_price(listener=task_listener(self.output, "hetzner")))
        return environment

    def _read_token(self, from_environment: str) -> str:
        if from_environment:
            return validate_token(from_environment, f"${TOKEN_VARIABLE}")
        if self.asks:
            return validate_token(typer.prompt("Hetzner API token", hide_input=True), "the input")
        if sys.stdin.isatty():
            raise InputError(f"cannot prompt for the API token: set ${TOKEN_VARIABLE}")
        return validate_token(read_secret_line(sys.stdin.buffer), f"${TOKEN_VARIABLE} is not set, and standard input")

    def _confirm_price(self, price: Price, resources: list[str]) -> None:
        """Print the price and the resources to create, then prompt. With ``--plan``, exit instead."""
        if self.output.json:
            items = [{"count": i.count, "what": i.what, "net": i.net, "gross": i.gross} for i in price.items]
            monthly = {"currency": price.currency, "net": price.net, "gross": price.gross, "items": items}
            self.output.event("plan", environment=self.folder.absolute().name, monthly=monthly, things=resources)
        else:
            table = Table(
                "", "resource", "without VAT", "with VAT", title=f"{price.currency} per month, at Hetzner's list prices"
            )
            for item in price.items:
                table.add_row(str(item.count), item.what, str(item.net), str(item.gross))
            table.add_row("", "total, excluding extra traffic", str(price.net), str(price.gross), style="bold")
            self.output.print(table)
            self.output.print(f"to create: {', '.join(resources) or 'nothing; all resources exist'}")
        if self.plan:
            raise typer.Exit
        if not self.yes:
            typer.confirm(f"Continue, for {price.gross} {price.currency} per month?", abort=True)

    def _set_up(self, environment: Environment) -> None:
        environment.create_machines(listener=task_listener(self.output, "hetzner"))
        converge_environment(environment, self.output)
        environment.wait_for_balancer(listener=task_listener(self.output, "hetzner"))
        inventory = environment.description
        # Without a role, the application has no code until its first deploy.
        has_application = bool(inventory.application and inventory.application.role)
        addresses = list(inventory.public_addresses)
        if self.output.json:
            folder = str(inventory.inventory)
            self.output.event(
                "done", environment=environment.label, folder=folder, addresses=addresses, serves=has_application
            )
            return
        self.output.print(f"{'the shop' if has_application else 'the load balancer'} is at {', '.join(addresses)}")
        self.output.print(f"point {', '.join(inventory.domains)} there, and back up what {self.folder}/README.md lists")
        self.output.print(f"next: trivet {'status' if has_application else 'deploy'} {self.folder}")
