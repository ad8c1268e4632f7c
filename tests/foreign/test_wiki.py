# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploy MediaWiki, use it, and deploy new releases under load, with and without a schema change.

The application has no code for Trivet or Magento. The tests run in order and depend on each other.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from tests.failures.commands import healthy, on
from tests.foreign.client import Wiki, picture
from trivet.api import Environment, measured
from trivet.changes.deploy import DeployReport, Deploys, Source
from trivet.changes.report.summary import summarize_probe
from trivet.machines.lab import LabState
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS, build_and_plan
from trivet.probe import ProbeReport
from trivet.results import ResultKind, save_results

RATE = 2.0
"""Requests per second. A MediaWiki page takes 0.1 to 0.25 s of the node's only core, depending on the machine.

The node needs spare capacity to answer the requests that were held during a deploy.
"""
INDEX_SECONDS = 20.0
JOB_SECONDS = 180.0
HEALTHY_SECONDS = 120.0
NEW_TABLES = ("abuse_filter", "abuse_filter_action", "abuse_filter_history", "abuse_filter_log")
"""Created by the extension that the third release enables."""


def edit(path: Path, before: str, after: str) -> None:
    text = path.read_text(encoding="utf-8")
    assert before in text, path
    path.write_text(text.replace(before, after), encoding="utf-8")


def deploy(environment: Environment, project: Path, listener: Callable[[Any], None] = print) -> DeployReport:
    description = environment.description
    with (
        Deploys(description, listener) as deploys,
        build_and_plan(description, deploys, Source(project), print) as prepared,
    ):
        return deploys.apply(prepared.plan, prepared.composed, prepared.release)


def roll_back(environment: Environment, listener: Callable[[Any], None]) -> DeployReport:
    with Deploys(environment.description, listener) as deploys:
        return deploys.rollback()


def under_load(
    environment: Environment, what: str, work: Callable[[Callable[[Any], None]], DeployReport]
) -> tuple[ProbeReport, DeployReport]:
    """Change the release while the probe runs, and assert that no request fails."""
    report, result = measured(environment.description, RATE, work, patience=DEPLOY_TIMEOUT_SECONDS, listener=print)
    save_results(ResultKind.CHANGE, {"what": what, "held_seconds": result.held_seconds, **summarize_probe(report)})
    assert report.total.failures == 0, report.failures
    assert report.total.requests > 0
    return report, result


def sql(lab: LabState, query: str) -> str:
    """Run a query in the wiki's database and return its output."""
    return on(lab.nodes[0].name, f"mariadb --skip-column-names wiki --execute {json.dumps(query)}").strip()


