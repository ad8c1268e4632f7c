# SPDX-License-Identifier: GPL-3.0-or-later
"""Call Hetzner's API, with retries for transient errors, timeouts, and readable error messages."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import TypeVar

from hcloud import APIException, Client
from hcloud.actions import BoundAction

from trivet.errors import InputError, TrivetError
from trivet.machines.providers.hetzner.settings import PREFIX
from trivet.machines.providers.progress import ProgressCallback, ignore_progress

REQUEST_TIMEOUT_SECONDS = 30
RETRY_SECONDS = 180
"""How long to retry a call. A project that has hit its rate limit regains one request per second."""
ACTION_SECONDS = 600
MAX_RETRY_DELAY_SECONDS = 10
"""Limits polling to a tenth of a project's 3600 requests per hour."""

TRANSIENT_ERRORS = frozenset(
    {
        *("rate_limit_exceeded", "conflict", "locked", "resource_in_use", "maintenance"),
        *("server_error", "service_error", "unknown_error", "bad_gateway", "timeout", "unavailable"),
        # For responses that do not come from the API itself, the code is the HTTP status.
        *(429, 500, 502, 503, 504),
    }
)
ALREADY_APPLIED_ERRORS = frozenset(
    {
        *("uniqueness_error", "not_found", "primary_ip_assigned", "server_already_attached", "target_already_defined"),
        *("volume_already_attached", "load_balancer_already_attached", "source_port_already_used"),
    }
)
"""Errors that occur when ``hcloud`` retries a call whose response was lost. One more attempt rechecks the state."""
TOKEN_ERRORS = ("unauthorized", "token_readonly", "forbidden")
ADVICE = {
    "resource_limit_exceeded": "ask Hetzner to raise the limits of your account; then repeat the command",
    "resource_unavailable": f"repeat the command later, or set another type in {PREFIX}server_types",
    "placement_error": f"repeat the command later, or set another type in {PREFIX}server_types",
    "rate_limit_exceeded": "stop other API clients in this project; then repeat the command",
    "protected": "disable its protection in Hetzner's console, if this is intended",
    "uniqueness_error": "rename the conflicting resource in Hetzner's console, or use a separate project",
}
DEFAULT_ADVICE = "check Hetzner's console and status.hetzner.com; the command can be repeated or resumed"

Result = TypeVar("Result")


class Cloud:
    """An API client for one Hetzner project.

    Args:
        token_advice: What the operator should do if the token is rejected.
    """

    def __init__(self, endpoint: str, token: str, token_advice: str, tell: ProgressCallback = ignore_progress) -> None:
        self.client = Client(token, endpoint, application_name="trivet", timeout=REQUEST_TIMEOUT_SECONDS)
        self.report_progress = tell
        self._token_advice = token_advice

    def call_with_retries(self, description: str, call: Callable[[], Result]) -> Result:
        """Make an API call, retrying transient errors. A failed call may have taken effect, so it must be idempotent.

        Args:
            description: For messages, such as "creating the server shop-1".

        Raises:
            TrivetError: The error is permanent, or the retries timed out.
        """
        message, code, rechecked = "", "", False
        for _ in _attempts(RETRY_SECONDS):
            previous_message = message
            try:
                return call()
            except APIException as error:
                message, code = f"{error.message} ({error.code})", str(error.code)
                if code in TOKEN_ERRORS:
                    raise InputError(
                        f"{description}: Hetzner rejected the token: {message}", self._token_advice
                    ) from error
                if code in ALREADY_APPLIED_ERRORS and not rechecked:
                    rechecked = True
                elif error.code not in TRANSIENT_ERRORS:
                    raise TrivetError(
                        f"{description} failed at Hetzner: {error}", ADVICE.get(code, DEFAULT_ADVICE)
                    ) from error
            except OSError as error:
                message, code = f"no response ({type(error).__name__})", ""
            if message != previous_message:
                self.report_progress(f"{description}: {message}; retrying")
        raise TrivetError(
            f"{description} still fails at Hetzner after {RETRY_SECONDS} s: {message}", ADVICE.get(code, DEFAULT_ADVICE)
        )

    def wait_until(self, description: str, condition: Callable[[], bool], seconds: float = ACTION_SECONDS) -> None:
        """Poll until ``condition`` is true. Raise a TrivetError on timeout."""
        if not any(self.call_with_retries(description, condition) for _ in _attempts(seconds)):
            raise TrivetError(f"{description} timed out at Hetzner after {seconds:.0f} s", DEFAULT_ADVICE)

    def wait_for_actions(self, description: str, *actions: BoundAction | None, seconds: float = ACTION_SECONDS) -> None:
        """Wait for actions to finish. Raise a TrivetError if one fails or times out."""
        for action in filter(None, actions):
            self.wait_until(description, partial(_has_ended, action), seconds)
            if action.status != "success":
                error: Mapping[str, object] = action.error or {}
                raise TrivetError(
                    f"{description} failed at Hetzner: {error.get('message')} ({error.get('code')}, "
                    f"action {action.id})",
                    ADVICE.get(str(error.get("code")), DEFAULT_ADVICE),
                )


def _has_ended(action: BoundAction) -> bool:
    if action.status == "running":
        action.reload()
    return bool(action.status != "running")


def _attempts(seconds: float) -> Iterator[None]:
    """Yield immediately, then with increasing delays until ``seconds`` have passed."""
    deadline, pause = time.monotonic() + seconds, 1.0
    yield
    while time.monotonic() < deadline:
        time.sleep(pause)
        pause = min(pause * 1.5, MAX_RETRY_DELAY_SECONDS)
        yield
