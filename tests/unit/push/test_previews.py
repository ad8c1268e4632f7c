# SPDX-License-Identifier: GPL-3.0-or-later
"""Previews follow fakes of both APIs, with real Git repositories. Only the containers are replaced."""

from __future__ import annotations

import http.client
import json
import queue
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from tests.push.fake_service import TOKEN, FakeService, serving
from trivet.errors import BuildError, GridError, InputError
from trivet.model.previews import PreviewSettings
from trivet.push import settings
from trivet.push.merge import Branches
from trivet.push.preview_store import Preview, PreviewStore, check_not_reserved
from trivet.push.previews import PreviewUpdater
from trivet.push.pruning import prune_branches
from trivet.push.pull_requests import ApiError, PullRequests, RateLimited
from trivet.push.webhook import MirrorQueue, PreviewWorker, WebhookServer

SECRET = "secret-of-the-webhook"
ADDRESS = "https://grid.example/webhook/shop"
github_only = pytest.mark.parametrize("fake", ["github"], indirect=True)
gitlab_only = pytest.mark.parametrize("fake", ["gitlab"], indirect=True)


def git(directory: Path, *words: str) -> str:
    command = ["git", "-c", "user.name=t", "-c", "user.email=t@example.org", *words]
    return subprocess.run(command, cwd=directory, input="", capture_output=True, text=True, check=True).stdout.strip()


@dataclass
class Environments:
    """Each environment is the subject of its commit, which is read from the grid machine's repository."""

    repository: Path
    running: dict[str, str] = field(default_factory=dict)
    built: list[str] = field(default_factory=list)
    busy: set[str] = field(default_factory=set)
    deactivated: set[str] = field(default_factory=set)
    before_change: Callable[[], None] = lambda: None

    def exists(self, branch: str) -> bool:
        return branch in self.running

    def is_deactivated(self, branch: str) -> bool:
        return branch in self.deactivated

    def is_busy(self, branch: str) -> bool:
        return branch in self.busy

    def has_room_for(self, branch: str) -> bool:
        return branch in self.running or len(self.running) < 8

    def deploy(self, preview: Preview, log: Callable[[str], None]) -> str:
        self.before_change()
        self.built.append(subject := git(self.repository, "log", "-1", "--format=%s", preview.commit))
        log(f"Building {subject}")
        if subject == "broken":
            raise BuildError("the hook failed")
        self.running[preview.name] = subject
        return f"https://{preview.name}.grid.example/"

    def delete(self, branch: str, log: Callable[[str], None]) -> None:
        self.before_change()
        self.running.pop(branch, None)


class Shop:
    """An upstream repository with its API, and the grid machine's side."""

    def __init__(self, directory: Path, fake: FakeService) -> None:
        self.fake, self.upstream = fake, directory / "upstream.git"
        self.project = settings.Project("shop", {"production": "shop"}, (), origin=str(self.upstream))
        for path in (self.upstream, self.project.repository):
            git(directory, "init", "--quiet", "--bare", "--template=", str(path))
        self.tree = git(self.upstream, "mktree")
        self.store, self.environments = PreviewStore("shop", directory / "state"), Environments(self.project.repository)
        self.branches = Branches(self.project.repository, "t")
        self.slept: list[float] = []

    def commit(self, ref: str, subject: str) -> str:
        commit = git(self.upstream, "commit-tree", self.tree, "-m", subject)
        git(self.upstream, "update-ref", ref, commit)
        return commit

    def push(self, number: int, subject: str, fork: bool = False) -> str:
        self.fake.open(number, commit := self.commit(self.fake.head_ref(number), subject), fork=fork)
        return commit

    def updater(self, token: str = TOKEN) -> PreviewUpdater:
        api = PullRequests(PreviewSettings(self.fake.service, self.fake.api, "me/shop"), token, self.slept.append)
        return PreviewUpdater(self.project, api, self.store, self.branches, self.environments, ADDRESS, print, float)

    def update(self, retry: bool = False) -> dict[str, str]:
        (updater := self.updater()).update(retry=retry)
        assert updater.problems == []
        return self.environments.running

    def problems(self) -> str:
        (updater := self.updater()).update()
        return "\n".join(updater.problems)


@pytest.fixture(params=["github", "gitlab"])
def fake(request: pytest.FixtureRequest) -> Iterator[FakeService]:
    with serving(request.param) as server:
        yield server


