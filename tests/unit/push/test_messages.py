# SPDX-License-Identifier: GPL-3.0-or-later
"""The push log follows Magento Cloud's wording and order."""

from __future__ import annotations

from pathlib import Path

from trivet.changes.run.events import Noted, Progressed, StepEnded, StepStarted
from trivet.paths import collection_root
from trivet.push.messages import DeployLogger, configuration_lines, route_lines
from trivet.release.project import check


def test_deploy_steps_use_magento_clouds_wording() -> None:
    told: list[str] = []
    tell = DeployLogger("store", told.append)
    for event in (
        StepStarted("ship"),
        Progressed("n1", "/: 200 in 5 ms"),
        StepStarted("hold"),
        StepStarted("hook"),
        Progressed("n1", "upgrading"),
        StepEnded("hook", 1.0),
        StepStarted("warm"),
        Progressed("n2", "/: 200 in 5 ms"),
        StepStarted("switch"),
        StepStarted("release"),
        StepStarted("post-deploy"),
        Noted("W: the hook failed"),
        StepStarted("verdict"),
    ):
        tell(event)
    assert told == [
        "  Preparing deployment",
        "    n1: /: 200 in 5 ms",
        "  Closing service store",
        "  Executing deploy hook for application store",
        "    upgrading",
        "    n2: /: 200 in 5 ms",
        "  Opening application store and its relationships",
        "  Opening environment",
        "  Executing post-deploy hook for application store",
        "  W: the hook failed",
    ]


def test_the_summary_lists_services_and_routes() -> None:
    folder: Path = collection_root() / "demo" / "store"
    project = check(folder, environment="production", domains=["shop.example"])
    assert list(configuration_lines(project, project.applications)) == [
        "  Environment configuration",
        "    store (type: php:8.4, disk: 2048)",
        "    mysql (type: mysql:10.11, disk: 2048)",
        "    redis (type: redis:7.0)",
        "    redis-session (type: redis-persistent:7.0, disk: 256)",
        "    opensearch (type: opensearch:2, disk: 512)",
    ]
    assert "    http://shop.example/ is served by application `store`" in list(
        route_lines(project, ["shop.example"], "production")
    )
