# SPDX-License-Identifier: GPL-3.0-or-later
"""Accept headers and response checks shared by the workloads."""

from __future__ import annotations

import json
from typing import Any, TypeVar

from trivet.probe.failures import FailureKind, RequestFailed, bad_body
from trivet.probe.http import Response

Value = TypeVar("Value", dict[str, Any], list[Any], str, int)

HTML = {"Accept": "text/html"}
JSON_ONLY = {"Accept": "application/json"}
_KINDS = {3: FailureKind.STATUS_3XX, 4: FailureKind.STATUS_4XX}


def check_ok(response: Response) -> Response:
    """Return the response. Raise RequestFailed unless its status is 2xx."""
    if 200 <= response.status < 300:
        return response
    kind = _KINDS.get(response.status // 100, FailureKind.STATUS_5XX)
    raise RequestFailed(kind, f"status {response.status}: {excerpt(response)}")


def read_json(response: Response, expected: type[Value]) -> Value:
    """Parse a JSON response. Raise RequestFailed unless it is a 2xx with a value of the expected type."""
    check_ok(response)
    try:
        value = json.loads(response.body)
    except ValueError:
        value = None
    if not isinstance(value, expected) or isinstance(value, bool):
        raise bad_body(f"response is not the expected JSON: {excerpt(response)}")
    return value


def read_text(response: Response) -> str:
    """Decode a response body. Raise RequestFailed unless its status is 2xx."""
    return check_ok(response).body.decode("utf-8", "replace")


def excerpt(response: Response) -> str:
    """Return the start of the body, for error messages."""
    return repr(response.body[:120].decode("utf-8", "replace"))
