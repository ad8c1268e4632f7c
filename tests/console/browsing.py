# SPDX-License-Identifier: GPL-3.0-or-later
"""Helpers that drive Debian's Chromium, by mouse or by keyboard only."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import Browser, Locator, Page, expect, sync_playwright

TIMEOUT_MS = 120_000
WIDE, NARROW = {"width": 1280, "height": 720}, {"width": 360, "height": 720}
APPEARANCES = (("light", WIDE), ("dark", NARROW), ("dark", WIDE), ("light", NARROW))


@contextmanager
def chromium(hosts: str = "*.localhost", address: str = "127.0.0.1") -> Iterator[Browser]:
    """Launch a browser that resolves only localhost and ``hosts``."""
    rules = f"--host-resolver-rules=MAP {hosts} {address}, MAP localhost 127.0.0.1, MAP * ~NOTFOUND"
    expect.set_options(timeout=TIMEOUT_MS)
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path="/usr/bin/chromium", args=[rules, "--no-proxy-server"])


class Visitor:
    """A user who finds elements by their accessible names, as a screen reader does."""

    def __init__(self, page: Page, address: str, keyboard: bool) -> None:
        self.page, self.address, self.keyboard = page, address, keyboard

    def open(self, path: str) -> int:
        return self.page.goto(self.address + path).status

    def press(self, name: str | re.Pattern[str], role: str = "link") -> None:
        """Activate a link or button, and wait for the next page."""
        target = self.page.get_by_role(role, name=name, exact=True).first
        with self.page.expect_navigation():
            if self.keyboard:
                self._reach(target)
                self.page.keyboard.press("Enter")
            else:
                target.click()

    def enter(self, label: str, text: str) -> None:
        target = self.page.get_by_label(label, exact=True)
        if self.keyboard:
            self._reach(target)
            self.page.keyboard.type(text)
        elif target.evaluate("field => field.tagName") == "SELECT":
            target.select_option(text)
        else:
            target.fill(text)
        expect(target).to_have_value(text)

    def _reach(self, target: Locator) -> None:
        for _ in range(100):
            self.page.keyboard.press("Tab")
            if target.evaluate("element => element.matches(':focus-visible')"):
                return
        raise AssertionError(f"Tab does not reach {target}")

    def sees_done(self, seconds: float = 120) -> str:
        """Wait, without reloading, until the page's activity succeeds, and return its log."""
        state = self.page.locator("h1 .state")
        expect(state).not_to_have_text("running", timeout=seconds * 1000)
        log = self.page.locator("#log:not([data-more])").text_content()
        assert state.text_content() == "done", log
        return log

    def inspect(self, name: str) -> None:
        """Assert that axe-core finds no violations and that the page fits the window.

        If TRIVET_SCREENSHOTS names a directory, check all four color schemes and sizes, and save a screenshot of each.
        """
        directory = os.environ.get("TRIVET_SCREENSHOTS")
        self.page.evaluate(Axe().axe_script)
        for scheme, size in APPEARANCES if directory else APPEARANCES[:2]:
            self.page.emulate_media(color_scheme=scheme)
            self.page.set_viewport_size(size)
            if directory:
                self.page.screenshot(
                    path=Path(directory) / f"{name}-{scheme}-{size['width']}.png", full_page=True, caret="initial"
                )
            violations = self.page.evaluate("axe.run({resultTypes: ['violations']}).then(all => all.violations)")
            assert not [
                (name, item["id"], item["nodes"][0]["html"], item["nodes"][0]["failureSummary"]) for item in violations
            ]
            assert self.page.evaluate("document.documentElement.scrollWidth") <= size["width"], name
        self.page.set_viewport_size(WIDE)


@contextmanager
def visiting(browser: Browser, link: str, *, keyboard: bool = False, **options: Any) -> Iterator[Visitor]:
    """Sign in with a link. A request to another host, a CSP violation or a script error fails the test."""
    address = "{}://{}".format(*urlsplit(link)[:2])
    errors: list[str] = []
    with browser.new_context(viewport=WIDE, ignore_https_errors=True, reduced_motion="reduce", **options) as context:
        context.set_default_timeout(TIMEOUT_MS)
        page = context.new_page()
        page.on("request", lambda request: request.url.startswith(f"{address}/") or errors.append(request.url))
        page.on("console", lambda message: "Content Security Policy" in message.text and errors.append(message.text))
        page.on("pageerror", lambda error: errors.append(str(error)))
        page.goto(link)
        visitor = Visitor(page, address, keyboard)
        visitor.press("Sign in", "button")
        yield visitor
    assert not errors


def forged(visitor: Visitor, neighbour: str, path: str) -> int:
    """Post a form to the console from a sibling host, and return the status. The browser does send the cookie."""
    page = visitor.page.context.new_page()
    page.goto(neighbour)
    with page.expect_response(visitor.address + path) as answer:
        script = "action => document.body.appendChild(Object.assign(document.createElement('form'), "
        page.evaluate(script + "{action, method: 'post'})).submit()", visitor.address + path)
    assert "trivet" in answer.value.request.all_headers()["cookie"]
    return answer.value.status