def eventually(seconds: float, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + seconds
    while not holds():
        assert time.monotonic() < deadline, f"timed out after {seconds:.0f} s"
        time.sleep(2)


def test_first_deploy_installs_the_wiki(environment: Environment, lab: LabState, project: Path, visitor: Wiki) -> None:
    deploy(environment, project)
    assert "MediaWiki has been installed." in visitor.page()
    assert sql(lab, "SELECT ul_value FROM updatelog WHERE ul_key = 'wiki-schema'").startswith("MediaWiki 1.39.")
    engines = "SELECT DISTINCT engine FROM information_schema.tables WHERE table_schema = 'wiki'"
    assert sql(lab, engines) == "InnoDB"
    eventually(HEALTHY_SECONDS, lambda: healthy(lab.name))


def test_a_page_is_written_read_and_found(visitor: Wiki) -> None:
    text = f"Written at {time.time()} with an umlaut: ä."
    visitor.edit("A new page", text)
    assert visitor.text("A new page") == text
    assert text in visitor.page("A new page")
    # MediaWiki updates the search index after it has sent the response.
    eventually(INDEX_SECONDS, lambda: "A new page" in visitor.search("umlaut"))


def test_uploaded_file_and_thumbnail_are_served(author: Wiki, visitor: Wiki, lab: LabState) -> None:
    content = picture(600, 40 + time.time_ns() % 100)
    name = f"Colours-{time.time_ns()}.png"
    author.upload(name, content)
    original, thumbnail_url = visitor.addresses(name, 200)
    assert visitor.get(original) == (200, content)
    status, thumbnail = visitor.get(thumbnail_url)
    assert status == 200 and thumbnail.startswith(b"\x89PNG") and thumbnail != content
    assert on(lab.nodes[0].name, f"find /srv/shared/images -name {name} -type f").strip()


def test_cron_runs_jobs(visitor: Wiki, lab: LabState) -> None:
    """Pages that use a template get its category through a job, and web requests run no jobs."""
    started = int(time.time())
    mark = f"Mark {started}"
    # The order matters: if a template in use changes twice within a second, MediaWiki may process only the first.
    visitor.edit(f"Template:{mark}", "Nothing yet.")
    visitor.edit(f"User of {mark}", f"{{{{{mark}}}}}")
    assert visitor.members(mark) == []
    visitor.edit(f"Template:{mark}", f"Marked. [[Category:{mark}]]")
    eventually(JOB_SECONDS, lambda: f"User of {mark}" in visitor.members(mark))
    log = on(lab.nodes[0].name, f"journalctl --output cat --identifier trivet-cron --since @{started}")
    assert "refreshLinks" in log, log


@pytest.mark.parametrize(
    "path",
    [
        "/LocalSettings.php",
        "/autoload.php",
        "/composer.json",
        "/extensions/Cite/extension.json",
        "/health.php/index.php",
        "/images/../LocalSettings.php",
        "/includes/Defines.php",
        "/includes/WebStart.php",
        "/languages/i18n/en.json",
        "/maintenance/runJobs.php",
        "/maintenance/tables.sql",
        "/private/secrets.php",
        "/resources/Resources.php",
        "/vendor/composer/installed.json",
    ],
)
def test_source_files_are_neither_run_nor_served(visitor: Wiki, path: str) -> None:
    status, body = visitor.get(path)
    assert status in (403, 404), (path, status, body[:200])


def test_script_in_uploads_is_not_run(visitor: Wiki, lab: LabState) -> None:
    """This holds even for a file that bypassed MediaWiki's upload checks."""
    node = lab.nodes[0].name
    for name in ("attack.php", "attack.PHP", "attack.phtml", "attack.html"):
        on(node, f"echo '<?php echo 6*7;' >/srv/shared/images/{name}")
        for path in (f"/images/{name}", f"/images/{name}/index.php"):
            status, body = visitor.get(path)
            assert status in (403, 404), (path, status, body[:200])
        on(node, f"rm /srv/shared/images/{name}")


def test_deploy_without_schema_change_holds_no_request(
    environment: Environment, project: Path, visitor: Wiki, author: Wiki
) -> None:
    assert "Second wiki" not in visitor.page()
    edit(project / "LocalSettings.php", "$wgSitename = 'Wiki';", "$wgSitename = 'Second wiki';")
    _, result = under_load(environment, "release of a wiki", partial(deploy, environment, project))
    assert result.held_seconds is None
    assert "Second wiki" in visitor.page()
    assert author.name() == "Admin"


def test_deploy_with_schema_change_holds_requests_and_fails_none(
    environment: Environment, project: Path, lab: LabState, visitor: Wiki, author: Wiki
) -> None:
    tables = (
        "SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'wiki' AND table_name = 'abuse_filter'"
    )
    assert sql(lab, tables) == "0"
    edit(project / "extensions.php", "['Cite',", "['AbuseFilter', 'Cite',")
    report, result = under_load(
        environment, "release of a wiki with other tables", partial(deploy, environment, project)
    )
    assert result.held_seconds is not None
    longest = max(phase.latency_ms.maximum for phase in report.phases.values()) / 1000
    assert longest <= result.held_seconds + 5.0
    assert sql(lab, tables) == "1"
    assert "AbuseFilter" in sql(lab, "SELECT ul_value FROM updatelog WHERE ul_key = 'wiki-schema'")
    assert "Abuse filter" in visitor.page("Special:AbuseFilter")
    assert author.name() == "Admin"
    eventually(HEALTHY_SECONDS, lambda: healthy(lab.name))


def test_rollback_fails_no_request(environment: Environment, lab: LabState, visitor: Wiki, author: Wiki) -> None:
    """The new tables remain; the previous release ignores them."""
    _, result = under_load(environment, "way back of a wiki", partial(roll_back, environment))
    assert result.held_seconds is None
    assert visitor.get("/wiki/Special:AbuseFilter")[0] == 404
    assert "Second wiki" in visitor.page()
    assert author.name() == "Admin"
    eventually(HEALTHY_SECONDS, lambda: healthy(lab.name))