@pytest.fixture
def shop(tmp_path: Path, fake: FakeService, monkeypatch: pytest.MonkeyPatch) -> Shop:
    monkeypatch.setattr(settings, "REPOSITORIES", tmp_path)
    return Shop(tmp_path, fake)


def raising(error: BaseException) -> Callable[[], None]:
    def fail() -> None:
        raise error

    return fail


def test_follows_a_request_from_opening_to_reopening(shop: Shop, fake: FakeService) -> None:
    first = shop.push(7, "first")
    assert shop.update() == {"pr-7": "first"}
    assert fake.states(first) == ["pending", "pending" if fake.github else "running", "success"]
    assert fake.statuses[-1]["description"] == "Live at https://pr-7.grid.example/"
    assert "ref" not in fake.statuses[-1]
    shop.push(7, "forced")
    assert shop.update() == {"pr-7": "forced"}
    posted = len(fake.statuses)
    shop.update()
    assert (shop.environments.built, len(fake.statuses)) == (["first", "forced"], posted)
    fake.close(7)
    assert shop.update() == {}
    shop.push(7, "reopened")
    assert shop.update() == {"pr-7": "reopened"}


def test_twenty_requests_wait_for_room_and_leave_nothing(shop: Shop, fake: FakeService, tmp_path: Path) -> None:
    fake.page_size = 7
    commits = {number: shop.push(number, str(number)) for number in range(1, 21)}
    for numbers in (range(1, 9), range(9, 17), range(17, 21)):
        assert shop.update() == {f"pr-{number}": str(number) for number in numbers}
        for number in numbers:
            fake.close(number)
    assert shop.update() == shop.branches.refs() == {}
    assert [path.name for path in (tmp_path / "state" / "shop").iterdir()] == ["lock"]
    assert {fake.states(commit)[-1] for commit in commits.values()} == {"success"}


def test_a_fork_needs_approval_for_each_commit(shop: Shop, fake: FakeService) -> None:
    first = shop.push(3, "first", fork=True)
    assert shop.update(retry=True) == shop.branches.refs() == {}
    assert fake.states(first) == ["pending"] and fake.statuses[0]["description"].endswith(f"approve pr-3 {first}")
    assert fake.statuses[0].get("ref") == (None if fake.github else "refs/merge-requests/3/head")
    assert shop.updater().approve(3, first, "anna").state == "live"
    second = shop.push(3, "second", fork=True)
    assert shop.update() == {"pr-3": "first"}
    third = shop.push(3, "third", fork=True)
    for commit, error in ((second, f"is now at {third}"), (third[:12], "full ID")):
        with pytest.raises(InputError, match=error):
            shop.updater().approve(3, commit, "anna")
    shop.update()
    assert fake.states(second) == (["pending"] if fake.github else ["pending", "canceled"])
    shop.updater().approve(3, third, "anna")
    assert shop.environments.built == ["first", "third"]


def test_builds_nothing_if_the_ref_has_moved_past_the_approved_commit(shop: Shop, fake: FakeService) -> None:
    reviewed = shop.push(3, "reviewed", fork=True)
    shop.commit(fake.head_ref(3), "not reviewed")
    assert (updater := shop.updater()).approve(3, reviewed, "anna").state == "queued"
    assert "but the API reports" in updater.problems[0] and shop.environments.built == []


def test_a_request_from_a_deleted_repository_is_a_fork(shop: Shop, fake: FakeService) -> None:
    shop.push(3, "first")
    assert shop.update() == {"pr-3": "first"}
    fake.requests[3].update({"source_project_id": None})
    fake.requests[3].get("head", {}).update({"repo": None})
    assert shop.update() == {}


def test_a_failed_deploy_is_reported_once_and_retried_on_request(shop: Shop, fake: FakeService) -> None:
    broken = shop.push(1, "broken")
    shop.push(2, "good")
    assert shop.update() == shop.update() == {"pr-2": "good"}
    assert fake.states(broken)[-1] == ("failure" if fake.github else "failed")
    assert shop.store.read_log(1, 1000) == "Building broken\nE: the hook failed\n"
    shop.update(retry=True)
    assert shop.environments.built == ["broken", "good", "broken"]


def test_finishes_an_interrupted_deploy_and_a_failed_removal(shop: Shop, fake: FakeService) -> None:
    commit = shop.push(1, "first")
    shop.environments.before_change = raising(KeyboardInterrupt())
    with pytest.raises(KeyboardInterrupt):
        shop.update()
    shop.environments.before_change = lambda: None
    assert shop.update() == {"pr-1": "first"} and fake.states(commit)[-1] == "success"
    fake.close(1)
    shop.environments.before_change = raising(GridError("Incus is down"))
    assert shop.problems() == "pr-1: Incus is down"
    shop.environments.before_change = lambda: None
    assert shop.update() == {}


