# SPDX-License-Identifier: GPL-3.0-or-later
"""Authentication, and the lifetime of credentials."""

from __future__ import annotations

import asyncio
import json
import re
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from tests.console.stage import PROJECTS, Stage
from trivet.console_backend import wire
from trivet.console_backend.credentials import LINK, Credential, hashed
from trivet.console_backend.handlers import MAX_CHANGES_PER_MINUTE
from trivet.model.roles import Administrator, encode_user

TOKEN = {"name": "nightly", "project": "shop", "role": "contributor", "days": "30"}


def test_link_works_once_and_is_not_a_session(stage: Stage) -> None:
    code = stage.door.link("ben").partition("=")[2]
    assert stage.request("GET", f"/sign-in?code={code}")[0] == 200
    assert stage.api(code, "token")[0] == 401

    def sent(code: str) -> int:
        return stage.request("POST", "/sign-in", {"code": code}, {"Origin": stage.address})[0]

    with ThreadPoolExecutor(6) as pool:
        assert sorted(pool.map(sent, [code] * 6)) == [303, *[401] * 5]
    assert sent(stage.door.credentials.issue(Credential(LINK, "ben"), -1)[0]) == sent(stage.token("ben")) == 401


def test_requires_authentication(stage: Stage) -> None:
    for path in ("/", "/environments", "/environments/main", "/activities", "/activities/x/log", "/people", "/audit"):
        assert stage.request("GET", path)[0] == 401
    for token in ("", "x", stage.token("ben", seconds=-1), stage.token("eve@example.com"), stage.token("dora")):
        assert stage.api(token, "environments")[0] == 401
    assert stage.request("POST", "/api/v1/environments/main/sleep", {}, stage.session("olga"))[0] == 401


def test_removing_a_key_or_role_takes_effect_immediately(stage: Stage) -> None:
    token, browser, keys = stage.token("ben"), stage.session("ben"), stage.site.keys
    keys.write_text(keys.read_text() + "restrict ssh-ed25519 SECOND ben\n")
    projects = {"shop": {**PROJECTS["shop"], "roles": {"ben": {"*": "viewer"}}}}
    stage.settle(projects=projects)
    assert stage.api(token, "token")[1]["roles"] == {"shop": {"*": "viewer"}}
    keys.write_text(keys.read_text().replace("KEYben", "ANOTHER"))
    assert stage.api(token, "token")[0] == stage.request("GET", "/", None, browser)[0] == 401


def test_a_token_is_shown_once_and_revoked_by_its_owner_or_an_admin(stage: Stage) -> None:
    ben = stage.session("ben")
    secret = re.search(r"trivet_[\w-]{43}", stage.request("POST", "/people", TOKEN, ben)[1])[0]
    assert secret not in stage.request("GET", "/people", None, ben)[1]
    as_cookie = {**ben, "Cookie": f"trivet-{stage.port}={secret}"}
    assert stage.request("POST", "/people", {**TOKEN, "name": "child"}, as_cookie)[0] == 403
    for person, status, after in (("carl", 404, 200), ("dora", 404, 200), ("anna", 303, 401)):
        assert stage.request("POST", "/people/revoke", {"id": hashed(secret)}, stage.session(person))[0] == status
        assert stage.api(secret, "token")[0] == after


@pytest.mark.parametrize(
    "wrong",
    [
        {"role": "admin"},
        {"project": "blog"},
        {"project": ""},
        {"days": "367"},
        {"days": "²"},
        {"name": "<b>"},
        {"caller": "olga"},
    ],
)
def test_rejects_an_invalid_token_request(stage: Stage, wrong: dict[str, str]) -> None:
    status, page = stage.request("POST", "/people", {**TOKEN, **wrong}, stage.session("ben"))
    assert status == (403 if "role" in wrong else 400) and 'id="secret"' not in page


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({"Origin": "null"}, 403),
        ({"Origin": ""}, 403),
        ({"Sec-Fetch-Site": "same-site"}, 403),
        ({"Host": "other.example"}, 421),
        ({}, 303),
    ],
)
def test_sign_out_requires_the_same_origin(stage: Stage, headers: dict[str, str], status: int) -> None:
    browser = stage.session("ben")
    assert stage.request("POST", "/sign-out", {}, {**browser, **headers})[0] == status
    assert stage.request("GET", "/audit", None, browser)[0] == (200 if headers else 401)


@pytest.mark.parametrize(
    ("question", "values"),
    [("link", {"person": "olga"}), ("who", {"caller": "olga"}), ("log", {"id": 1, "offset": "0"}), ("who", [])],
)
def test_backend_validates_requests_from_the_web_process(stage: Stage, question: str, values: Any) -> None:
    with pytest.raises(wire.Refused) as refused:
        asyncio.run(wire.call(stage.folder / "socket", question, stage.token("vera"), values))
    assert refused.value.status == 400


def test_changes_are_rate_limited(stage: Stage) -> None:
    token = stage.token(encode_user(Administrator("root@grid")))
    answers = [stage.api(token, "environments/main/nothing", {})[0] for _ in range(MAX_CHANGES_PER_MINUTE + 1)]
    assert answers == [404] * MAX_CHANGES_PER_MINUTE + [429]


def test_credential_in_a_newer_format_is_rejected_but_kept(stage: Stage) -> None:
    token = stage.token("ben")
    path = stage.site.folder / "credentials" / f"{hashed(token)}.json"
    for more, status in (({"colour": "red"}, 200), ({"format": 2}, 401)):
        path.write_text(json.dumps({**json.loads(path.read_text()), **more}))
        assert stage.api(token, "token")[0] == status and path.exists()
