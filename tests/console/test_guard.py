# SPDX-License-Identifier: GPL-3.0-or-later
"""The guard's page, REST routes and actions."""

from __future__ import annotations

import json
from typing import Any

import pytest

from tests.console.browsing import chromium, visiting
from tests.console.stage import BLOCK, CLIENT, HOSTILE, Stage
from trivet.operations.guard.reports import GuardPreview


def preview(stage: Stage, refused: int) -> None:
    (stage.script / "plan").write_text(json.dumps(GuardPreview((BLOCK,), 3600, 5000, refused, ()).to_dict()))


def change(stage: Stage, verb: str, body: dict[str, Any]) -> dict[str, Any]:
    """Confirm an action's plan, if it has one, and return the finished activity."""
    token, path = stage.token("anna"), f"environments/production/guard-{verb}?wait=60"
    status, response = stage.api(token, path, body)
    return stage.api(token, path, {**body, "digest": response["plan"]["digest"]})[1] if status == 428 else response


def test_contributor_reads_and_viewer_sees_no_address(stage: Stage) -> None:
    ben, vera = stage.token("ben"), stage.token("vera")
    assert stage.api(ben, "guard/production")[1]["rules"][-1]["networks"] == [CLIENT]
    top = stage.api(ben, "guard/production/top?since=15m")[1]
    assert (top["seconds"], top["clients"][0]["name"], top["agents"][0]["name"]) == (900, CLIENT, HOSTILE)
    assert stage.api(ben, "guard/production/top?since=always")[0] == 400
    assert stage.api(ben, "guard/blog")[0] == stage.api(ben, "guard/main")[0] == 404
    assert stage.api(ben, "environments/production/guard-undo", {})[0] == 403
    assert stage.api(vera, "guard/production")[0] == stage.api(vera, "guard/production/top")[0] == 403
    status, page = stage.request("GET", "/guard", None, stage.session("vera"))
    assert status == 403 and CLIENT not in page
    assert "guard-" not in stage.request("GET", "/guard", None, stage.session("ben"))[1]


def test_plan_shows_the_effect_and_stays_valid_while_requests_arrive(stage: Stage) -> None:
    token, path, body = stage.token("anna"), "environments/production/guard-block?wait=60", {"agent": "--force"}
    preview(stage, 1200)
    plan = stage.api(token, path, body)[1]["plan"]
    assert "refused 1,200 of 5,000 requests" in plan["warnings"][0] and not stage.calls()
    preview(stage, 1300)
    assert stage.api(token, path, {**body, "digest": plan["digest"]})[1]["state"] == "done"
    assert stage.calls()[0]["words"] == ["guard", "block", "--yes", "--agent=--force", "--", "production"]


@pytest.mark.parametrize(("verb", "body"), [("deny", {"path": "/a", "watch": True}), ("bots", {}), ("maintenance", {})])
def test_runs_no_preview_that_the_command_would_reject(stage: Stage, verb: str, body: dict[str, Any]) -> None:
    (stage.script / "plan").unlink()
    assert change(stage, verb, body)["state"] == "done"


def test_only_the_audit_log_keeps_addresses_and_nothing_keeps_the_password(stage: Stage) -> None:
    (stage.script / "first").write_text(f"trust-5 (enforce): trust {CLIENT}/32\n")
    assert change(stage, "trust", {"networks": CLIENT})["what"] == "guard trust [address]"
    change(stage, "password", {"password": "hush-hush"})
    assert stage.calls()[1]["input"] == "hush-hush" and "hush" not in str(stage.calls()[1]["words"])
    kept = "".join(path.read_text() for path in stage.site.activities.iterdir())
    assert "trust [address]/32" in kept and CLIENT not in kept and "hush" not in kept
    audit = str(stage.api(stage.token("anna"), "audit"))
    assert CLIENT in audit and "hush" not in audit


def test_change_does_not_wait_for_a_deploy(stage: Stage) -> None:
    token, path, hold = stage.token("anna"), "environments/production/redeploy", stage.script / "hold-first"
    hold.touch()
    deploy = stage.api(token, path, {"digest": stage.api(token, path, {})[1]["plan"]["digest"]})[1]
    assert change(stage, "undo", {})["state"] == "done"
    assert stage.api(token, f"activities/{deploy['id']}")[1]["state"] == "running"
    hold.unlink()
    assert stage.api(token, f"activities/{deploy['id']}?wait=60")[1]["state"] == "done"


def test_page_shows_hostile_text_as_text_and_blocks_a_client(stage: Stage) -> None:
    preview(stage, 7)
    with chromium() as browser, visiting(browser, stage.door.link("anna")) as anna:
        anna.press("Guard")
        assert anna.page.inner_text("main").count(HOSTILE) == 3
        anna.inspect("guard")
        anna.press(f"Block for a day: {CLIENT}", "button")
        assert "refused 7 of 5,000" in anna.page.inner_text("main") and not stage.calls()
        anna.press("Block as planned", "button")
        anna.sees_done()
    assert stage.calls()[0]["words"] == ["guard", "block", "--yes", "--for=1d", "--", "production", CLIENT]
