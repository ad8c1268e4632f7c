# SPDX-License-Identifier: GPL-3.0-or-later
"""A fake of the pull request and commit status APIs of GitHub or GitLab, on 127.0.0.1."""

from __future__ import annotations

import hashlib
import hmac
import json
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl

TOKEN = "token-of-the-test"
Response = tuple[int, dict[str, str], Any]


class FakeService(ThreadingHTTPServer):
    """Serves the repository me/shop.

    Attributes:
        unlisted: Open requests that the list omits, as when its pages shift.
        failures: The next responses, each for the first request that starts with its text.
    """

    def __init__(self, service: str) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.service, self.github = service, service == "github"
        self.api = f"http://127.0.0.1:{self.server_address[1]}"
        self.repository = "/repos/me/shop" if self.github else "/projects/me%2Fshop"
        self.requests: dict[int, dict[str, Any]] = {}
        self.unlisted: set[int] = set()
        self.statuses: list[dict[str, str]] = []
        self.failures: list[tuple[str, Response]] = []
        self.calls: list[str] = []
        self.page_size = 100

    def head_ref(self, number: int) -> str:
        return f"refs/pull/{number}/head" if self.github else f"refs/merge-requests/{number}/head"

    def open(self, number: int, commit: str, target: str = "production", fork: bool = False) -> None:
        source = 2 if fork else 1
        if self.github:
            head, base = {"sha": commit, "repo": {"id": source}}, {"ref": target, "repo": {"id": 1}}
            self.requests[number] = {"id": 900, "number": number, "state": "open", "head": head, "base": base}
        else:
            projects = {"source_project_id": source, "target_project_id": 1, "target_branch": target}
            self.requests[number] = {"id": 900, "iid": number, "state": "opened", "sha": commit, **projects}

    def close(self, number: int) -> None:
        self.requests[number]["state"] = "closed" if self.github or number % 2 else "merged"

    def delivery(self, number: int, action: str, secret: str) -> tuple[bytes, dict[str, str]]:
        """Return the body and headers of a webhook about a request."""
        if not self.github:
            body = json.dumps({"object_attributes": {**self.requests[number], "action": action}}).encode()
            return body, {"X-Gitlab-Event": "Merge Request Hook", "X-Gitlab-Token": secret}
        body = json.dumps({"action": action, "pull_request": self.requests[number]}).encode()
        signature = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
        return body, {"X-GitHub-Event": "pull_request", "X-Hub-Signature-256": f"sha256={signature}"}

    def states(self, commit: str) -> list[str]:
        return [status["state"] for status in self.statuses if status["sha"] == commit]

    def respond(self, method: str, url: str, token: str, body: bytes) -> Response:
        self.calls.append(call := f"{method} {url}")
        if failure := next((item for item in self.failures if call.startswith(item[0])), None):
            self.failures.remove(failure)
            return failure[1]
        if token != f"Bearer {TOKEN}":
            return 401, {}, {"message": "Unauthorized"}
        path, _, query = url.partition("?")
        collection = f"{self.repository}/{'pulls' if self.github else 'merge_requests'}"
        if method == "POST" and (match := re.fullmatch(f"{self.repository}/statuses/([0-9a-f]{{40}})", path)):
            return self._set_status({"sha": match[1], **json.loads(body)})
        if path == collection:
            return self._list(dict(parse_qsl(query)))
        if (match := re.fullmatch(rf"{collection}/(\d+)", path)) and int(match[1]) in self.requests:
            return 200, {}, self.requests[int(match[1])]
        return 404, {}, {"message": "Not Found"}

    def _list(self, query: dict[str, str]) -> Response:
        numbers = sorted(self.requests.keys() - self.unlisted, reverse=True)
        items = [self.requests[number] for number in numbers if self.requests[number]["state"] == query["state"]]
        size, page = min(int(query["per_page"]), self.page_size), int(query["page"])
        link = {"Link": f'<{self.api}/?page={page + 1}>; rel="next"'} if len(items) > page * size else {}
        return 200, link, items[(page - 1) * size : page * size]

    def _set_status(self, status: dict[str, str]) -> Response:
        state = status["state"]
        if self.github:
            if state not in ("pending", "success", "failure", "error") or len(status["description"]) > 140:
                return 422, {}, {"message": "Validation Failed"}
        elif state not in ("pending", "running", "success", "failed", "canceled"):
            return 400, {}, {"error": "state does not have a valid value"}
        else:
            same = [item for item in self.statuses if all(item[key] == status[key] for key in ("sha", "context"))]
            last = same[-1]["state"] if same else ""
            if (last, state) in (("pending", "pending"), ("running", "pending"), ("running", "running")):
                return 400, {}, {"message": f"Cannot transition status via :enqueue from :{last}"}
        self.statuses.append(status)
        return 201, {}, status


class _Handler(BaseHTTPRequestHandler):
    server: FakeService

    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, headers, data = self.server.respond(self.command, self.path, self.headers["Authorization"], body)
        text = json.dumps(data).encode()
        self.send_response(status)
        for name, value in {**headers, "Content-Length": str(len(text))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text)

    def do_POST(self) -> None:
        self.do_GET()

    def log_message(self, format: str, *args: object) -> None:
        """Log nothing."""


@contextmanager
def serving(service: str) -> Iterator[FakeService]:
    with FakeService(service) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
