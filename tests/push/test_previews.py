# SPDX-License-Identifier: GPL-3.0-or-later
"""Pull request previews in real containers, driven by webhooks and by fakes of both APIs."""

from __future__ import annotations

import base64
import http.client
import json
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

import pytest

from tests.failures.commands import incus, on, trivet, trivet_json
from tests.push.clones import MARK, PUSH_SECONDS, Clone, cloned
from tests.push.developer import FORGET, set_up_branches
from tests.push.fake_service import TOKEN, FakeService, serving
from trivet.machines.lab import LabState

pytestmark = pytest.mark.piece(number=4)

ORIGIN, BUNDLE = "git@git.example:me/shop.git", "/srv/upstream.bundle"
"""Git on the grid machine reads the origin from this file."""
PASSWORD = "password-of-the-test"
LOGIN = {"Authorization": f"Basic {base64.b64encode(f'trivet:{PASSWORD}'.encode()).decode()}"}
LEFT = """
incus list --all-projects --format csv --columns en | grep '^trivet-pr-'
incus project list --format csv | grep '^trivet-pr-'
grep '^pr-' /etc/trivet/router/*.map
ls /srv/trivet/previews/shop | grep '^[0-9]'
find /var/cache/trivet/builds -maxdepth 2 -name 'shop.pr-*'
su -s /bin/sh git -c 'git -C /srv/trivet/git/shop.git for-each-ref refs/previews'
"""


def until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + PUSH_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "timed out: journalctl --unit trivet-webhook, on the grid machine"
        time.sleep(1)


@dataclass
class Upstream:
    """The repository and the API that the grid machine follows."""

    clone: Clone
    fake: FakeService
    grid: str
    webhook: dict[str, Any]

    def publish(self) -> None:
        self.clone.git("bundle", "create", "--quiet", "../upstream.bundle", "--all")
        file = str(self.clone.folder.parent / "upstream.bundle")
        incus("file", "push", "--mode", "0644", file, f"{self.grid}{BUNDLE}.new")
        on(self.grid, f"chmod 0644 {BUNDLE}.new && mv {BUNDLE}.new {BUNDLE}")

    def request(self, url: str, body: bytes | None = None, headers: dict[str, str] | None = None) -> tuple[int, str]:
        parts = urlsplit(url)
        with closing(http.client.HTTPConnection(self.clone.address, timeout=60)) as connection:
            connection.request("POST" if body else "GET", parts.path, body, {"Host": parts.netloc, **(headers or {})})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def deliver(self, number: int, action: str) -> None:
        delivery = self.fake.delivery(number, action, self.webhook["secret"])
        assert self.request(self.webhook["address"], *delivery)[0] == 202

    def deliver_push(self, branch: str, commit: str) -> None:
        body = json.dumps({"ref": f"refs/heads/{branch}", "after": commit, "user_username": "anna"}).encode()
        headers = {"X-Gitlab-Event": "Push Hook", "X-Gitlab-Token": self.webhook["secret"]}
        assert self.request(self.webhook["address"], body, headers)[0] == 202

    def open(self, number: int, text: str, fork: bool = False) -> str:
        """Open or update a request. Those with the same text share a build."""
        (self.clone.folder / MARK).write_text(text, encoding="utf-8")
        commit = self.clone.commit("--allow-empty")
        self.clone.git("update-ref", self.fake.head_ref(number), commit)
        self.publish()
        self.fake.open(number, commit, "main", fork)
        self.deliver(number, "opened")
        return commit

    def close(self, *numbers: int) -> None:
        for number in numbers:
            self.fake.close(number)
            self.deliver(number, "closed")
            self.deliver(number, "opened")
        until(lambda: not on(self.grid, "ls /srv/trivet/previews/shop | grep json; :"))
        assert on(self.grid, LEFT) == ""

    def shown(self, commit: str) -> str:
        """Wait for a commit's status, and follow its links to the test file in the shop."""
        until(lambda: {"success", "failure", "failed"} & set(self.fake.states(commit)))
        status = [item for item in self.fake.statuses if item["sha"] == commit][-1]
        assert self.request(status["target_url"])[0] == 401
        page = self.request(status["target_url"], headers=LOGIN)[1]
        assert status["state"] == "success" and "Opening application" in page, page
        shop = page.partition('<a href="')[2].partition('"')[0]
        return self.request(f"{shop}assets/push.txt", headers=LOGIN)[1]


