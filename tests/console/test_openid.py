# SPDX-License-Identifier: GPL-3.0-or-later
"""OpenID Connect sign-in, against a fake provider."""

from __future__ import annotations

import base64
import hashlib
import http.client
import json
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import jwt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from tests.console.stage import Stage

KEY, OTHER_KEY = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
GROUPS = {"staff": {"shop": "viewer"}, "developers": {"shop": "contributor"}}


class Answers(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        addresses = dict.fromkeys(
            ("issuer", "authorization_endpoint", "token_endpoint", "jwks_uri"), self.server.issuer
        )
        self.say({**addresses, "keys": [{**jwt.algorithms.ECAlgorithm.to_jwk(KEY.public_key(), True), "kid": "1"}]})

    def do_POST(self) -> None:
        verifier = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"]))))[b"code_verifier"]
        assert base64.urlsafe_b64decode(self.server.challenge + "=") == hashlib.sha256(verifier).digest()
        assert base64.b64decode(self.headers["Authorization"].split()[1]) == b"trivet:hush"
        self.say({"id_token": self.server.token})

    def say(self, data: Any) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(data).encode())


class Provider(HTTPServer):
    def __init__(self, stage: Stage) -> None:
        super().__init__(("127.0.0.1", 0), Answers)
        self.stage, self.issuer = stage, f"http://127.0.0.1:{self.server_port}"
        stage.site.openid_secret.write_text("hush\n")
        stage.settle(openid={"issuer": self.issuer, "client": "trivet", "scope": "openid", "groups": GROUPS})

    def visit(self, path: str, cookie: str = "") -> tuple[int, str, str]:
        connection = http.client.HTTPConnection("127.0.0.1", self.stage.port, timeout=60)
        connection.request("GET", path, headers={"Host": urlsplit(self.stage.address).netloc, "Cookie": cookie})
        answer = connection.getresponse()
        return answer.status, answer.getheader("Location", ""), answer.getheader("Set-Cookie", "").partition(";")[0]

    def sign_in(self, key: Any = KEY, browser: str | None = None, **claims: Any) -> tuple[int, str]:
        _, address, cookie = self.visit("/sign-in/provider")
        query = dict(parse_qsl(urlsplit(address).query))
        defaults = {"iss": self.issuer, "aud": "trivet", "sub": "7", "iat": time.time(), "exp": time.time() + 600}
        payload = {**defaults, "nonce": query["nonce"], "groups": ["staff"], **claims}
        self.challenge, self.token = (
            query["code_challenge"],
            jwt.encode(payload, key, "ES256" if key else "none", {"kid": "1"}),
        )
        back = f"{urlsplit(query['redirect_uri']).path}?code=1&state={query['state']}"
        return self.visit(back, cookie if browser is None else browser)[::2]


@pytest.fixture
def provider(stage: Stage) -> Iterator[Provider]:
    with Provider(stage) as made:
        threading.Thread(target=made.serve_forever, args=(0.01,), daemon=True).start()
        yield made
        made.shutdown()


@pytest.mark.parametrize("name", ["olga", "administrator:root", "root@grid"])
def test_role_comes_from_groups_and_not_from_the_name(stage: Stage, provider: Provider, name: str) -> None:
    secret = provider.sign_in(email=name, email_verified=True)[1].partition("=")[2]
    assert stage.api(secret, "token")[1]["roles"] == {"shop": {"*": "viewer"}}
    stage.settle()
    assert stage.api(secret, "token")[0] == 401


def test_sso_user_can_run_actions_but_not_create_tokens(stage: Stage, provider: Provider) -> None:
    assert "/sign-in/provider" in stage.request("GET", "/")[1]
    cookie = provider.sign_in(groups=[*GROUPS, "other"], email="not-verified@example.org")[1]
    done = stage.api(cookie.partition("=")[2], "environments/main/redeploy?wait=60", {})[1]
    assert (done["state"], done["by"]) == ("done", "openid:7")
    token = {"name": "x", "project": "shop", "role": "viewer", "days": "1"}
    assert stage.request("POST", "/people", token, {"Cookie": cookie, "Origin": stage.address})[0] == 403


@pytest.mark.parametrize(
    "wrong",
    [
        {"key": OTHER_KEY},
        {"key": None},
        {"browser": ""},
        {"iss": "other"},
        {"aud": "other"},
        {"azp": "other"},
        {"exp": 1},
        {"nonce": "other"},
        {"groups": ["other"]},
        {"groups": "no-staff"},
    ],
)
def test_rejects_an_invalid_sign_in(provider: Provider, wrong: dict[str, Any]) -> None:
    assert provider.sign_in(**wrong) == (403, "")
