# SPDX-License-Identifier: GPL-3.0-or-later
"""The console of a grid machine, behind its router. Only the tests named ``production`` change the cluster."""

from __future__ import annotations

import json
import os
import re
import statistics
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from playwright.sync_api import Browser, expect

from tests.console.browsing import Visitor, chromium, forged, visiting
from tests.failures.commands import on
from tests.push.clones import PUSH_SECONDS, cloned, shown
from tests.push.developer import FORGET, VIEWER, Desk, changed, set_up_branches
from trivet.branches.names import environment_id
from trivet.errors import PlaybookError
from trivet.machines.lab import LabState
from trivet.machines.lab.cores import set_idle
from trivet.paths import collection_root
from trivet.push.settings import DOMAIN

HOST = f"console.{DOMAIN}"
API = f"https://{HOST}/api/v1"


class Grid(Desk):
    """The grid machine, as a developer accesses it."""

    def converge(self, check: bool = False, **variables: Any) -> Any:
        """Converge only the grid machine, without changing the inventory."""
        return set_up_branches(self.clone.lab, check, **{"grid_console": True, **variables})

    def root(self, script: str) -> str:
        return on(f"{self.clone.lab.name}-grid", script)

    def link(self, key: str = "push_ed25519") -> str:
        code, output = self.asks("console", key=key)
        assert code == 0, output
        return output.strip()

    def shell(self, script: str, token: str = "") -> str:
        """Run a script in which curl connects to the router and trusts its certificate."""
        home = self.clone.folder.parent
        (home / "router.pem").write_text(self.root("openssl x509 -in /etc/trivet/router/certificate.pem"))
        (home / ".curlrc").write_text(f'connect-to "::{self.clone.address}:"\ncacert {home}/router.pem\nsilent\n')
        given = {"PATH": os.environ["PATH"], "CURL_HOME": str(home), "API": API, "TOKEN": token}
        return subprocess.check_output(["sh", "-ec", script], env=given, text=True, timeout=PUSH_SECONDS)

    def status(self, words: str, token: str = "") -> int:
        return int(
            self.shell(f"curl -o /dev/null -w '%{{http_code}}' -H \"Authorization: Bearer $TOKEN\" {words}", token)
        )


@pytest.fixture(scope="module")
def grid(standing: LabState, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Grid]:
    machine = Grid(clone := cloned(standing, tmp_path_factory.mktemp("grid") / "shop"))
    machine.converge()
    # If production has the demo shop, start from its commit: Git does not merge unrelated histories.
    if machine.root("runuser -u git -- git -C /srv/trivet/git/shop.git ls-tree production application.yml || :"):
        clone.git("fetch", "--quiet", f"git@{clone.address}:shop.git", "production")
        clone.git("reset", "--hard", "FETCH_HEAD")
    changed(machine, f"first {time.time()}")
    code, output = clone.push("HEAD:refs/heads/main")
    assert code == 0, output
    yield machine
    for branch in ("feature/x", "ci-42", "main"):
        machine.asks("environment", "delete", branch)
    machine.root(f"su -s /bin/sh git -c '{FORGET}; git update-ref -d refs/heads/ci-42'")


@pytest.fixture(scope="module")
def browser(grid: Grid) -> Iterator[Browser]:
    with chromium(f"*.{DOMAIN}", grid.clone.address) as launched:
        yield launched


def token_of(visitor: Visitor, role: str) -> str:
    visitor.open("/people")
    visitor.enter("Token name", f"ci-{time.time():.0f}")
    visitor.enter("Role", role)
    visitor.enter("Days", "1")
    visitor.press("Create a token", "button")
    return visitor.page.inner_text("#secret")


def go(visitor: Visitor, branch: str, verb: str) -> None:
    for name in ("Environments", branch, verb):
        visitor.press(name)


