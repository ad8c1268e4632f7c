# SPDX-License-Identifier: GPL-3.0-or-later
"""Actions through the REST API: roles, invalid input, plans and repeated requests."""

from __future__ import annotations

import json
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from tests.console.stage import HOSTILE, PLAN, RUN, Stage
from trivet.console_backend.dispatcher import MAX_RUNNING
from trivet.model.action_table import FORMS
from trivet.push.activity import activity_ids, find

SLUGS = sorted({form.slug for form in FORMS.values()})


def test_branch_action_records_the_user_and_the_token(stage: Stage) -> None:
    token = stage.token("ben")
    status, activity = stage.api(token, "environments/feature/x/branch?wait=60", {"name": "$(id);ü"})
    assert (status, activity["state"], activity["by"], activity["token"]) == (202, "done", "ben", "ci")
    assert stage.calls() == [{"words": ["branch", "--", "shop:$(id);ü", "feature/x"], "input": "", "by": "ben"}]
    line = stage.api(stage.token("anna"), "audit")[1]["audit"][0]
    assert (line["by"], line["token"], line["activity"]) == ("ben", "ci", activity["id"])
    assert activity["id"] not in str(stage.api(stage.token("vera"), "audit"))
    schema = stage.api("", "openapi.json")[1]["components"]["schemas"]["Activity"]["properties"]
    assert set(activity) == set(schema) == set(stage.api(token, f"activities/production~{RUN['id']}")[1])


def test_viewer_cannot_run_any_action(stage: Stage) -> None:
    # Two viewers, because one would exceed the rate limit.
    before, browser = activity_ids(stage.site.activities), stage.session("carl")
    paths = [path for path, methods in stage.api("", "openapi.json")[1]["paths"].items() if "post" in methods]
    assert sorted(path.rpartition("/")[2] for path in paths) == SLUGS
    token = stage.token("vera")
    for path in (path.format(environment=name) for path in paths for name in ("main", "production")):
        assert stage.api(token, path[1:], {})[0] == 403, path
        assert stage.request("GET", path, None, browser)[0] == stage.request("POST", path, {}, browser)[0] == 403, path
    seen = stage.api(token, "environments/main")[1]
    assert (seen["verbs"], seen["variables"]) == ({}, None)
    assert activity_ids(stage.site.activities) == before


@pytest.mark.parametrize(
    ("person", "role", "path", "body"),
    [
        ("olga", "viewer", "main/redeploy", {}),
        ("olga", "contributor", "main/delete", {"confirm": "main"}),
        ("anna", "operator", "production/upscale", {"size": "12"}),
        ("anna", "operator", "production/restore", {"everything": True}),
        ("carl", "operator", "main/branch", {"name": "mine"}),
        ("carl", "operator", "feature/x/merge", {"target": "production"}),
        ("carl", "operator", "feature/x/sync", {"what": "data", "confirm": "feature/x"}),
    ],
)
def test_lower_of_user_and_token_role_applies_on_every_branch(
    stage: Stage, person: str, role: str, path: str, body: Any
) -> None:
    token = stage.token(person, role)
    assert stage.api(token, f"environments/{path}", body)[0] == 403
    assert stage.api(token, "audit")[1]["audit"][0]["what"].startswith(f"was refused {path.rpartition('/')[2]}")


def test_other_projects_are_hidden(stage: Stage) -> None:
    theirs = stage.api(stage.token("dora", project="blog"), "environments/drafts/sleep?wait=60", {})[1]["id"]
    token, drafts = stage.token("olga"), stage.id("drafts", "blog")
    for name in ("blog", "blog:drafts", drafts, f"shop:{drafts}"):
        assert (
            stage.api(token, f"environments/{name}")[0] == stage.api(token, f"environments/{name}/sleep", {})[0] == 404
        )
    for name in (theirs, f"{theirs}/log", f"{theirs}/events", f"blog~{RUN['id']}", "..%2Fprojects", "%00"):
        assert stage.api(token, f"activities/{name}")[0] == 404
    assert "blog" not in str([stage.api(token, path) for path in ("activities", "environments", "audit")])
    assert stage.api(token, "environments/main/branch", {"name": drafts})[0] == 409


@pytest.mark.parametrize(
    ("path", "body", "status"),
    [
        *(
            ("main/branch", {"name": name}, 400)
            for name in ("", "--help", "a b", "a\n", "a:b", "../x", "\ud800", "x" * 201, 7.5, True)
        ),
        *(("main/branch", body, 400) for body in ("[]", "{", '{"name": ["x"]}', b"\xff")),
        pytest.param("main/branch", "[" * 100_000, 400, id="deep"),
        ("main/branch", {"name": "x" * 140_000}, 413),
        ("main/branch", {"name": "production"}, 409),
        ("main/branch", {"name": "feature/x"}, 409),
        ("main/branch", {"name": "x", "project": "blog"}, 400),
        ("main/branch?wait=-1", {"name": "x"}, 400),
        ("main/delete", {}, 400),
        ("main/delete", {"confirm": "Main"}, 400),
        ("main/merge", {"target": "--yes"}, 400),
        ("main/ssh", {}, 404),
        ("main/upscale", {"size": "12"}, 409),
        ("production/delete", {"confirm": "production"}, 409),
        ("production/set-variable", {"name": "A"}, 409),
        ("production/upscale", {"size": "13"}, 400),
        ("production/restore", {"files": "a/../../etc"}, 400),
        ("production/restore", {"everything": "no"}, 400),
    ],
)
def test_invalid_input_starts_no_activity(stage: Stage, path: str, body: Any, status: int) -> None:
    before = activity_ids(stage.site.activities)
    got, response = stage.api(stage.token("olga"), f"environments/{path}", body)
    assert (got, set(response)) == (status, {"message", "next_command"})
    assert activity_ids(stage.site.activities) == before


