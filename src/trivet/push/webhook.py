# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes the word of GitHub or GitLab that a branch was pushed there, and has it here as by a push.

It runs as the account ``git``. Nothing of a request is believed but the name of the branch, and that only with the
project's secret: the branch is fetched as the other repository has it by then, and its push is decided by the hook as
every other. Standard library alone.
"""

from __future__ import annotations

import hashlib
import hmac
import json
import re
import sys
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import ClassVar

from trivet.errors import InputError, TrivetError
from trivet.model.roles import Administrator
from trivet.push.merge import Branches
from trivet.push.refs import BRANCH
from trivet.push.settings import Project, read_settings

FOLDER = Path("/etc/trivet/webhook")
"""Has the secret and the deploy key of each project that follows another repository."""
PATH = "/webhook/"
LARGEST_BYTES = 25 * 2**20
"""GitHub sends no more."""
_PERSON = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")


@dataclass(frozen=True, slots=True)
class PushEvent:
    """That a branch was pushed elsewhere.

    Attributes:
        by: who pushed, and where, as ``anna@github``. What they may do decides the other side.
    """

    branch: str
    by: Administrator


def is_signed(headers: Mapping[str, str], body: bytes, secret: str) -> bool:
    """Whether a request has the secret; it takes as long whatever is wrong.

    Args:
        headers: by their names in lower case.
        secret: of the project.
    """
    signed = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
    by_github = hmac.compare_digest(headers.get("x-hub-signature-256", "").encode(), f"sha256={signed}".encode())
    by_gitlab = hmac.compare_digest(headers.get("x-gitlab-token", "").encode(), secret.encode())
    return bool(secret) and (by_github or by_gitlab)


def word_of(headers: Mapping[str, str], body: bytes) -> PushEvent | None:
    """What a signed request says; None when no branch was pushed: a ping, a tag, or a branch that is gone.

    Raises:
        InputError: it cannot be read.
    """
    event = headers.get("x-github-event") or headers.get("x-gitlab-event") or ""
    if event not in ("push", "Push Hook"):
        return None
    try:
        said = json.loads(body)
        ref, after = str(said["ref"]), str(said["after"])
        person = said["pusher"]["name"] if event == "push" else said["user_username"]
    except (ValueError, KeyError, TypeError) as error:
        raise InputError(f"the request has no push: {error!r}") from error
    if not ref.startswith(BRANCH) or not after.strip("0"):
        return None
    known = str(person) if _PERSON.fullmatch(str(person)) else "somebody"
    return PushEvent(ref.removeprefix(BRANCH), Administrator(f"{known}@{'github' if event == 'push' else 'gitlab'}"))


class Follower:
    """Brings branches here, one after the other for each; what is told meanwhile of one that waits is in it already.

    Args:
        bring: has a branch of a project as the other repository has it.
    """

    def __init__(self, bring: Callable[[Project, PushEvent], None]) -> None:
        self._bring = bring
        self._lock = threading.Lock()
        self._waiting: dict[tuple[str, str], PushEvent] = {}
        self._busy: set[tuple[str, str]] = set()

    def take(self, project: Project, word: PushEvent) -> None:
        """Have a branch brought soon."""
        key = project.name, word.branch
        with self._lock:
            self._waiting[key] = word
            if key in self._busy:
                return
            self._busy.add(key)
        threading.Thread(target=self._run, args=(project, key), daemon=True).start()

    def _run(self, project: Project, key: tuple[str, str]) -> None:
        while True:
            with self._lock:
                word = self._waiting.pop(key, None)
                if word is None:
                    self._busy.discard(key)
                    return
            try:
                self._bring(project, word)
            except TrivetError as error:
                print(f"{project.name}: {word.branch}: {error.message}", flush=True)


def bring(project: Project, word: PushEvent, folder: Path = FOLDER) -> None:
    """Have a branch as the other repository has it, by the deploy key of the project.

    Raises:
        InputError: it cannot be fetched.
    """
    key, known = folder / f"{project.name}.key", project.repository / "origin-hosts"
    options = ["IdentitiesOnly=yes", "BatchMode=yes", "StrictHostKeyChecking=accept-new", f"UserKnownHostsFile={known}"]
    ssh = " ".join(["ssh", "-i", str(key), *(f"-o {option}" for option in options)])
    branches = Branches(project.repository, word.by, {"GIT_SSH_COMMAND": ssh, "GIT_TERMINAL_PROMPT": "0"})
    live = branches.follow(project.origin, word.branch, lambda line: None)
    print(f"{project.name}: {word.branch} of {word.by} {'is live' if live else 'was refused, or failed'}", flush=True)


class Receiver(ThreadingHTTPServer):
    """Takes requests for ``/webhook/PROJECT`` on this machine itself; the router leads there.

    Args:
        port: of this machine; 0 for any that is free.
        projects: that follow another repository, by name.
        folder: with their secrets.
    """

    daemon_threads = True

    def __init__(self, port: int, projects: Mapping[str, Project], folder: Path, follower: Follower) -> None:
        super().__init__(("127.0.0.1", port), _Request)
        self.projects, self.folder, self.follower = projects, folder, follower

    def taken(self, path: str, headers: Mapping[str, str], body: bytes) -> tuple[int, str]:
        """Status and text of the answer to a request. Whoever does not have the secret learns of no project."""
        project = self.projects.get(path.removeprefix(PATH))
        secret = (self.folder / project.name).read_text(encoding="ascii").strip() if project else ""
        if not is_signed(headers, body, secret) or project is None:
            return 403, "the signature is not that of this project"
        try:
            word = word_of(headers, body)
        except InputError as error:
            return 400, error.message
        if word is None:
            return 200, "nothing to deploy"
        self.follower.take(project, word)
        return 202, f"{word.branch} is fetched and deployed: trivet activity list"


class _Request(BaseHTTPRequestHandler):
    server: Receiver
    timeout: ClassVar[float] = 30.0

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not length.isdecimal() or int(length) > LARGEST_BYTES:
            self._answer(413, f"it takes a body of up to {LARGEST_BYTES} bytes")
            return
        headers = {name.lower(): value for name, value in self.headers.items()}
        self._answer(*self.server.taken(self.path, headers, self.rfile.read(int(length))))

    def _answer(self, status: int, text: str) -> None:
        body = f"{text}\n".encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        """The router has a log of requests."""


def main() -> None:
    """Serve for ever."""
    followed = {name: project for name, project in read_settings().projects.items() if project.origin}
    Receiver(int(sys.argv[1]), followed, FOLDER, Follower(bring)).serve_forever()


if __name__ == "__main__":
    main()