@pytest.mark.piece(number=2)
def test_branch_push_log_and_merge_through_a_restart(grid: Grid, browser: Browser) -> None:
    with visiting(browser, grid.link(), keyboard=True) as developer:
        go(developer, "main", "Branch")
        developer.enter("Name of the new branch", "feature/x")
        developer.press("Branch", "button")
        units = grid.root("systemctl restart trivet-desk trivet-console; systemctl list-units 'trivet-activity-*'")
        assert developer.page.url.rpartition("/")[2] in units
        assert "feature/x runs" in developer.sees_done(PUSH_SECONDS)
        developer.press("feature/x")
        commit = changed(grid, "branched")
        push = grid.clone.begin("HEAD:refs/heads/feature/x")
        developer.press(f"Push {commit[:7]}")
        log = developer.sees_done(PUSH_SECONDS)
        push.communicate()
        assert log.startswith("Processing activity") and log.endswith(f"now runs {commit[:7]}\n")
        developer.inspect("grid-push")
        go(developer, "feature/x", "Merge")
        developer.press("Merge", "button")
        developer.sees_done(PUSH_SECONDS)
        assert grid.page("main") == (200, "branched")
        go(developer, "feature/x", "Delete")
        developer.enter("Type feature/x to confirm", "feature/x")
        developer.press("Delete", "button")
        developer.sees_done(PUSH_SECONDS)
    assert "feature/x" not in grid.asks("environment", "list")[1]


@pytest.mark.piece(number=2)
def test_a_merge_goes_to_production_and_is_rolled_back(grid: Grid, browser: Browser) -> None:
    assert grid.clone.there() in grid.clone.git("rev-list", "HEAD").split(), "production is not the demo shop"
    before, commit = shown(grid.clone), changed(grid, text := f"merged {time.time()}")
    assert grid.clone.push("HEAD:refs/heads/main")[0] == 0
    with visiting(browser, grid.link(), keyboard=True) as developer:
        go(developer, "main", "Merge")
        developer.enter("Into", "production")
        developer.press("Merge", "button")
        assert commit[:7] in developer.page.inner_text("main") and shown(grid.clone) == before
        developer.press("Merge as planned", "button")
        developer.sees_done(PUSH_SECONDS)
        assert shown(grid.clone) == {text} and grid.clone.there() == commit
        nodes = json.loads(grid.root(f"trivet release list {grid.clone.lab.name} --json"))["nodes"]
        developer.press("Health")
        expect(developer.page.locator("#verdict")).to_contain_text(next(iter(nodes.values()))["current"])
        go(developer, "production", "Roll back")
        developer.press("Show the plan", "button")
        developer.press("Roll back as planned", "button")
        developer.sees_done(PUSH_SECONDS)
        assert shown(grid.clone) == before


def test_documented_script_branches_waits_and_deletes(grid: Grid, browser: Browser) -> None:
    script = re.search(r"```sh\n(.*?)```", Path(collection_root(), "docs/how-to/rest.md").read_text(), re.S)[1]
    assert len(script.splitlines()) == 3
    with visiting(browser, grid.link()) as admin:
        grid.shell(script, token_of(admin, "admin"))
    last = json.loads(grid.asks("activity", "list", "ci-42", "--json")[1])["activities"][:2]
    assert [(item["kind"], item["state"], item["token"][:3]) for item in last] == [
        ("delete", "done", "ci-"),
        ("branch", "done", "ci-"),
    ]


def test_other_branch_actions_over_rest(grid: Grid, browser: Browser) -> None:
    with visiting(browser, grid.link()) as admin:
        token = token_of(admin, "admin")

    def do(verb: str, body: str = "") -> None:
        response = grid.shell(
            f'curl --oauth2-bearer "$TOKEN" "$API/environments/main/{verb}?wait=500" -d "{body}"', token
        )
        assert json.loads(response).get("state") == "done", response

    do("snapshot", "name=before")
    do("set-variable", "name=env:GREETING&value=--hello%20you&sensitive=true")
    do("restore-snapshot", "name=before&confirm=main")
    do("sleep")
    do("wake")
    assert grid.asks("ssh", "main", "printenv GREETING") == (0, "--hello you\n")
    do("delete-variable", "name=env:GREETING")
    do("redeploy")
    assert grid.asks("ssh", "main", "printenv GREETING")[0] == 1