def test_cluster_change_requires_the_current_plan_digest(stage: Stage) -> None:
    token, path = stage.token("olga"), "environments/production/upscale?wait=60"
    status, response = stage.api(token, path, {"size": "12"})
    agreed = {"size": "12", "digest": response["plan"]["digest"]}
    assert status == 428
    assert stage.api(token, path, {**agreed, "size": "96"})[0] == 412
    for changed, wanted in (
        ({"nodes": PLAN["nodes"][::-1]}, 412),
        ({"refusals": [{"reason": "ill", "next": None}]}, 409),
        ({"expected_seconds": 7}, 202),
    ):
        assert not stage.calls()
        (stage.script / "plan").write_text(json.dumps({**PLAN, **changed}))
        assert stage.api(token, path, agreed)[0] == wanted
    assert stage.calls()[0]["words"] == ["upscale", "--yes", "--size=12", "--", "production"]


def test_new_commit_invalidates_a_merge_plan(stage: Stage) -> None:
    token, path = stage.token("ben"), "environments/main/merge"
    plan = stage.api(token, path, {"target": "production"})[1]["plan"]
    assert [item["what"] for item in plan["subjects"]] == [HOSTILE]
    stage.commit("main", "One more", "-p", "main")
    assert stage.api(token, path, {"target": "production", "digest": plan["digest"]})[0] == 412


def test_repeated_request_starts_one_activity(stage: Stage) -> None:
    token, path = stage.token("ben"), "environments/main/snapshot?wait=60"
    with ThreadPoolExecutor(8) as pool:
        ids = set(pool.map(lambda _: stage.api(token, path, {"name": "a"}, "build-7")[1]["id"], range(8)))
    assert len(ids) == len(stage.calls()) == 1
    assert stage.api(token, path, {"name": "b"}, "build-7")[0] == 409


def test_secrets_are_neither_stored_nor_returned(stage: Stage) -> None:
    token = stage.token("anna")
    stage.api(token, "environments/main/set-variable?wait=60", {"name": "env:A", "value": "hush\nü", "sensitive": True})
    (call,) = stage.calls()
    assert call["input"] == "hush\nü" and "hush" not in str(call["words"])
    files = [*stage.site.folder.glob("*/*"), *stage.site.activities.iterdir()]
    kept = "".join(path.name + path.read_text() for path in files)
    assert "env:A" in kept and "hush" not in kept and token not in kept
    details = str(stage.api(token, "environments/main"))
    assert "env:KEY" in details and "s3cret" not in details
    assert not any(secret in details for secret in stage.registry.get("shop", "main").secrets.values())


def test_failure_reports_the_error_of_the_command(stage: Stage) -> None:
    (stage.script / "fail").touch()
    ended = stage.api(stage.token("ben"), "environments/main/redeploy?wait=60", {})[1]
    assert (ended["state"], ended["verdict"]) == ("failed", "the disk is full")


def test_limits_running_activities_and_marks_a_killed_one_failed(stage: Stage) -> None:
    token, hold = stage.token("carl"), Path(stage.script / "hold-first")
    hold.touch()
    killed, *others = (stage.api(token, "environments/feature/x/redeploy", {})[1]["id"] for _ in range(MAX_RUNNING))
    assert stage.api(token, "environments/feature/x/redeploy", {})[0] == 429
    process = find(stage.site.activities, killed).process
    assert process
    os.killpg(os.getpgid(process), signal.SIGKILL)
    hold.unlink()
    states = [stage.api(token, f"activities/{name}?wait=60")[1]["state"] for name in (killed, *others)]
    assert states == ["failed", *["done"] * len(others)]


def test_viewer_sees_metrics_but_no_paths_statements_or_errors(stage: Stage) -> None:
    vera, ben = stage.token("vera"), stage.token("ben")
    for path in ("metrics/staging", "metrics/staging?route=kept&since=7d"):
        (_, viewed), (_, whole) = stage.api(vera, path), stage.api(ben, path)
        assert viewed.get("routes") and whole["statements"] and whole["errors"], viewed
        assert viewed["statements"] == viewed["errors"] == viewed["requests"] == []
    request = f"/performance/request?environment=staging&id={'a' * 32}"
    assert stage.request("GET", request, None, stage.session("vera"))[0] == 403
    assert stage.api(ben, "metrics/staging?since=always")[0] == 400
    assert stage.api(ben, "metrics/blog")[0] == stage.api(ben, "metrics/main")[0] == 404
