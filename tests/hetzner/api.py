# SPDX-License-Identifier: GPL-3.0-or-later
"""Serve the fake project over local HTTP, with token checks, a rate limit, pagination and injected faults."""

from __future__ import annotations

import json
import re
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

from tests.hetzner import offer
from tests.hetzner.ground import Ground
from tests.hetzner.offer import Data
from tests.hetzner.project import KINDS, Project, Refused

TOKEN, READING_TOKEN = "T0ken" * 12 + "rw00", "T0ken" * 12 + "ro00"
CALLS_AN_HOUR = 3600
CUT = "cut"
"""A fault that closes the connection without a response."""


@dataclass(frozen=True)
class Call:
    """A recorded request. ``line`` is the method and path, such as ``POST /servers``."""

    line: str
    body: Data
    status: int
    answer: Any


@dataclass
class Fault:
    """An error to return for the next requests whose line matches ``pattern``.

    Attributes:
        done: The request takes effect despite the error.
        every: Only every nth matching request fails.
    """

    pattern: str
    code: str
    times: int = 1
    done: bool = False
    every: int = 1
    seen: int = 0

    def hits(self, line: str) -> bool:
        if self.times < 1 or not re.fullmatch(self.pattern, line):
            return False
        self.seen += 1
        self.times -= (hit := self.seen % self.every == 0)
        return hit


class Api:
    """The fake API. It handles one request at a time.

    Attributes:
        calls_left: Remaining requests of the rate limit; one is added each second.
        after_call: Called after each request.
    """

    def __init__(self, ground: Ground, now: Callable[[], float] = time.time) -> None:
        self.project = Project(ground, now)
        self.calls: list[Call] = []
        self.faults: list[Fault] = []
        self.calls_left = float(CALLS_AN_HOUR)
        self.after_call: Callable[[Call], None] = lambda call: None
        self.endpoint = ""
        self._now = now
        self._counted = now()

    def changes(self) -> list[str]:
        """Return the lines of all requests other than GET."""
        return [call.line for call in self.calls if not call.line.startswith("GET")]

    def answer(self, method: str, target: str, token: str, body: Data) -> tuple[int, str, Data]:
        """Return the status, body and headers. Status 0 means no response."""
        url = urlsplit(target)
        line = f"{method} {url.path.removeprefix('/v1')}"
        self.project.tick()
        fault = None
        try:
            self._admit(method, token)
            fault = next((fault for fault in self.faults if fault.hits(line)), None)
            if fault is None or fault.done:
                status, answer = self._route(method, line.split("/")[1:], parse_qs(url.query), body)
            if fault is not None:
                raise Refused(fault.code)
        except Refused as refused:
            status, answer = refused.status, refused.body
        text = "" if answer is None else json.dumps(answer)
        self.calls.append(Call(line, body, 0 if fault and fault.code == CUT else status, json.loads(text or "null")))
        self.after_call(self.calls[-1])
        limits = {"Limit": CALLS_AN_HOUR, "Remaining": max(0, int(self.calls_left))}
        limits["Reset"] = int(self._now() + CALLS_AN_HOUR - self.calls_left)
        return self.calls[-1].status, text, {f"RateLimit-{name}": value for name, value in limits.items()}

    def _admit(self, method: str, token: str) -> None:
        self.calls_left = min(CALLS_AN_HOUR, self.calls_left + self._now() - self._counted)
        self._counted = self._now()
        if self.calls_left < 1:
            raise Refused("rate_limit_exceeded", f"limit of {CALLS_AN_HOUR} requests per hour reached")
        self.calls_left -= 1
        if token not in (TOKEN, READING_TOKEN):
            raise Refused("unauthorized", "unable to authenticate")
        if token == READING_TOKEN and method != "GET":
            raise Refused("token_readonly", "the token is only allowed to perform GET requests")

    def _route(self, method: str, path: list[str], query: dict[str, list[str]], body: Data) -> tuple[int, Any]:
        project = self.project
        match method, path:
            case (_, ["datacenters", *_]) | ("GET", ["actions"]):
                raise Refused("deprecated_api_endpoint")
            case "GET", ["pricing"]:
                return 200, {"pricing": offer.pricing()}
            case "GET", [kind] if kind in (*KINDS, *project.sold):
                if kind == "load_balancers":
                    project.look_at_targets()
                return 200, _page(kind, {**project.things, **project.sold}[kind], query)
            case "GET", [kind, key] if kind in (*project.things, *project.sold):
                return 200, {kind.removesuffix("s"): project.get(kind, key)}
            case "GET", [kind, key, "actions"] if kind in KINDS:
                return 200, _page("actions", project.actions_of(project.get(kind, key)), query)
            case "POST", [kind] if kind in KINDS:
                return 201, getattr(project, f"post_{kind}")(body)
            case "POST", [kind, key, "actions", verb] if hasattr(project, f"{kind}_{verb}"):
                project.refuse_busy(thing := project.get(kind, key))
                return 201, getattr(project, f"{kind}_{verb}")(thing, body)
            case "DELETE", [kind, key] if kind in KINDS:
                project.refuse_busy(thing := project.get(kind, key))
                if thing.get("protection", {}).get("delete"):
                    raise Refused("protected")
                answer = getattr(project, f"delete_{kind}")(thing)
                project.things[kind].remove(thing)
                return 200 if answer else 204, answer
        raise Refused("not_found")


def _page(kind: str, things: list[Data], query: dict[str, list[str]]) -> Data:
    page, size = int(query.pop("page", ["1"])[0]), min(50, int(query.pop("per_page", ["25"])[0]))
    for term in query.pop("label_selector", []):
        key, _, value = term.partition("=")
        things = [thing for thing in things if thing["labels"].get(key) == value]
    for key, values in query.items():
        things = [thing for thing in things if thing[key] in values]
    last = max(1, -(-len(things) // size))
    pages = {"page": page, "per_page": size, "last_page": last, "total_entries": len(things)}
    near = {"previous_page": page - 1 or None, "next_page": page + 1 if page < last else None}
    return {kind: things[(page - 1) * size : page * size], "meta": {"pagination": pages | near}}


@contextmanager
def served(api: Api, port: int = 0) -> Iterator[Api]:
    """Serve the API at its ``endpoint`` for the duration of the context."""

    class Handler(BaseHTTPRequestHandler):
        def handle_call(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
            token = self.headers.get("Authorization", "").removeprefix("Bearer ")
            status, text, headers = api.answer(self.command, self.path, token, body)
            if status:
                self.send_response(status)
                for name, value in {**headers, "Content-Type": "application/json", "Content-Length": len(text)}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(text.encode())

        do_GET = do_POST = do_DELETE = handle_call

        def log_message(self, *_words: Any) -> None:
            """Log nothing: the API records its requests itself."""

    with HTTPServer(("127.0.0.1", port), Handler) as server:
        api.endpoint = f"http://127.0.0.1:{server.server_port}/v1"
        thread = threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True)
        thread.start()
        try:
            yield api
        finally:
            server.shutdown()