def test_viewer_and_sibling_host_cannot_change_anything(grid: Grid, browser: Browser) -> None:
    path, neighbour = "/environments/main/sleep", f"https://{environment_id('shop', 'main')}.{DOMAIN}/assets/push.txt"
    with visiting(browser, grid.link(VIEWER)) as vera, visiting(browser, grid.link()) as admin:
        assert vera.open("/environments/main") == 200 and vera.page.locator("main .button").count() == 0
        assert vera.open(path) == forged(vera, f"https://{HOST}/", path) == 403
        assert grid.status(f"-X POST $API{path}", token_of(vera, "viewer")) == 403
        assert forged(vera, neighbour, path) == forged(admin, neighbour, path) == 403
        (cookie,) = admin.page.context.cookies(f"https://{HOST}/")
        assert (cookie["name"], cookie["secure"], cookie["httpOnly"]) == ("__Host-trivet", True, True)
    assert not json.loads(grid.asks("environment", "info", "main", "--json")[1])["asleep"]
    assert "trivet_" not in (logged := grid.root("journalctl -u haproxy -u trivet-console")) and "/sign-in" in logged
    process = grid.root("cat /proc/$(systemctl show -P MainPID trivet-console)/status")
    assert "Uid:\t0" not in process and "NoNewPrivs:\t1" in process


@contextmanager
def nodes_at_idle_priority(lab: LabState) -> Iterator[None]:
    """Keep the nodes from delaying the grid machine and the browser. Only in a lab do they share the same cores."""
    try:
        for node in lab.nodes:
            set_idle(node.name, True)
        yield
    finally:
        for node in lab.nodes:
            set_idle(node.name, False)


def test_home_page_is_fast_and_ten_browsers_share_health_checks(grid: Grid, browser: Browser) -> None:
    with visiting(browser, grid.link(VIEWER)) as vera:
        token, loads, refreshes = token_of(vera, "viewer"), [], []
        with nodes_at_idle_priority(grid.clone.lab):
            for _ in range(11):
                vera.open("/")
                assert "database" in vera.page.inner_text("#services")
                loads.append(vera.page.evaluate("performance.getEntriesByType('navigation')[0].loadEventStart"))
        vera.inspect("grid-health")
        for _ in range(9):
            vera.page.context.new_page().goto(vera.address)
        vera.page.context.on("response", lambda answer: refreshes.append(answer.status))
        asked = 'curl --oauth2-bearer "$TOKEN" $API/environments/production | jq .looks'
        before = int(grid.shell(asked, token))
        vera.page.wait_for_timeout(30_000)
        looks = int(grid.shell(asked, token)) - before
    print(f"home page: {sorted(map(round, loads))} ms; in 30 s {len(refreshes)} refreshes and {looks} health checks")
    assert refreshes.count(200) > 60 and 0 < looks <= 30 and statistics.median(loads) <= 300


def test_role_settings(grid: Grid) -> None:
    assert not grid.converge() and grid.status(f"http://{HOST}/") == 308
    openid = {"grid_openid_issuer": "https://localhost", "grid_openid_client": "a", "grid_openid_secret": "hush"}
    with pytest.raises(PlaybookError, match="must map each group to a role"):
        grid.converge(**openid, grid_openid_groups={"staff": {"shop": "boss"}})
    grid.converge(grid_login=True, **openid, grid_openid_groups={"staff": {"shop": "viewer"}})
    assert "single sign-on" in grid.shell(f"curl https://{HOST}/")
    assert (grid.status("$API/openapi.json"), grid.status(f"https://other.{DOMAIN}/")) == (200, 401)
    grid.converge(grid_console_networks=["192.0.2.0/24"])
    assert grid.status("$API/openapi.json") == 403
    grid.converge(grid_console=False)
    assert grid.converge(check=True)
    assert grid.status("$API/openapi.json") == 404 and "grid_console: true" in grid.asks("console")[1]
    assert grid.root("systemctl is-active trivet-desk trivet-console || :").split() == ["inactive"] * 2