def test_skips_a_request_that_closes_during_another_deploy(shop: Shop, fake: FakeService) -> None:
    shop.push(1, "first")
    shop.push(2, "second")
    shop.environments.before_change = lambda: fake.close(2)
    shop.update()
    assert shop.environments.built == ["first"]


def test_removes_a_preview_only_if_its_request_is_known_to_be_gone(shop: Shop, fake: FakeService) -> None:
    shop.push(1, "first")
    shop.update()
    fake.unlisted.add(1)
    assert shop.update() == {"pr-1": "first"}
    with pytest.raises(ApiError, match="returned 401") as caught:
        shop.updater("revoked").update()
    assert "revoked" not in caught.value.message and caught.value.next_command
    for response in ((404, {}, {}), (200, {}, {}), (200, {}, [{"state": "open"}])):
        fake.failures.append(("GET", response))
        with pytest.raises(ApiError):
            shop.update()
    assert shop.environments.running == {"pr-1": "first"}
    del fake.requests[1]
    assert shop.update() == {}


@github_only
def test_recreates_its_own_environment_and_leaves_others_alone(shop: Shop, fake: FakeService) -> None:
    shop.environments.running["pr-1"] = "older than the previews"
    commit = shop.push(1, "first")
    shop.push(2, "second")
    del shop.update()["pr-2"]
    assert fake.states(commit)[-1] == "failure"
    fake.close(1)
    assert shop.update() == {"pr-1": "older than the previews", "pr-2": "second"}


@gitlab_only
def test_waits_for_the_commit_of_a_new_merge_request(shop: Shop, fake: FakeService) -> None:
    shop.push(1, "first")
    fake.requests[1]["sha"] = None
    assert shop.update() == {} and fake.statuses == []


def test_sends_a_refused_status_again_without_another_build(shop: Shop, fake: FakeService) -> None:
    commit = shop.push(1, "first")
    fake.failures += [("POST", (403, {}, {"message": "Forbidden"}))] * 4
    assert "returned 403" in shop.problems() and fake.statuses == []
    shop.update()
    assert (fake.states(commit), shop.environments.built) == (["success"], ["first"])


@gitlab_only
def test_retries_server_errors_conflicts_and_short_rate_limits(shop: Shop, fake: FakeService) -> None:
    shop.push(1, "first")
    fake.failures += [("GET", (502, {}, "")), ("GET", (503, {}, "")), ("GET", (429, {"Retry-After": "7"}, ""))]
    fake.failures += [("POST", (409, {}, ""))]
    assert shop.update() == {"pr-1": "first"} and shop.slept == [1, 2, 7, 1]


@github_only
@pytest.mark.parametrize(
    ("status", "remaining", "reset"),
    [(403, "X-RateLimit-Remaining", "X-RateLimit-Reset"), (429, "RateLimit-Remaining", "RateLimit-Reset")],
)
def test_sends_nothing_until_a_long_rate_limit_ends(shop: Shop, status: int, remaining: str, reset: str) -> None:
    until = int(time.time()) + 900
    shop.fake.failures.append(("GET", (status, {remaining: "0", reset: str(until)}, "")))
    for _ in range(2):
        with pytest.raises(RateLimited) as caught:
            shop.update()
        assert round(caught.value.until) == until and len(shop.fake.calls) == 1
    shop.store.rate_limited_until = time.time() - 1
    assert shop.update() == {}


@github_only
def test_follows_a_redirect_only_on_the_same_host(shop: Shop, fake: FakeService) -> None:
    fake.failures.append(("GET", (301, {"Location": f"{fake.repository}/pulls?state=open&per_page=9&page=1"}, "")))
    assert shop.update() == {} and len(fake.calls) == 2
    with serving("github") as other:
        fake.failures.append(("GET", (301, {"Location": f"{other.api}/"}, "")))
        with pytest.raises(ApiError, match="returned 301"):
            shop.update()
        assert other.calls == []


