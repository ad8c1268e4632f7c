# SPDX-License-Identifier: GPL-3.0-or-later
"""Signing in by OpenID Connect, for people without an SSH key: the flow with a code and PKCE.

The browser keeps the verifier in a cookie; state and nonce are hashes of it, so the desk keeps nothing meanwhile.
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

ANSWER_SECONDS = 15
CLOCKS_SECONDS = 60
LARGEST_BYTES = 2**20
ALGORITHMS = ("RS256", "PS256", "ES256", "EdDSA")
MARK = "openid:"
"""Before the name of such a person. No key has such a name, and no administrator."""


class RelyingParty:
    """The console as a client of the provider that the settings name."""

    def __init__(self, door: Authenticator) -> None:
        self._door = door
        self._site = door.site
        self._back = f"{door.site.address}{OPENID_PATH}"
        self._discovered: dict[str, Data] = {}

    def offered(self) -> Data:
        """Whether there is a provider."""
        return {"openid": self._site.settings().openid is not None}

    def begin(self) -> Data:
        """The address that a browser goes to, and the verifier that it keeps."""
        wanted, provider = self._provider()
        verifier = secrets.token_urlsafe(SECRET_BYTES)
        query = {
            "response_type": "code",
            "client_id": wanted.client,
            "redirect_uri": self._back,
            "scope": scopes(wanted.scope, provider),
            "state": hashed(f"state {verifier}"),
            "nonce": hashed(f"nonce {verifier}"),
            "code_challenge": base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"="),
            "code_challenge_method": "S256",
        }
        address = provider["authorization_endpoint"]
        return {"address": f"{address}{'&' if '?' in address else '?'}{urlencode(query)}", "verifier": verifier}

    def sign_in(self, code: str, state: str, verifier: str) -> Data:
        """A session for whom the provider vouches, with those of their groups that have a role."""
        wanted, provider = self._provider()
        if not (code and verifier) or state != hashed(f"state {verifier}"):
            raise _refused("the provider refused, or this browser did not begin the sign-in")
        try:
            token = self._exchanged(wanted, provider, code, verifier)
            keys = jwt.PyJWKSet.from_dict(_fetched(Request(provider["jwks_uri"])))
            named = jwt.get_unverified_header(token).get("kid")
            claims = jwt.decode(
                token,
                (keys[named] if named else keys.keys[0]).key,
                ALGORITHMS,
                {"require": ["exp", "iat", "sub", "nonce"]},
                audience=wanted.client,
                issuer=wanted.issuer,
                leeway=CLOCKS_SECONDS,
            )
        except (jwt.PyJWTError, KeyError, TypeError) as error:
            raise _refused(f"the provider's token is not taken: {error}") from error
        if claims["nonce"] != hashed(f"nonce {verifier}") or claims.get("azp", wanted.client) != wanted.client:
            raise _refused("the provider's token is for another sign-in")
        name = str((claims.get("email_verified") is True and claims.get("email")) or claims["sub"])
        told = claims.get("groups")
        groups = [group for group in wanted.groups if isinstance(told, list) and group in told]
        caller = Caller(Credential(SESSION, MARK + quote(name, safe="@+|")[:255], groups=groups), self._site.settings())
        if not caller.projects and not isinstance(told, list):
            raise _refused(f"the provider's token for {caller.person} has no claim `groups`: have it send that list")
        if not caller.projects:
            raise _refused(f"no group of {caller.person} has a role")
        return self._door.admit(caller, "OpenID Connect")

    def _exchanged(self, wanted: OpenId, provider: Data, code: str, verifier: str) -> str:
        form = {"grant_type": "authorization_code", "code": code, "redirect_uri": self._back, "code_verifier": verifier}
        secret = self._site.openid_secret.read_text(encoding="utf-8").strip()
        login = base64.b64encode(f"{quote(wanted.client, safe='')}:{quote(secret, safe='')}".encode()).decode()
        request = Request(provider["token_endpoint"], urlencode(form).encode())
        request.add_unredirected_header("Authorization", f"Basic {login}")
        return str(_fetched(request)["id_token"])

    def _provider(self) -> tuple[OpenId, Data]:
        if (wanted := self._site.settings().openid) is None:
            raise Refused(HTTPStatus.NOT_FOUND, "this console has no OpenID Connect", self._site.sign_in)
        if wanted.issuer not in self._discovered:
            found = _fetched(Request(f"{wanted.issuer.rstrip('/')}/.well-known/openid-configuration"))
            addresses = (found.get(key) for key in ("issuer", "authorization_endpoint", "token_endpoint", "jwks_uri"))
            if found.get("issuer") != wanted.issuer or len({str(one).partition(":")[0] for one in addresses}) != 1:
                raise _refused("the provider names another issuer, or an address without TLS")
            self._discovered[wanted.issuer] = found
        return wanted, self._discovered[wanted.issuer]


def scopes(configured: str, provider: Data) -> str:
    """With ``groups`` if the provider advertises it. Dex needs it, and others refuse a scope that they do not know."""
    advertised = provider.get("scopes_supported")
    is_added = isinstance(advertised, list) and "groups" in advertised and "groups" not in configured.split()
    return f"{configured} groups" if is_added else configured


def _fetched(request: Request) -> Data:
    try:
        with urlopen(request, timeout=ANSWER_SECONDS) as answer:
            return dict(json.loads(answer.read(LARGEST_BYTES)))
    except (OSError, ValueError, TypeError) as error:
        raise _refused(f"{request.full_url} gave no usable answer: {error}") from error


def _refused(why: str) -> Refused:
    return Refused(HTTPStatus.FORBIDDEN, why, "sign in again, or have the variables grid_openid_… checked")
