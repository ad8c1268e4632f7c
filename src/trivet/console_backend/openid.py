# SPDX-License-Identifier: GPL-3.0-or-later
"""OpenID Connect sign-in for users without an SSH key, using the authorization code flow with PKCE.

The browser stores the verifier in a cookie. State and nonce are hashes of it, so the backend stores nothing.
"""

from __future__ import annotations

import base64
import hashlib
import json
import secrets
from http import HTTPStatus
from urllib.parse import quote, urlencode
from urllib.request import Request, urlopen

import jwt

from trivet.console_backend.auth import Authenticator
from trivet.console_backend.caller import Caller
from trivet.console_backend.credentials import SECRET_BYTES, SESSION, Credential, hashed
from trivet.console_backend.wire import OPENID_PATH, Data, Refused
from trivet.push.settings import OpenId

TIMEOUT_SECONDS = 15
CLOCK_SKEW_SECONDS = 60
MAX_RESPONSE_BYTES = 2**20
ALGORITHMS = ("RS256", "PS256", "ES256", "EdDSA")
USER_PREFIX = "openid:"
"""Prefix of OpenID Connect user names, so that they cannot match an SSH key's name or an administrator."""


class RelyingParty:
    def __init__(self, authenticator: Authenticator) -> None:
        self._authenticator = authenticator
        self._site = authenticator.site
        self._redirect_uri = f"{authenticator.site.address}{OPENID_PATH}"
        self._discovered: dict[str, Data] = {}

    def offered(self) -> Data:
        return {"openid": self._site.settings().openid is not None}

    def begin(self) -> Data:
        """Return the authorization URL for the browser, and the verifier that it must store."""
        config, provider = self._provider()
        verifier = secrets.token_urlsafe(SECRET_BYTES)
        query = {
            "response_type": "code",
            "client_id": config.client,
            "redirect_uri": self._redirect_uri,
            "scope": scopes(config.scope, provider),
            "state": hashed(f"state {verifier}"),
            "nonce": hashed(f"nonce {verifier}"),
            "code_challenge": base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"="),
            "code_challenge_method": "S256",
        }
        address = provider["authorization_endpoint"]
        return {"address": f"{address}{'&' if '?' in address else '?'}{urlencode(query)}", "verifier": verifier}

    def sign_in(self, code: str, state: str, verifier: str) -> Data:
        """Validate the provider's response, and create a session with those of the user's groups that have a role."""
        config, provider = self._provider()
        if not (code and verifier) or state != hashed(f"state {verifier}"):
            raise _forbidden("the provider denied the sign-in, or it was not started in this browser")
        try:
            token = self._exchange_code(config, provider, code, verifier)
            keys = jwt.PyJWKSet.from_dict(_fetch_json(Request(provider["jwks_uri"])))
            key_id = jwt.get_unverified_header(token).get("kid")
            claims = jwt.decode(
                token,
                (keys[key_id] if key_id else keys.keys[0]).key,
                ALGORITHMS,
                {"require": ["exp", "iat", "sub", "nonce"]},
                audience=config.client,
                issuer=config.issuer,
                leeway=CLOCK_SKEW_SECONDS,
            )
        except (jwt.PyJWTError, KeyError, TypeError) as error:
            raise _forbidden(f"the provider's token is invalid: {error}") from error
        if claims["nonce"] != hashed(f"nonce {verifier}") or claims.get("azp", config.client) != config.client:
            raise _forbidden("the provider's token belongs to a different sign-in")
        name = str((claims.get("email_verified") is True and claims.get("email")) or claims["sub"])
        claimed_groups = claims.get("groups")
        groups = [group for group in config.groups if isinstance(claimed_groups, list) and group in claimed_groups]
        caller = Caller(
            Credential(SESSION, USER_PREFIX + quote(name, safe="@+|")[:255], groups=groups), self._site.settings()
        )
        if not caller.projects and not isinstance(claimed_groups, list):
            raise _forbidden(
                f"the provider's token for {caller.person} has no `groups` claim: configure the provider to send it"
            )
        if not caller.projects:
            raise _forbidden(f"no group of {caller.person} has a role")
        return self._authenticator.create_session(caller, "OpenID Connect")

    def _exchange_code(self, config: OpenId, provider: Data, code: str, verifier: str) -> str:
        form = {
            "grant_type": "authorization_code",
            "code": code,
            "redirect_uri": self._redirect_uri,
            "code_verifier": verifier,
        }
        secret = self._site.openid_secret.read_text(encoding="utf-8").strip()
        login = base64.b64encode(f"{quote(config.client, safe='')}:{quote(secret, safe='')}".encode()).decode()
        request = Request(provider["token_endpoint"], urlencode(form).encode())
        request.add_unredirected_header("Authorization", f"Basic {login}")
        return str(_fetch_json(request)["id_token"])

    def _provider(self) -> tuple[OpenId, Data]:
        if (config := self._site.settings().openid) is None:
            raise Refused(HTTPStatus.NOT_FOUND, "OpenID Connect is not configured for this console", self._site.sign_in)
        if config.issuer not in self._discovered:
            metadata = _fetch_json(Request(f"{config.issuer.rstrip('/')}/.well-known/openid-configuration"))
            addresses = (
                metadata.get(key) for key in ("issuer", "authorization_endpoint", "token_endpoint", "jwks_uri")
            )
            if (
                metadata.get("issuer") != config.issuer
                or len({str(address).partition(":")[0] for address in addresses}) != 1
            ):
                raise _forbidden("the provider's configuration has a different issuer, or an endpoint without TLS")
            self._discovered[config.issuer] = metadata
        return config, self._discovered[config.issuer]


def scopes(configured: str, provider: Data) -> str:
    """Return the scopes, adding ``groups`` if it is advertised. Dex needs it; others reject unknown scopes."""
    advertised = provider.get("scopes_supported")
    is_added = isinstance(advertised, list) and "groups" in advertised and "groups" not in configured.split()
    return f"{configured} groups" if is_added else configured


def _fetch_json(request: Request) -> Data:
    try:
        with urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            return dict(json.loads(response.read(MAX_RESPONSE_BYTES)))
    except (OSError, ValueError, TypeError) as error:
        raise _forbidden(f"{request.full_url} did not return a valid response: {error}") from error


def _forbidden(reason: str) -> Refused:
    return Refused(
        HTTPStatus.FORBIDDEN, reason, "sign in again, or ask an operator to check the grid_openid_… variables"
    )
