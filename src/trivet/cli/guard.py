# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet guard``: the commands that change the rules."""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path
from typing import Annotated

import typer

from trivet.api import Environment, Guard
from trivet.api._cli import networks_in_list
from trivet.api.types import GuardChange, GuardOptions, GuardPreview
from trivet.cli import guard_reports
from trivet.cli.arguments import DefaultEnv, Env, Json, Yes
from trivet.cli.output import Output
from trivet.errors import InputError
from trivet.user_input import MAX_INPUT_BYTES, NotUtf8Error, decode_value, parse_duration, read_secret_line

app = typer.Typer(no_args_is_help=True, help="Block, limit and inspect requests.")
app.command("list")(guard_reports.list_rules)
app.command("top")(guard_reports.top)
app.command("why")(guard_reports.why)

Networks = Annotated[list[str] | None, typer.Argument(metavar="[NETWORK]...", help="Addresses or networks.")]
ListFile = Annotated[
    Path | None, typer.Option("--file", metavar="FILE", help="One network per line, or a search engine's JSON list.")
]
Allow = Annotated[list[str] | None, typer.Option("--allow", metavar="NETWORK", help="Let it pass. Repeatable.")]
For = Annotated[str, typer.Option("--for", metavar="DURATION", help="Expire after a time such as 2h or 7d.")]
Reason = Annotated[str, typer.Option("--reason", metavar="TEXT", help="A note for the list of rules.")]
Watch = Annotated[bool, typer.Option("--watch", help="Only count the requests.")]
Enforce = Annotated[bool, typer.Option("--enforce/--watch", help="Refuse the requests, or only count them.")]
Force = Annotated[bool, typer.Option("--force", help="Accept a rule that would block ordinary customers.")]
Plan = Annotated[bool, typer.Option("--plan", help="Only show how many recent requests it would have refused.")]


class _Dialog:
    """Shows the effect of a rule, prompts, and prints the result."""

    def __init__(self, json: bool, yes: bool = True, plan: bool = False, *, enforces: bool = True) -> None:
        self._output, self._yes, self._plan = Output(json), yes, plan
        self._preview: GuardPreview | None = None
        if plan and not enforces:
            raise InputError("--plan shows what an enforced rule would refuse, but this one would only count")
        self._output.check_prompt(yes or plan or not enforces, "--plan")

    def options(self, duration: str = "", reason: str = "", force: bool = False) -> GuardOptions:
        return GuardOptions(parse_duration(duration) if duration else None, reason, force, self._confirm)

    def _confirm(self, preview: GuardPreview) -> None:
        self._preview = preview
        if self._plan or not self._output.json:
            self._output.data(preview.to_dict(), guard_reports.format_preview(preview))
        if self._plan:
            raise typer.Exit
        self._output.confirm("Enforce it?", self._yes)

    def run(self, env: str, edit: Callable[[Guard], GuardChange]) -> None:
        environment = Environment.load(env)
        change = edit(environment.guard)
        data = {**change.to_dict(), "preview": self._preview.to_dict() if self._preview else None}
        self._output.data(data, guard_reports.format_change(change, environment.label))


def _read_text(path: Path) -> str:
    try:
        with path.open("rb") as stream:
            content = stream.read(MAX_INPUT_BYTES + 1)
        if len(content) > MAX_INPUT_BYTES:
            raise InputError(f"{path} is larger than {MAX_INPUT_BYTES // 2**20} MiB")
        return decode_value(content)
    except OSError as error:
        raise InputError(f"cannot read {path}: {error.strerror}") from error
    except NotUtf8Error as error:
        raise InputError(f"{path}, {error}") from error


def _networks(given: list[str] | None, file: Path | None) -> list[str]:
    return [*(given or ()), *(networks_in_list(_read_text(file), str(file)) if file else ())]


