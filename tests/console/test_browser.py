# SPDX-License-Identifier: GPL-3.0-or-later
"""The pages in Chromium."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from tests.console.browsing import WIDE, chromium, forged, visiting
from tests.console.measured import REQUEST
from tests.console.stage import HOSTILE, RUN, Stage
from trivet.console_backend.wire import TAIL_LINES

COLLECT = """() => {
  window.seen = [log.textContent];
  const note = (changes) => changes.forEach((one) => one.addedNodes.forEach((node) => seen.push(node.textContent)));
  new MutationObserver(note).observe(log, {childList: true});
}"""


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    with chromium() as launched:
        yield launched


def test_branches_and_merges_with_the_keyboard_only(stage: Stage, browser: Browser) -> None:
    (stage.script / "first").write_text(f"\x1b[31m{HOSTILE}\x07\n")
    with visiting(browser, stage.door.link("ben"), keyboard=True) as ben:
        for name in ("Environments", "main", "Branch"):
            ben.press(name)
        ben.enter("Name of the new branch", "feature/y")
        ben.press("Branch", "button")
        assert ben.sees_done() == f"{HOSTILE}\\x07\n"
        ben.open("/environments/main/merge")
        ben.enter("Into", "production")
        ben.press("Merge", "button")
        assert HOSTILE in ben.page.inner_text("main") and len(stage.calls()) == 1
        ben.press("Merge as planned", "button")
        ben.sees_done()
    assert stage.calls()[1]["words"] == ["environment", "merge", "--", f"shop:{stage.id('main')}", "production"]


def test_every_page_is_accessible(stage: Stage, browser: Browser) -> None:
    pages = {
        "health": "/",
        "broken": "/?environment=staging",
        **{
            name: f"/{name}"
            for name in ("environments", "activities", "changes", "backups", "people", "audit", "sign-in", "missing")
        },
        "environment": f"/environments/{stage.id('feature/x')}",
        "activity": f"/activities/production~{RUN['id']}",
        "form": "/environments/production/restore",
    }
    with visiting(browser, stage.door.link("olga")) as olga:
        assert olga.page.inner_text("h1") == "Your shop is healthy."
        height = olga.page.evaluate("document.documentElement.scrollHeight")
        for name, path in pages.items():
            assert olga.open(path) == (404 if name == "missing" else 200)
            if name == "activity":
                expect(olga.page.locator("#chart .lane")).to_have_count(3)
            if name in ("broken", "environment"):
                assert HOSTILE in olga.page.inner_text("main")
            olga.inspect(name)
        olga.press("Show the plan", "button")
        olga.inspect("plan")
        olga.open(pages["activity"])
        olga.press("Report")
        assert "from size 6 to 12" in olga.page.inner_text("h1")
        olga.open(pages["broken"])
        olga.press("Recover")
        assert olga.page.inner_text("h1") == "Recover: staging"
    assert height <= WIDE["height"]


def test_slowest_route_links_to_its_profile(stage: Stage, browser: Browser) -> None:
    (stage.script / "first").write_text(f"next: trivet debug trace staging {REQUEST} --flame page.svg\n")
    with visiting(browser, stage.door.link("ben")) as ben:
        ben.press("Performance")
        assert "metrics_enabled: true" in ben.page.inner_text("main")
        ben.open("/?environment=staging")
        ben.press(ben.page.locator(".amounts a").first.inner_text())
        assert ben.page.inner_text("h1") == "rest/V1/carts/*/totals"
        assert f"{HOSTILE}\nfor Acme\\Feed::load" in ben.page.inner_text("main")
        ben.inspect("route")
        ben.press("Compare with production")
        expect(ben.page.locator("svg.flame")).to_have_count(2)
        ben.press("Performance of staging")
        ben.inspect("performance")
        ben.press("Profile a page")
        ben.enter("Page", "/sale.html?a=1")
        ben.press("Profile a page", "button")
        ben.sees_done()
        ben.press("Flame graph")
        assert ben.page.inner_text("h1") == f"Request {REQUEST}"
        ben.inspect("request")
    assert stage.calls()[0]["words"] == ["profile", "--", "staging", "/sale.html?a=1"]


def test_log_stream_survives_a_console_restart(stage: Stage, browser: Browser) -> None:
    lines = [f"line {number} of a long log, ü\n" for number in range(50_000)]
    for name, part in (("first", lines[:20_000]), ("second", lines[20_000:40_000]), ("third", lines[40_000:])):
        (stage.script / name).write_text("".join(part))
        (stage.script / f"hold-{name}").touch()
    with visiting(browser, stage.door.link("olga")) as olga:
        olga.press("Changes")
        olga.press("Upscale")
        olga.enter("Size", "12")
        olga.press("Show the plan", "button")
        olga.press("Upscale as planned", "button")
        olga.page.evaluate(COLLECT)
        olga.page.focus("#place")
        (stage.script / "hold-first").unlink()
        expect(olga.page.locator("#log")).to_contain_text("line")
        stage.kill()
        (stage.script / "hold-second").unlink()
        expect(olga.page.locator("#stale")).to_be_visible()
        stage.start()
        expect(olga.page.locator("#chart .block.done")).to_contain_text("switchover")
        expect(olga.page.locator("#now a")).to_have_text(["production: upscale size 12"])
        (stage.script / "hold-third").unlink()
        assert TAIL_LINES <= olga.sees_done().count("\n") < TAIL_LINES + 100
        assert olga.page.evaluate("seen.join('')").splitlines(keepends=True) == lines
        expect(olga.page.locator("#stale")).to_be_hidden()
        expect(olga.page.locator("#place")).to_be_focused()
        whole = stage.api(stage.token("vera"), f"activities/{olga.page.url.rpartition('/')[2]}/log")[1]
        assert whole.splitlines(keepends=True) == lines


def test_rejects_a_form_post_from_a_sibling_host(stage: Stage, browser: Browser, tmp_path: Path) -> None:
    with (
        ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=tmp_path)) as neighbour,
        visiting(browser, stage.door.link("olga")) as olga,
    ):
        threading.Thread(target=neighbour.serve_forever, daemon=True).start()
        status = forged(olga, f"http://x.shop.localhost:{neighbour.server_port}/", "/environments/main/sleep")
        neighbour.shutdown()
    assert status == 403 and not stage.calls()


def test_works_without_javascript(stage: Stage, browser: Browser) -> None:
    with visiting(browser, stage.door.link("anna"), java_script_enabled=False) as anna:
        for name in ("Environments", "<b>\"x'", "Delete"):
            anna.press(name)
        for typed in ("x", "<b>\"x'"):
            assert not stage.calls()
            anna.page.fill("#confirm", typed)
            anna.press("Delete", "button")
        stage.api(stage.token("anna"), f"activities/{anna.page.url.rpartition('/')[2]}?wait=60")
        anna.page.reload()
        assert anna.page.inner_text("h1") == "Delete done"


def test_passkey_signs_in_until_revoked_and_cannot_be_replayed(stage: Stage, browser: Browser) -> None:
    with visiting(browser, stage.door.link("anna")) as anna:
        tools = anna.page.context.new_cdp_session(anna.page)
        tools.send("WebAuthn.enable")
        able = dict.fromkeys(("hasResidentKey", "hasUserVerification", "isUserVerified"), True)
        tools.send(
            "WebAuthn.addVirtualAuthenticator", {"options": {"protocol": "ctap2", "transport": "internal", **able}}
        )
        anna.press("People")
        anna.enter("Passkey name", "laptop")
        anna.press("Add a passkey", "button")
        anna.press("Sign out", "button")
        with anna.page.expect_request("**/sign-in/passkey") as sent:
            anna.press("Use a passkey", "button")
        assert anna.page.inner_text("h1") == "Your shop is healthy."
        status, page = stage.request("POST", "/sign-in/passkey", sent.value.post_data, {"Origin": stage.address})
        assert status == 401 and "its challenge was already used" in page
        anna.press("People")
        for name in ("Revoke laptop", "Sign out", "Use a passkey"):
            anna.press(name, "button")
        assert "this passkey is unknown" in anna.page.inner_text("main")


def test_a_restore_waits_for_a_second_operator(stage: Stage, browser: Browser) -> None:
    stage.settle(approval=True)

    def agreed(secret: str, database: str = "shop") -> int:
        path, wish = "environments/production/restore", {"database": database, "confirm": "production"}
        return stage.api(secret, path, {**wish, "digest": stage.api(secret, path, wish)[1]["plan"]["digest"]})[0]

    olga, other = (stage.session(name)["Cookie"].partition("=")[2] for name in ("olga", "otto"))
    assert [agreed(olga), agreed(olga), agreed(other, "blog"), agreed(stage.token("otto"))] == [423] * 4
    assert not stage.calls() and "approval on" not in stage.request("GET", "/", None, stage.session("anna"))[1]
    with visiting(browser, stage.door.link("otto")) as otto:
        otto.inspect("approval")
        otto.press("Review", "button")
        otto.enter("Type production to confirm", "production")
        otto.press("Restore as planned", "button")
        otto.sees_done()
    assert [call["words"] for call in stage.calls()] == [["restore", "--yes", "--database=shop", "--", "production"]]
    assert agreed(olga) == 423
