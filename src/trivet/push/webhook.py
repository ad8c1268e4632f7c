# SPDX-License-Identifier: GPL-3.0-or-later
"""Receive push webhooks from GitHub or GitLab, and deploy the branch through a local push.

It runs as the ``git`` account and uses only the standard library. A request must carry the project's secret, and
even then no commit in it is trusted: the branch is fetched from upstream, and the hook checks it like any push.
With previews, a pull request or a deleted branch only starts an update, which reads the current state from the API.
"""

from __future__ import annotations

import hashlib
import hmac
import json
import re
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import ClassVar

from trivet.errors import InputError, TrivetError
from trivet.model.roles import Administrator
from trivet.push.command import SUDO
from trivet.push.merge import Branches
from trivet.push.preview_page import render_page
from trivet.push.preview_store import PreviewStore, read_preview_settings
from trivet.push.refs import BRANCH
from trivet.push.settings import Project, read_settings
from trivet.push.ssh_commands import TRIVET

SECRETS_DIRECTORY = Path("/etc/trivet/webhook")
"""Contains the webhook secret and the deploy key of each project that mirrors an upstream repository."""
PATH = "/webhook/"
MAX_BODY_BYTES = 25 * 2**20
"""GitHub's maximum payload size."""
UPDATE_INTERVAL_SECONDS = 300.0
"""Previews are also updated without a delivery, because GitHub does not repeat a failed one."""
_PUSH_EVENTS = ("push", "Push Hook")
_REQUEST_EVENTS = ("pull_request", "Merge Request Hook")
_USER_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")


@dataclass(frozen=True, slots=True)
class PushEvent:
    """A push to a branch of the upstream repository.

    Attributes:
        by: The user and the service, such as ``anna@github``. The upstream service has already authorized them.
    """

    branch: str
    by: Administrator


def webhook_address(domain: str, project: str) -> str:
    return f"https://{domain}{PATH}{project}"


def _event_name(headers: Mapping[str, str]) -> str:
    return headers.get("x-github-event") or headers.get("x-gitlab-event") or ""


def is_signed(headers: Mapping[str, str], body: bytes, secret: str) -> bool:
    """Check a request's signature or token in constant time. Header names must be in lower case."""
    digest = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
    by_github = hmac.compare_digest(headers.get("x-hub-signature-256", "").encode(), f"sha256={digest}".encode())
    by_gitlab = hmac.compare_digest(headers.get("x-gitlab-token", "").encode(), secret.encode())
    return bool(secret) and (by_github or by_gitlab)


def parse_event(headers: Mapping[str, str], body: bytes) -> PushEvent | None:
    """Parse a signed request. Return None for a ping, a tag or a deleted branch."""
    if (event := _event_name(headers)) not in _PUSH_EVENTS:
        return None
    try:
        payload = json.loads(body)
        ref, after = str(payload["ref"]), str(payload["after"])
        user = payload["pusher"]["name"] if event == "push" else payload["user_username"]
    except (ValueError, KeyError, TypeError) as error:
        raise InputError(f"the request is not a valid push event: {error!r}") from error
    if not ref.startswith(BRANCH) or not after.strip("0"):
        return None
    name = str(user) if _USER_NAME.fullmatch(str(user)) else "somebody"
    return PushEvent(ref.removeprefix(BRANCH), Administrator(f"{name}@{'github' if event == 'push' else 'gitlab'}"))


class MirrorQueue:
    """Run ``mirror`` in the background, one call at a time per branch. Events that arrive meanwhile are coalesced."""

    def __init__(self, mirror: Callable[[Project, PushEvent], None]) -> None:
        self._mirror = mirror
        self._lock = threading.Lock()
        self._waiting: dict[tuple[str, str], PushEvent] = {}
        self._busy: set[tuple[str, str]] = set()

    def submit(self, project: Project, event: PushEvent) -> None:
        key = project.name, event.branch
        with self._lock:
            self._waiting[key] = event
            if key in self._busy:
                return
            self._busy.add(key)
        threading.Thread(target=self._run, args=(project, key), daemon=True).start()

    def _run(self, project: Project, key: tuple[str, str]) -> None:
        while True:
            with self._lock:
                event = self._waiting.pop(key, None)
                if event is None:
                    self._busy.discard(key)
                    return
            try:
                self._mirror(project, event)
            except TrivetError as error:
                print(f"{project.name}: {event.branch}: {error.message}", flush=True)
            except subprocess.TimeoutExpired as error:
                print(f"{project.name}: {event.branch}: Git timed out after {error.timeout:.0f} s", flush=True)
            except Exception:  # The branch would stay busy, and its later events would be ignored.
                traceback.print_exc()


