# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet init --provider``: says the price, rents the machines, and sets them up."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path

import typer
from rich.table import Table

from trivet.api import Environment, ProviderCatalog
from trivet.api._cli import begun, check_request, checked_token, has_token, is_taken, keep_access
from trivet.api.types import InventoryRequest, Price, ProvisionRequest
from trivet.cli.converge import converge_environment
from trivet.cli.output import Output
from trivet.cli.progress import task
from trivet.errors import InputError, TrivetError
from trivet.user_input import secret_line

TOKEN_VARIABLE = "HCLOUD_TOKEN"
INTERRUPTED = 130


@dataclass(frozen=True, slots=True)
class Order:
    """One run of the command.

    Attributes:
        asks: whether somebody can be asked.
        plan: only say the price.
        yes: do not ask whether to pay it.
    """

    folder: Path
    wish: ProvisionRequest
    output: Output
    asks: bool
    plan: bool
    yes: bool

    def carry_out(
        self,
        given: InventoryRequest,
        completed: Callable[[], InventoryRequest],
        password: Callable[[InventoryRequest], str],
    ) -> None:
        """From a token to nodes that are converged. With a folder that was begun, it goes on from there.

        Args:
            given: what the options say.
            completed: asks for the rest.
            password: asks for that of the mail relay, where there is one.
        """
        # No program that Trivet starts needs it, and Ansible's runner writes its environment down.
        token = os.environ.pop(TOKEN_VARIABLE, "")
        if not (self.asks or self.plan or self.yes):
            raise InputError("nobody can be asked here whether to rent machines: add --yes, or --plan for the price")
        check_request(given, self.wish)
        if is_taken(self.folder):
            environment = self._taken_up(given, token)
        else:
            environment = self._written(completed(), token, password)
        again = f"trivet init {self.folder} --provider hetzner goes on; trivet destroy {self.folder} ends the bill"
        try:
            self._set_up(environment)
        except KeyboardInterrupt:
            self.output.event("stopped", text=f"stopped; what is made is billed: {again}")
            raise typer.Exit(INTERRUPTED) from None
        except TrivetError as error:
            error.next_command = f"{error.next_command}. Then {again}" if error.next_command else again
            raise

    def _written(
        self, answers: InventoryRequest, token: str, password: Callable[[InventoryRequest], str]
    ) -> Environment:
        """A new inventory, once its price is accepted."""
        check_request(answers, self.wish)
        if not (self.asks or self.wish.location):
            raise InputError("--location is needed, since nobody can be asked here", "trivet init --help")
        token = self._token(token)
        market = ProviderCatalog(token, self._tell)
        location = self.wish.location
        if not location:
            places = ", ".join(f"{name} ({city})" for name, city in market.locations().items())
            location = typer.prompt(f"Location: {places}").strip()
        offer = market.offer(answers, replace(self.wish, location=location))
        self._agree(offer.price, offer.things)
        return Environment(offer.accept(self.folder, token, mail_password=password(answers)))

    def _taken_up(self, given: InventoryRequest, token: str) -> Environment:
        """The inventory of an earlier run, once the price is accepted again."""
        description = begun(self.folder, given, self.wish)
        if not self.plan:
            keep_access(description, "" if has_token(description) else self._token(token))
        environment = Environment(description)
        self._agree(*environment.provider_price(listener=task(self.output, "hetzner")))
        return environment

    def _token(self, given: str) -> str:
        if given:
            return checked_token(given, f"${TOKEN_VARIABLE}")
        if self.asks:
            return checked_token(typer.prompt("API token of your project at Hetzner", hide_input=True), "the answer")
        if sys.stdin.isatty():
            raise InputError(f"nobody can be asked for the token here: set ${TOKEN_VARIABLE}")
        return checked_token(secret_line(sys.stdin.buffer), f"${TOKEN_VARIABLE} is not set, and standard input")

    def _agree(self, price: Price, things: list[str]) -> None:
        """Say the price and what is to be made; go on only when that is wanted."""
        if self.output.json:
            items = [{"count": i.count, "what": i.what, "net": i.net, "gross": i.gross} for i in price.items]
            monthly = {"currency": price.currency, "net": price.net, "gross": price.gross, "items": items}
            self.output.event("plan", environment=self.folder.absolute().name, monthly=monthly, things=things)
        else:
            table = Table("", "what", "without VAT", "with VAT", title=f"{price.currency} a month, by Hetzner's list")
            for item in price.items:
                table.add_row(str(item.count), item.what, str(item.net), str(item.gross))
            table.add_row("", "in all, without extra traffic", str(price.net), str(price.gross), style="bold")
            self.output.print(table)
            self.output.print(f"to be made: {', '.join(things) or 'nothing; all is there'}")
        if self.plan:
            raise typer.Exit
        if not self.yes:
            typer.confirm(f"Go on, for {price.gross} {price.currency} a month?", abort=True)

    def _set_up(self, environment: Environment) -> None:
        environment.create_machines(listener=task(self.output, "hetzner"))
        converge_environment(environment, self.output)
        environment.wait_for_balancer(listener=task(self.output, "hetzner"))
        inventory = environment.description
        # Without a role it has no code until its first deploy.
        serves = bool(inventory.application and inventory.application.role)
        addresses = list(inventory.public_addresses)
        if self.output.json:
            folder = str(inventory.inventory)
            self.output.event("done", environment=environment.label, folder=folder, addresses=addresses, serves=serves)
            return
        self.output.print(f"{'the shop' if serves else 'the load balancer'} is at {', '.join(addresses)}")
        self.output.print(f"point {', '.join(inventory.domains)} there, and back up what {self.folder}/README.md names")
        self.output.print(f"next: trivet {'status' if serves else 'deploy'} {self.folder}")

    def _tell(self, words: str) -> None:
        self.output.event("progress", task="hetzner", text=f"hetzner: {words}")
