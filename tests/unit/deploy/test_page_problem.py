# SPDX-License-Identifier: GPL-3.0-or-later
"""Which responses of a new instance fail a deploy."""

from __future__ import annotations

import pytest

from trivet.changes.deploy.steps import log_for_page, page_problem

HEALTH = "/health.php"


def page(path: str, status: int) -> dict[str, object]:
    return {"path": path, "status": status, "seconds": 0.1, "error": "timed out" if status == 0 else None}


@pytest.mark.parametrize(("path", "status"), [(HEALTH, 200), ("/", 200), ("/", 302), ("/gone", 404)])
def test_accepts_ready_pages(path: str, status: int) -> None:
    assert page_problem(page(path, status), HEALTH) is None


@pytest.mark.parametrize(
    ("path", "status"),
    [(HEALTH, 500), (HEALTH, 404), (HEALTH, 403), (HEALTH, 301), (HEALTH, 204), ("/", 500), ("/", 503)],
)
def test_rejects_failing_pages(path: str, status: int) -> None:
    """A missing health page would take the node out of service after the switch."""
    assert page_problem(page(path, status), HEALTH) == f"returned {status}"


@pytest.mark.parametrize(("status", "refused"), [(500, False), (503, False), (404, False), (502, True), (504, True)])
def test_before_the_hook_only_gateway_errors_fail(status: int, refused: bool) -> None:
    assert page_problem(page(HEALTH, status), None) == (f"returned {status}" if refused else None)


@pytest.mark.parametrize("health_page", [None, HEALTH])
def test_rejects_a_page_without_a_response(health_page: str | None) -> None:
    assert page_problem(page("/", 0), health_page) == "failed: timed out"


@pytest.mark.parametrize(("status", "log"), [(403, "error"), (404, "error"), (500, "php"), (502, "php")])
def test_suggests_the_log_that_has_the_cause(status: int, log: str) -> None:
    """PHP-FPM logs nothing for a release that nginx cannot read."""
    assert log_for_page(page(HEALTH, status)) == log
