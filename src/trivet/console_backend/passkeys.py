# SPDX-License-Identifier: GPL-3.0-or-later
"""WebAuthn sign-in. Passkeys are bound to the console's exact host, because sibling hosts run untrusted code."""

from __future__ import annotations

import json
import threading
import time
from dataclasses import replace
from http import HTTPStatus

import webauthn
from webauthn.helpers import base64url_to_bytes, bytes_to_base64url, structs
from webauthn.helpers.exceptions import WebAuthnException

from trivet.console_backend.auth import Authenticator
from trivet.console_backend.caller import Caller
from trivet.console_backend.credentials import DAY_SECONDS, LINK_SECONDS, PASSKEY, Credential
from trivet.console_backend.wire import Data, Refused
from trivet.errors import InputError

PASSKEY_SECONDS = 3660 * DAY_SECONDS
MAX_CHALLENGES = 10000
_VERIFICATION_ERRORS = (WebAuthnException, ValueError, KeyError, TypeError)
_VERIFIED = structs.UserVerificationRequirement.REQUIRED


class Passkeys:
    """Passkey registration and authentication. Challenges are single-use, and expire like sign-in links."""

    def __init__(self, authenticator: Authenticator) -> None:
        self._authenticator = authenticator
        self._site = authenticator.site
        self._lock = threading.Lock()
        self._challenges: dict[bytes, tuple[str, float]] = {}

    def registration_options(self, caller: Caller, name: str) -> Data:
        """Return the options that a browser needs to create a passkey."""
        self._authenticator.check_new(caller, PASSKEY, name)
        selection = structs.AuthenticatorSelectionCriteria(
            resident_key=structs.ResidentKeyRequirement.REQUIRED, user_verification=_VERIFIED
        )
        options = webauthn.generate_registration_options(
            rp_id=self._site.host, rp_name="Trivet", user_name=caller.person, authenticator_selection=selection
        )
        self._store_challenge(options.challenge, caller.credential.id)
        return dict(json.loads(webauthn.options_to_json(options)))

    def add(self, caller: Caller, name: str, challenge: str, answer: str) -> Data:
        self._authenticator.check_new(caller, PASSKEY, name)
        try:
            registration = webauthn.verify_registration_response(
                credential=answer,
                expected_challenge=self._consume_challenge(challenge, caller.credential.id),
                expected_rp_id=self._site.host,
                expected_origin=self._site.address,
                require_user_verification=True,
            )
        except _VERIFICATION_ERRORS as error:
            raise InputError(f"the passkey was rejected: {error}", "add it again") from error
        handle = f"{PASSKEY}:{bytes_to_base64url(registration.credential_id)}"
        if self._authenticator.credentials.find(handle):
            raise InputError("this passkey is already registered")
        session, key = caller.credential, bytes_to_base64url(registration.credential_public_key)
        draft = Credential(PASSKEY, session.person, session.keys, name, public_key=key, count=registration.sign_count)
        self._authenticator.credentials.issue(draft, PASSKEY_SECONDS, handle)
        self._authenticator.audit.record(caller, f"added the passkey {name}")
        return {}

    def challenge(self) -> Data:
        """Return the options that a browser needs to sign in."""
        options = webauthn.generate_authentication_options(rp_id=self._site.host, user_verification=_VERIFIED)
        self._store_challenge(options.challenge, "")
        return dict(json.loads(webauthn.options_to_json(options)))

    def sign_in(self, challenge: str, answer: str) -> Data:
        """Verify a signed challenge, and create a session."""
        try:
            caller = self._authenticator.caller(f"{PASSKEY}:{json.loads(answer)['id']}", (PASSKEY,))
            signed = webauthn.verify_authentication_response(
                credential=answer,
                expected_challenge=self._consume_challenge(challenge, ""),
                expected_rp_id=self._site.host,
                expected_origin=self._site.address,
                credential_public_key=base64url_to_bytes(caller.credential.public_key),
                credential_current_sign_count=caller.credential.count,
                require_user_verification=True,
            )
        except _VERIFICATION_ERRORS as error:
            raise Refused(HTTPStatus.UNAUTHORIZED, f"the passkey was rejected: {error}", self._site.sign_in) from error
        self._authenticator.credentials.save(replace(caller.credential, count=signed.new_sign_count))
        return self._authenticator.create_session(caller, f"the passkey {caller.credential.name}")

    def _store_challenge(self, challenge: bytes, session: str) -> None:
        with self._lock:
            self._challenges[challenge] = session, time.monotonic() + LINK_SECONDS
            if len(self._challenges) > MAX_CHALLENGES:
                del self._challenges[next(iter(self._challenges))]

    def _consume_challenge(self, text: str, session: str) -> bytes:
        challenge = base64url_to_bytes(text)
        with self._lock:
            owner, expires = self._challenges.pop(challenge, ("", 0.0))
        if owner != session or expires < time.monotonic():
            raise ValueError("its challenge was already used or has expired")
        return challenge