@pytest.fixture(params=["github", "gitlab"])
def upstream(
    request: pytest.FixtureRequest, lab: LabState, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Upstream]:
    """The lab's project with previews and a login, and an environment ``main`` with a variable."""
    grid, clone = f"{lab.name}-grid", cloned(lab, tmp_path_factory.mktemp("previews") / "shop")
    key = lab.ssh_key.with_name("push_ed25519.pub").read_text().strip()
    with serving(request.param) as fake:
        address = fake.api.replace("http://", "tcp:")
        incus(
            "config", "device", "add", grid, "api", "proxy", "bind=instance", f"listen={address}", f"connect={address}"
        )
        try:
            on(grid, f"git config --system url.{BUNDLE}.insteadOf {ORIGIN}")
            project = {"branches": {"production": lab.name}, "keys": [{"name": "lab", "key": key}], "integration": True}
            project |= {"origin": ORIGIN, "previews": {"service": fake.service, "api": fake.api}}
            set_up_branches(lab, trivet_projects={"shop": project}, grid_login=True, grid_login_password=PASSWORD)
            upstream = Upstream(clone, fake, grid, trivet_json("project", "webhook", lab.name))
            clone.git("checkout", "--quiet", "-b", "main")
            upstream.publish()
            connect = ["trivet", "environment", "preview", "connect", "--project", lab.name]
            subprocess.run(connect, input=TOKEN, text=True, check=True, timeout=120)
            code, output = clone.push("main")
            assert code == 0, output
            trivet("variable", "set", f"{lab.name}:main", "env:PRIVATE", "of-main")
            trivet("ssh", f"{lab.name}:main", "--", "touch", "pub/media/of-main")
            yield upstream
        finally:
            on(
                grid,
                "systemctl disable --now trivet-webhook.service; git config --system --remove-section url." + BUNDLE,
            )
            incus("config", "device", "remove", grid, "api")
            for item in trivet_json("environment", "list", "--project", lab.name)["environments"]:
                if item["branch"] in ("main", "feature/x") or item["branch"].startswith("pr-"):
                    trivet("environment", "delete", f"{lab.name}:{item['branch']}", "--yes")
            incus("exec", grid, "--", "su", "-s", "/bin/sh", "git", "-c", FORGET)
            on(grid, f"rm -rf {BUNDLE} /srv/trivet/previews/shop /srv/trivet/git/shop.git/refs/origin")
            set_up_branches(lab)


def test_ten_requests_of_each_service_leave_no_container(upstream: Upstream, lab: LabState) -> None:
    def inherited(name: str) -> list[str]:
        script = "printenv PRIVATE; ls pub/media | grep of-main; :"
        return trivet("ssh", f"{lab.name}:{name}", "--", "sh", "-c", script).stdout.split()

    assert upstream.shown(upstream.open(1, "first")) == "first"
    assert inherited("pr-1") == ["of-main", "of-main"]
    assert upstream.shown(upstream.open(1, "second")) == "second"
    assert "pr-1" in on(upstream.grid, LEFT)
    assert "refs/previews" not in upstream.clone.git("ls-remote", f"git@{upstream.clone.address}:shop.git")
    code, output = upstream.clone.push("main:refs/heads/pr-1")
    assert code != 0 and "pr-1 is reserved" in output, output
    upstream.close(1)

    commit = upstream.open(2, "of a fork", fork=True)
    trivet("environment", "preview", "update", "--project", lab.name)
    assert upstream.fake.states(commit) == ["pending"] and on(upstream.grid, LEFT) == "2.json\n"
    trivet("environment", "preview", "approve", f"{lab.name}:pr-2", commit)
    assert upstream.shown(commit) == "of a fork" and inherited("pr-2") == []
    upstream.close(2)

    for number in range(3, 11, 2):
        commits = [upstream.open(each, "second") for each in (number, number + 1)]
        assert [upstream.shown(each) for each in commits] == ["second", "second"]
        upstream.close(number, number + 1)


@pytest.mark.parametrize("upstream", ["gitlab"], indirect=True)
def test_a_deleted_branch_loses_its_environment(upstream: Upstream, lab: LabState) -> None:
    def is_mirrored() -> bool:
        return bool(upstream.clone.git("ls-remote", f"git@{upstream.clone.address}:shop.git", "refs/heads/feature/x"))

    upstream.clone.git("branch", "feature/x")
    upstream.publish()
    upstream.deliver_push("feature/x", upstream.clone.git("rev-parse", "HEAD"))
    until(is_mirrored)
    upstream.clone.git("branch", "--delete", "feature/x")
    upstream.publish()
    upstream.deliver_push("feature/x", "0" * 40)
    until(lambda: not is_mirrored())
    branches = {item["branch"] for item in trivet_json("environment", "list", "--project", lab.name)["environments"]}
    assert "main" in branches and "feature/x" not in branches
