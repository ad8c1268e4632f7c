# SPDX-License-Identifier: GPL-3.0-or-later
"""Webhooks over real HTTP mirror a branch into a real repository, through its pre-receive hook."""

from __future__ import annotations

import hashlib
import hmac
import http.client
import json
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from trivet.push import webhook
from trivet.push.settings import Project
from trivet.push.webhook import MirrorQueue, PushEvent, WebhookServer, mirror_branch

SECRET = "a secret of the project"
ZEROS = "0" * 40


def git(directory: Path, *words: str) -> str:
    identity = ["-c", "user.name=t", "-c", "user.email=t@example.org"]
    done = subprocess.run(["git", *identity, *words], cwd=directory, capture_output=True, text=True, check=True)
    return done.stdout.strip()


@dataclass(frozen=True, slots=True)
class Followed(Project):
    """A project whose repository is in a temporary directory."""

    place: Path = field(default=Path())

    @property
    def repository(self) -> Path:
        return self.place


@dataclass
class Hook:
    """A webhook server, its repository, and the upstream work tree."""

    port: int
    work: Path
    here: Path

    def commit(self, text: str, branch: str = "feature/x") -> str:
        git(self.work, "checkout", "--quiet", "-B", branch)
        (self.work / "file").write_text(text)
        git(self.work, "add", "file")
        git(self.work, "commit", "--quiet", "-m", text)
        return git(self.work, "rev-parse", "HEAD")

    def there(self, branch: str = "feature/x") -> str:
        done = subprocess.run(["git", "rev-parse", branch], cwd=self.here, capture_output=True, text=True, check=False)
        return done.stdout.strip() if done.returncode == 0 else ""

    def post(self, body: bytes, headers: dict[str, str], path: str = "/webhook/shop") -> tuple[int, str]:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)
        connection.request("POST", path, body, headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def pushed(ref: str = "refs/heads/feature/x", after: str = "1" * 40) -> bytes:
    said: dict[str, Any] = {"ref": ref, "after": after, "pusher": {"name": "anna"}, "user_username": "anna"}
    return json.dumps(said).encode()


def github(body: bytes, secret: str = SECRET, event: str = "push") -> dict[str, str]:
    signed = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
    return {"X-GitHub-Event": event, "X-Hub-Signature-256": f"sha256={signed}"}


def gitlab(secret: str = SECRET) -> dict[str, str]:
    return {"x-gitlab-event": "Push Hook", "x-gitlab-token": secret}


def until(happened: Callable[[], bool]) -> None:
    end = time.monotonic() + 30
    while not happened():
        assert time.monotonic() < end, "it did not happen in time"
        time.sleep(0.05)


@pytest.fixture
def hook(tmp_path: Path) -> Iterator[Hook]:
    work, here, folder = tmp_path / "elsewhere", tmp_path / "shop.git", tmp_path / "secrets"
    for place in (work, folder):
        place.mkdir()
    git(work, "init", "--quiet", "-b", "main")
    git(tmp_path, "init", "--quiet", "--bare", str(here))
    decides = here / "hooks" / "pre-receive"
    decides.write_text('#!/bin/sh\necho "$TRIVET_PUSHER" >>by\ntest ! -e refuse\n')
    decides.chmod(0o755)
    (folder / "shop").write_text(SECRET + "\n")
    project = Followed("shop", {}, ("anna",), True, origin=str(work), place=here)
    receiver = WebhookServer(
        0, {"shop": project}, folder, MirrorQueue(lambda one, word: mirror_branch(one, word, folder))
    )
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    yield Hook(receiver.server_address[1], work, here)
    receiver.shutdown()
    receiver.server_close()


def test_mirrors_a_signed_github_or_gitlab_push(hook: Hook) -> None:
    body = pushed()
    for text, headers in (("one", github(body)), ("two", gitlab())):
        commit = hook.commit(text)
        status, told = hook.post(body, headers)
        assert status == 202 and "feature/x will be fetched" in told
        until(lambda commit=commit: hook.there() == commit)  # type: ignore[misc]
    assert (hook.here / "by").read_text().split() == ["administrator:anna@github", "administrator:anna@gitlab"]


def test_mirrors_a_force_pushed_branch(hook: Hook) -> None:
    hook.commit("one")
    hook.post(pushed(), gitlab())
    until(lambda: hook.there() != "")
    git(hook.work, "commit", "--quiet", "--amend", "-m", "other")
    commit = git(hook.work, "rev-parse", "HEAD")
    hook.post(pushed(), gitlab())
    until(lambda: hook.there() == commit)


@pytest.mark.parametrize(
    "headers",
    [
        {},
        github(pushed(), "another secret"),
        github(pushed("refs/heads/main")),
        github(pushed(), ""),
        gitlab("another secret"),
        gitlab(""),
        {"X-GitHub-Event": "push", "X-Hub-Signature-256": "sha256="},
        {"X-GitHub-Event": "push", "X-Hub-Signature": "sha1=" + "0" * 40},
    ],
)
def test_rejects_a_request_without_the_secret(hook: Hook, headers: dict[str, str]) -> None:
    hook.commit("one")
    assert hook.post(pushed(), headers)[0] == 403
    time.sleep(0.2)
    assert hook.there() == ""


def test_an_unknown_project_looks_like_a_wrong_secret(hook: Hook) -> None:
    wrong = hook.post(pushed(), gitlab("x"))
    for path in ("/webhook/blog", "/webhook/", "/webhook/../shop", "/", "/webhook/shop/x"):
        assert hook.post(pushed(), gitlab(), path) == wrong
    assert wrong[0] == 403


def test_accepts_and_ignores_other_events(hook: Hook) -> None:
    hook.commit("one")
    for body in (pushed("refs/tags/v1"), pushed(after=ZEROS)):
        assert hook.post(body, github(body)) == (200, "nothing to deploy\n")
    assert hook.post(b"{}", github(b"{}", event="ping"))[0] == 200
    assert hook.post(b"{", github(b"{"))[0] == 400
    assert hook.post(b"[]", github(b"[]"))[0] == 400
    assert hook.there() == ""


def test_a_push_rejected_by_the_hook_changes_nothing(hook: Hook) -> None:
    (hook.here / "refuse").touch()
    hook.commit("one")
    hook.post(pushed(), gitlab())
    until(lambda: (hook.here / "by").exists())
    time.sleep(0.3)
    assert hook.there() == ""


def test_rejects_an_oversized_body_without_reading_it(hook: Hook) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", hook.port, timeout=10)
    connection.putrequest("POST", "/webhook/shop")
    connection.putheader("Content-Length", str(webhook.MAX_BODY_BYTES + 1))
    connection.endheaders()
    assert connection.getresponse().status == 413


def test_mirrors_branches_in_parallel_and_each_in_order() -> None:
    project, done = Project("shop", {}, ()), list[str]()
    first, go = threading.Event(), threading.Event()

    def slow(_project: Project, word: PushEvent) -> None:
        if word.branch == "slow":
            first.set()
            assert go.wait(10)
        done.append(f"{word.branch} {word.by}")

    follower = MirrorQueue(slow)
    follower.submit(project, PushEvent("slow", "1"))
    assert first.wait(10)
    for number in ("2", "3", "4"):
        follower.submit(project, PushEvent("slow", number))
    follower.submit(project, PushEvent("other", "1"))
    until(lambda: done == ["other 1"])
    go.set()
    until(lambda: done == ["other 1", "slow 1", "slow 4"])


@pytest.mark.parametrize("error", [subprocess.TimeoutExpired("git", 120), OSError("disk full")])
def test_mirrors_a_branch_again_after_an_error(error: Exception) -> None:
    project, timed_out, mirrored = Project("shop", {}, ()), threading.Event(), threading.Event()

    def mirror(_project: Project, _event: PushEvent) -> None:
        if not timed_out.is_set():
            timed_out.set()
            raise error
        mirrored.set()

    follower = MirrorQueue(mirror)
    follower.submit(project, PushEvent("main", "1"))
    assert timed_out.wait(10)
    follower.submit(project, PushEvent("main", "2"))
    assert mirrored.wait(10)
