# SPDX-License-Identifier: GPL-3.0-or-later
"""The action table matches the command line."""

from __future__ import annotations

import pytest
from typer.main import get_command

from trivet.cli.main import app
from trivet.console_backend.action import ActionRequest
from trivet.console_backend.environments import EnvironmentView
from trivet.console_backend.openid import scopes
from trivet.console_backend.plans import WHOLE_SITE_ACTIONS
from trivet.console_backend.runner import mask_addresses
from trivet.model.action import Trait
from trivet.model.action_table import ACTIONS, FORMS, MERGE, ROLLBACK
from trivet.operations.guard.inputs import LIMITS

COMMAND = get_command(app)


@pytest.mark.parametrize("name", ACTIONS)
def test_command_accepts_the_arguments_from_the_table(name: str) -> None:
    command = COMMAND
    for word in name.split():
        command = command.commands[word]
    assert set(ACTIONS[name].options) <= {option for item in command.params for option in item.opts}
    if form := FORMS.get(name):
        values = {
            item.name: "true" if item.flag else (*item.choices, "/a" if item.name == "url" else f"a-{item.name}")[0]
            for item in form.arguments
        }
        asked = (
            form.planned and name not in (MERGE, ROLLBACK, *WHOLE_SITE_ACTIONS) and form.takes is not Trait.UNFINISHED
        )
        words = ActionRequest(name, EnvironmentView("live", "shop", "main", "live"), form.checked(values)).argv(
            *(("--plan", "--json") if asked else ())
        )
        taken = command.make_context(name, words[len(name.split()) :]).params
        assert all(values[item.name] in str(taken) for item in form.arguments if not (item.flag or item.piped))
        assert taken.get("yes", True), "the command would prompt without a terminal"


def test_actions_with_the_same_slug_have_the_same_arguments() -> None:
    assert len({(form.slug, form.arguments, form.typed) for form in FORMS.values()}) == len(
        {form.slug for form in FORMS.values()}
    )


def test_operator_actions_have_a_plan_to_approve() -> None:
    assert all(FORMS[name].planned for name, verb in ACTIONS.items() if verb.role == "operator")


@pytest.mark.parametrize("address", ["198.51.100.7", "2001:DB8::7", "2001:db8:1:2:3:4:5:6", "::ffff:198.51.100.7"])
def test_masks_an_address_but_not_a_time(address: str) -> None:
    line = "block-4 (enforce, until 2027-01-02 14:03:20 UTC): block {0}/32, {0}"
    assert mask_addresses(line.format(address)) == line.format("[address]")


def test_form_offers_every_limit() -> None:
    assert FORMS["guard limit"].arguments[0].choices == tuple(LIMITS)


def test_requests_the_groups_scope_if_advertised() -> None:
    assert scopes("openid", {"scopes_supported": ["openid", "groups"]}) == "openid groups"
    assert scopes("groups openid", {"scopes_supported": ["groups"]}) == "groups openid"
    assert scopes("openid", {"scopes_supported": ["openid"]}) == scopes("openid", {}) == "openid"