class PreviewWorker:
    """Run a project's ``update`` in the background: at the start, periodically, and once more after any requests."""

    def __init__(self, store: PreviewStore, update: Callable[[], object]) -> None:
        self.store, self._update = store, update
        self._requested = threading.Event()
        threading.Thread(target=self._run, daemon=True).start()

    def request_update(self) -> None:
        self._requested.set()

    def _run(self) -> None:
        while True:
            self._requested.clear()
            try:
                self._update()
            except Exception:  # Later requests would be ignored.
                traceback.print_exc()
            self._requested.wait(UPDATE_INTERVAL_SECONDS)


def update_previews(project: str) -> None:
    """Run the update as root. Its output goes to the journal."""
    command = [SUDO, "-n", TRIVET, "environment", "preview", "update", "--project", project]
    subprocess.run(command, stdin=subprocess.DEVNULL, check=False)


def branches_with_deploy_key(project: Project, user: str, directory: Path = SECRETS_DIRECTORY) -> Branches:
    key, known_hosts = directory / f"{project.name}.key", project.repository / "origin-hosts"
    options = [
        "IdentitiesOnly=yes",
        "BatchMode=yes",
        "StrictHostKeyChecking=accept-new",
        f"UserKnownHostsFile={known_hosts}",
    ]
    ssh = " ".join(["ssh", "-i", str(key), *(f"-o {option}" for option in options)])
    return Branches(project.repository, user, {"GIT_SSH_COMMAND": ssh, "GIT_TERMINAL_PROMPT": "0"})


def mirror_branch(project: Project, event: PushEvent, directory: Path = SECRETS_DIRECTORY) -> None:
    """Fetch a branch from upstream with the project's deploy key, and deploy it."""
    live = branches_with_deploy_key(project, event.by, directory).follow(
        project.origin, event.branch, lambda line: None
    )
    print(f"{project.name}: {event.branch} of {event.by} {'is live' if live else 'was refused or failed'}", flush=True)


class WebhookServer(ThreadingHTTPServer):
    """Serve ``/webhook/PROJECT`` on localhost, behind the router.

    Args:
        port: 0 selects a free port.
        projects: The mirrored projects by name.
        directory: Contains their secrets.
        previews: The workers of the projects that have previews, by name.
    """

    def __init__(
        self,
        port: int,
        projects: Mapping[str, Project],
        directory: Path,
        follower: MirrorQueue,
        previews: Mapping[str, PreviewWorker] | None = None,
    ) -> None:
        super().__init__(("127.0.0.1", port), _RequestHandler)
        self.projects, self.folder, self.follower = projects, directory, follower
        self.previews = previews or {}

    def handle_webhook(self, path: str, headers: Mapping[str, str], body: bytes) -> tuple[int, str]:
        """Return the HTTP status and text for a request. Without the secret, do not reveal whether a project exists."""
        project = self.projects.get(path.removeprefix(PATH))
        secret = (self.folder / project.name).read_text(encoding="ascii").strip() if project else ""
        if not is_signed(headers, body, secret) or project is None:
            return 403, "invalid signature for this project"
        try:
            event = parse_event(headers, body)
        except InputError as error:
            return 400, error.message
        if event is None and project.name in self.previews and _event_name(headers) in _PUSH_EVENTS + _REQUEST_EVENTS:
            self.previews[project.name].request_update()
            return 202, "the previews will be updated: trivet environment preview list"
        if event is None:
            return 200, "nothing to deploy"
        self.follower.submit(project, event)
        return 202, f"{event.branch} will be fetched and deployed: trivet activity list"


class _RequestHandler(BaseHTTPRequestHandler):
    server: WebhookServer
    timeout: ClassVar[float] = 30.0

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > MAX_BODY_BYTES:
            self._respond(413, f"the request needs a Content-Length of at most {MAX_BODY_BYTES} bytes")
            return
        headers = {name.lower(): value for name, value in self.headers.items()}
        self._respond(*self.server.handle_webhook(self.path, headers, self.rfile.read(int(length))))

    def do_GET(self) -> None:
        project, _, path = self.path.partition("?")[0].removeprefix(PATH).partition("/")
        worker = self.server.previews.get(project)
        if worker and (page := render_page(worker.store, path)):
            self._respond(200, page, "text/html")
        else:
            self._respond(404, "no such preview: it is removed when its pull request is closed")

    def _respond(self, status: int, text: str, media_type: str = "text/plain") -> None:
        body = f"{text}\n".encode()
        self.send_response(status)
        self.send_header("Content-Type", f"{media_type}; charset=utf-8")
        self.send_header("Content-Security-Policy", "default-src 'none'")
        self.send_header("Referrer-Policy", "no-referrer")
        self.send_header("Cache-Control", "no-store")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        """Log nothing: the router already logs requests."""


def main() -> None:
    mirrored = {name: project for name, project in read_settings().projects.items() if project.origin}
    previews = {
        name: PreviewWorker(PreviewStore(name), partial(update_previews, name)) for name in read_preview_settings()
    }
    WebhookServer(int(sys.argv[1]), mirrored, SECRETS_DIRECTORY, MirrorQueue(mirror_branch), previews).serve_forever()


if __name__ == "__main__":
    main()