@github_only
def test_prunes_only_branches_that_came_from_upstream_and_are_gone(shop: Shop) -> None:
    deleted = ("feature/gone", "production", "parent", "busy", "extended")
    for name in ("alive", *deleted):
        shop.commit(f"refs/heads/{name}", name)
        assert shop.branches.follow(shop.project.origin, name, print)
    own = git(shop.project.repository, "commit-tree", shop.tree, "-p", "extended", "-m", "pushed directly")
    for name in ("extended", "local"):
        git(shop.project.repository, "update-ref", f"refs/heads/{name}", own)
    for name in deleted:
        git(shop.upstream, "update-ref", "-d", f"refs/heads/{name}")
    shop.environments.running = dict.fromkeys(("alive", "local", *deleted), "")
    shop.environments.busy = {"busy"}
    prune_branches(shop.project, shop.branches, shop.environments, ["parent"], print)
    kept = {"alive", "local", *deleted[1:]}
    assert set(shop.environments.running) == kept
    assert {ref.split("/", 2)[2] for ref in shop.branches.refs()} == kept
    git(shop.upstream, "update-ref", "-d", "refs/heads/alive")
    prune_branches(shop.project, shop.branches, shop.environments, [], print)
    assert set(shop.environments.running) == kept


def test_deliveries_in_any_order_give_the_current_state(shop: Shop, fake: FakeService, tmp_path: Path) -> None:
    (tmp_path / "shop").write_text(SECRET)
    (tmp_path / "plain").write_text(SECRET)
    updates: queue.Queue[dict[str, str]] = queue.Queue()
    worker = PreviewWorker(shop.store, lambda: updates.put(dict(shop.update())))
    assert updates.get(timeout=60) == {}
    projects = {"shop": shop.project, "plain": settings.Project("plain", {}, ())}
    server = WebhookServer(0, projects, tmp_path, MirrorQueue(lambda *_: None), {"shop": worker})
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()

    def send(path: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> tuple[int, str]:
        with closing(http.client.HTTPConnection("127.0.0.1", server.server_address[1], timeout=60)) as connection:
            connection.request("POST" if body else "GET", path, body, headers or {})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def deliver(delivery: tuple[bytes, dict[str, str]]) -> dict[str, str]:
        assert send("/webhook/shop", *delivery)[0] == 202
        return updates.get(timeout=60)

    shop.push(5, "first")
    opened = fake.delivery(5, "opened", SECRET)
    fake.close(5)
    closed = fake.delivery(5, "closed", SECRET)
    assert deliver(closed) == deliver(opened) == {}
    shop.push(5, "<b>second</b>")
    assert deliver(opened) == deliver(closed) == deliver(opened) == {"pr-5": "<b>second</b>"}
    assert shop.environments.built == ["<b>second</b>"]
    assert send("/webhook/shop", *fake.delivery(5, "opened", "wrong"))[0] == 403
    assert send("/webhook/plain", *opened) == (200, "nothing to deploy\n")

    path = fake.statuses[-1]["target_url"].removeprefix("https://grid.example")
    status, page = send(path)
    assert status == 200 and '<a href="https://pr-5.grid.example/">' in page and "Building &lt;b&gt;second" in page
    for wrong in (path[:-32] + "0" * 32, path[:-33], path.replace("shop", "plain"), "/webhook/shop/../5.log"):
        assert send(wrong)[0] == 404

    fake.close(5)
    deletion = {"ref": "refs/heads/x", "after": "0" * 40, "user_username": "anna"}
    assert deliver((json.dumps(deletion).encode(), {"X-Gitlab-Event": "Push Hook", "X-Gitlab-Token": SECRET})) == {}
    assert send(path)[0] == 404
    server.shutdown()
    server.server_close()


def test_reserves_the_names_of_previews_only_where_they_are_on(tmp_path: Path) -> None:
    previews = {"service": "github", "api": "https://api.example", "repository": "me/shop"}
    (file := tmp_path / "projects.json").write_text(json.dumps({"projects": {"shop": {"previews": previews}, "a": {}}}))
    check_not_reserved("a", "pr-1", file)
    check_not_reserved("shop", "pr-1-fix", file)
    with pytest.raises(InputError, match="pr-1 is reserved"):
        check_not_reserved("shop", "pr-1", file)


def test_reports_a_deactivated_preview_without_deploying_it(shop: Shop, fake: FakeService) -> None:
    commit = shop.push(1, "first")
    shop.update()
    for deactivated, state, message in (({"pr-1"}, "deactivated", "Deactivated"), (set(), "live", "Live at https")):
        shop.environments.deactivated = deactivated
        shop.update(retry=True)
        assert (preview := shop.store.find(1)) is not None and preview.state == state
        assert fake.statuses[-1]["description"].startswith(message) and fake.states(commit)[-1] == "success"
    assert shop.environments.built == ["first"]
