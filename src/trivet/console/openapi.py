# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the OpenAPI description of the REST API from the action table."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass

from trivet.console.request import API
from trivet.console_backend.wire import PERIODS, Data
from trivet.model.action import Argument
from trivet.model.action_table import ACTIONS, FORMS
from trivet.model.deprecated_commands import current_spelling
from trivet.version import trivet_version

MAX_WAIT_SECONDS = 500
"""The maximum of the ``wait`` query parameter. It must be below the timeout of the grid machine's router."""
JSON = "application/json"
_TEXT: Data = {"type": "string"}
_PARAMETERS: dict[str, Data] = {
    "environment": {"description": "The environment's ID, its branch, or PROJECT:BRANCH.", "schema": _TEXT},
    "id": {"description": "The activity's ID.", "schema": _TEXT},
    "wait": {
        "description": "Seconds to wait for the activity to finish. Check its state in the response.",
        "schema": {"type": "integer", "minimum": 0, "maximum": MAX_WAIT_SECONDS},
    },
    "since": {"description": "The period to cover. Defaults to 1h.", "schema": {**_TEXT, "enum": list(PERIODS)}},
    "route": {"description": "Only this route, with its profile and its slow requests.", "schema": _TEXT},
    "offset": {"description": "The ID of the last event received.", "schema": {"type": "integer", "minimum": 0}},
    "Idempotency-Key": {"description": "Repeating a key within a day returns the same activity.", "schema": _TEXT},
}
_SCHEMAS = {
    "Object": {"type": "object"},
    "Activity": {
        "type": "object",
        "properties": {
            **dict.fromkeys(
                ("id", "kind", "what", "project", "branch", "environment", "by", "token", "verdict"), _TEXT
            ),
            "state": {**_TEXT, "description": "running or done. Any other value means that it did not succeed."},
            "began": {"type": "number", "description": "Epoch seconds."},
            "ended": {"type": ["number", "null"]},
        },
    },
    "Error": {
        "type": "object",
        "required": ["message", "next_command"],
        "properties": {
            "message": _TEXT,
            "next_command": {"type": ["string", "null"]},
            "plan": {"type": "object", "properties": {"summary": _TEXT, "digest": _TEXT}},
        },
    },
}


@dataclass(frozen=True, slots=True)
class GetEndpoint:
    path: str
    summary: str
    query: tuple[str, ...] = ()
    media: str = JSON
    schema: str = "Object"


def document(endpoints: Iterable[GetEndpoint]) -> Data:
    paths = {item.path.replace(":path", ""): {"get": _get_operation(item)} for item in endpoints}
    for form in FORMS.values():
        paths[f"/environments/{{environment}}/{form.slug}"] = {"post": _action_operation(form.slug)}
    return {
        "openapi": "3.1.0",
        "info": {"title": "Trivet", "version": trivet_version()},
        "servers": [{"url": API}],
        "security": [{"token": []}],
        "paths": paths,
        "components": {"schemas": _SCHEMAS, "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}}},
    }


def _parameters(location: str, *names: str) -> list[Data]:
    return [{"name": name, "in": location, "required": location == "path", **_PARAMETERS[name]} for name in names]


def _response(description: str, schema: str = "Error", media: str = JSON) -> Data:
    shape = {"$ref": f"#/components/schemas/{schema}"} if media == JSON else _TEXT
    return {"description": description, "content": {media: {"schema": shape}}}


def _get_operation(item: GetEndpoint) -> Data:
    return {
        "summary": item.summary,
        "parameters": [*_parameters("path", *re.findall(r"\{(\w+)", item.path)), *_parameters("query", *item.query)],
        "responses": {
            "200": _response(item.summary, item.schema, item.media),
            "default": _response("The request was rejected"),
        },
    }


def _action_operation(slug: str) -> Data:
    """Describe the POST endpoint for a slug, which a branch command and a cluster command may share."""
    forms = {name: form for name, form in FORMS.items() if form.slug == slug}
    first = next(iter(forms.values()))
    properties = {item.name: _property(item) for item in first.arguments}
    required = [item.name for item in first.arguments if item.required]
    responses = {
        "202": _response("The activity has started", "Activity"),
        "default": _response("The request was rejected; nothing was changed"),
    }
    if any(form.planned for form in forms.values()):
        properties["digest"] = {**_TEXT, "description": "The plan's digest. Required to change a cluster."}
        responses |= {
            "428": _response("Review the plan, and repeat the request with its digest"),
            "412": _response("The plan has changed"),
        }
    if first.typed:
        properties["confirm"] = {**_TEXT, "description": "The environment's branch name, as confirmation."}
        required.append("confirm")
    body = {"schema": {"type": "object", "properties": properties, "required": required, "additionalProperties": False}}
    return {
        "operationId": slug,
        "summary": first.title,
        "description": "\n\n".join(
            f"{form.summary} Runs `trivet {current_spelling(name)}`. "
            f"Requires the {ACTIONS[name].role} role, and {form.takes}."
            for name, form in forms.items()
        ),
        "parameters": [
            *_parameters("path", "environment"),
            *_parameters("query", "wait"),
            *_parameters("header", "Idempotency-Key"),
        ],
        "requestBody": {"content": {JSON: body, "application/x-www-form-urlencoded": body}},
        "responses": responses,
    }


def _property(item: Argument) -> Data:
    among = f" One of the environment's choices.{item.among}." if item.among else ""
    schema = {"title": item.label, "description": f"{item.help}{among}".strip()}
    if item.flag:
        return {**schema, "type": "boolean"}
    return {**schema, **_TEXT, **({"enum": list(item.choices)} if item.choices else {"maxLength": item.longest})}