@app.command("block")
def block(
    env: Env,
    networks: Networks = None,
    file: ListFile = None,
    agent: Annotated[
        list[str] | None, typer.Option(metavar="TEXT", help="Block user agents that contain it. Repeatable.")
    ] = None,
    duration: For = "",
    reason: Reason = "",
    watch: Watch = False,
    force: Force = False,
    plan: Plan = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Block addresses, networks or user agents.

    Example: trivet guard block production 198.51.100.0/24 --for 2h
    """
    dialog, listed = _Dialog(json, yes, plan, enforces=not watch), _networks(networks, file)
    options = dialog.options(duration, reason, force)
    dialog.run(env, lambda guard: guard.block(listed, agents=agent or (), watch=watch, options=options))


@app.command("trust")
def trust(
    env: Env,
    networks: Networks = None,
    file: ListFile = None,
    duration: For = "",
    reason: Reason = "",
    json: Json = False,
) -> None:
    """Exempt networks from blocks, limits and the password.

    Example: trivet guard trust production --file googlebot.json --reason Googlebot
    """
    dialog, listed = _Dialog(json), _networks(networks, file)
    options = dialog.options(duration, reason)
    dialog.run(env, lambda guard: guard.trust(listed, options=options))


@app.command("deny")
def deny(
    env: Env,
    path: Annotated[list[str], typer.Option(metavar="PATTERN", help="A path; * stands for any text. Repeatable.")],
    method: Annotated[list[str] | None, typer.Option("--method", metavar="METHOD", help="Default: all.")] = None,
    duration: For = "",
    reason: Reason = "",
    watch: Watch = False,
    force: Force = False,
    plan: Plan = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Close a path and all below it, in every spelling.

    Example: trivet guard deny production --method POST --path '/rest/V1/customers' --for 7d
    """
    dialog = _Dialog(json, yes, plan, enforces=not watch)
    options = dialog.options(duration, reason, force)
    dialog.run(env, lambda guard: guard.deny(path, methods=method or (), watch=watch, options=options))


@app.command("advisory")
def advisory(
    env: Env,
    name: Annotated[str, typer.Argument(metavar="[ID]", help="Without it, list the advisories.")] = "",
    duration: For = "",
    watch: Watch = False,
    force: Force = False,
    plan: Plan = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Close the paths of a security advisory until you have patched.

    Example: trivet guard advisory production CVE-2025-54236
    """
    if not name:
        known = Guard.advisories()
        Output(json).data([item.to_dict() for item in known], guard_reports.format_advisories(known))
        return
    dialog = _Dialog(json, yes, plan, enforces=not watch)
    options = dialog.options(duration, force=force)
    dialog.run(env, lambda guard: guard.advisory(name, watch=watch, options=options))


@app.command("limit")
def limit(
    env: Env,
    name: Annotated[str, typer.Argument(metavar="LIMIT", help="payment, login, filter, bots or anonymous.")],
    rate: Annotated[str, typer.Argument(metavar="[RATE]", help="Such as 10/10m. Default: the current one.")] = "",
    enforce: Enforce = False,
    duration: For = "",
    plan: Plan = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Set a limit. Without --enforce, it only counts.

    Example: trivet guard limit production payment 10/10m --enforce
    """
    dialog = _Dialog(json, yes, plan, enforces=enforce)
    options = dialog.options(duration)
    dialog.run(env, lambda guard: guard.limit(name, rate, enforce=enforce, options=options))


@app.command("bots")
def bots(
    env: DefaultEnv,
    enforce: Enforce = False,
    duration: For = "",
    plan: Plan = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Set the limits bots, filter and anonymous together.

    Example: trivet guard bots production --enforce
    """
    dialog = _Dialog(json, yes, plan, enforces=enforce)
    options = dialog.options(duration)
    dialog.run(env, lambda guard: guard.bots(enforce=enforce, options=options))


@app.command("admin")
def admin(
    env: DefaultEnv,
    allow: Allow = None,
    path: Annotated[
        list[str] | None, typer.Option(metavar="PATTERN", help="An admin path that env.php does not name.")
    ] = None,
    duration: For = "",
    watch: Watch = False,
    force: Force = False,
    plan: Plan = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Allow only some networks to the admin panel. This replaces the list.

    Example: trivet guard admin production --allow 198.51.100.7 --allow 203.0.113.0/24
    """
    dialog = _Dialog(json, yes, plan, enforces=not watch)
    options = dialog.options(duration, force=force)
    dialog.run(env, lambda guard: guard.admin(allow or (), paths=path or (), watch=watch, options=options))


@app.command("password")
def password(
    env: DefaultEnv,
    exempt: Annotated[
        list[str] | None, typer.Option("--except", metavar="PATTERN", help="A path without password. Repeatable.")
    ] = None,
    duration: For = "",
    watch: Watch = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Require a password for the whole site.

    It is prompted for, or read from standard input.

    Example: trivet guard password staging --except /stripe/webhooks
    """
    dialog = _Dialog(json, yes, enforces=not watch)
    options = dialog.options(duration)
    if sys.stdin.isatty():
        secret = typer.prompt("Password", hide_input=True, confirmation_prompt=True, err=True)
    else:
        secret = read_secret_line(sys.stdin.buffer)
    dialog.run(env, lambda guard: guard.password(secret, except_paths=exempt or (), watch=watch, options=options))


@app.command("maintenance")
def maintenance(
    env: DefaultEnv,
    allow: Allow = None,
    page: Annotated[Path | None, typer.Option(metavar="FILE", help="An HTML file of at most 24 KiB.")] = None,
    duration: For = "",
    watch: Watch = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Show a maintenance page.

    End it with `trivet guard remove ENV maintenance`.

    Example: trivet guard maintenance production --allow 198.51.100.7 --for 30m
    """
    dialog, html = _Dialog(json, yes, enforces=not watch), _read_text(page) if page else ""
    options = dialog.options(duration)
    dialog.run(env, lambda guard: guard.maintenance(allow or (), page=html, watch=watch, options=options))


@app.command("enforce")
def enforce_rule(
    env: Env,
    rule: Annotated[str, typer.Argument(metavar="RULE", help="Its ID in `trivet guard list`.")],
    duration: For = "",
    force: Force = False,
    plan: Plan = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Enforce a rule that only counts.

    Example: trivet guard enforce production deny-7
    """
    dialog = _Dialog(json, yes, plan)
    options = dialog.options(duration, force=force)
    dialog.run(env, lambda guard: guard.enforce(rule, options=options))


@app.command("remove")
def remove(
    env: Env,
    rules: Annotated[list[str], typer.Argument(metavar="RULE...", help="IDs in `trivet guard list`.")],
    json: Json = False,
) -> None:
    """Remove rules. A limit returns to its default, and only counts.

    Example: trivet guard remove production block-4
    """
    _Dialog(json).run(env, lambda guard: guard.remove(*rules))


@app.command("undo")
def undo(env: DefaultEnv, json: Json = False) -> None:
    """Return to the rules before the last change.

    Repeat it to go further back.

    Example: trivet guard undo production
    """
    _Dialog(json).run(env, lambda guard: guard.undo())
