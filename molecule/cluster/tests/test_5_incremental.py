# SPDX-License-Identifier: GPL-3.0-or-later
"""A deploy does only what changed, and the previous release stays ready for a rollback."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from testinfra.host import Host

from tests.deploying import edit, leaves_nothing, serving
from trivet.api import Environment
from trivet.machines.lab import LabState
from trivet.node.common import standby

pytestmark = pytest.mark.piece(number=1)

FILES = 2000
OPCACHE = """
if (isset($_GET['opcache'])) {
    $path = '/app/var/setting.php';
    $setting = is_file($path) ? include $path : null;
    exit(json_encode([opcache_get_status(false)['opcache_statistics']['start_time'], $setting]));
}
"""


@pytest.fixture(scope="module")
def environment(lab: LabState, shop: Path) -> Environment:
    """The lab, with a release of several segments."""
    (shop / "filler").mkdir()
    for number in range(FILES):
        (shop / "filler" / str(number)).write_text(str(number))
    edit(shop / "pub/health_check.php", "declare(strict_types=1);", f"declare(strict_types=1);{OPCACHE}")
    environment = Environment.load(lab.name)
    environment.deploy(shop, listener=print)
    return environment


@pytest.fixture
def write_setting(nodes: list[Host]) -> Iterator[Callable[[int], None]]:
    """A function that writes a script into a mount. The script is removed after the test."""
    path = "/srv/shared/var/setting.php"

    def write(value: int) -> None:
        # OPcache does not store a file that is younger than two seconds.
        nodes[0].check_output(f"echo '<?php return {value};' >{path}; touch --date='1 hour ago' {path}")

    yield write
    nodes[0].check_output("rm --force %s", path)


def opcache(node: Host) -> list[object]:
    """Return when OPcache started, and the value of a script in a mount."""
    return json.loads(node.check_output("curl -sf 'http://127.0.0.1:8080/health_check.php?opcache'"))


def test_an_unchanged_project_is_not_deployed(environment: Environment, shop: Path, nodes: list[Host]) -> None:
    (before,) = serving(nodes)
    result = environment.deploy(shop).to_dict()
    assert (result["changed"], result["instance"], result["steps"]) == (False, before, {})
    assert serving(nodes) == {before} and Path(result["journal"]).is_file()
    assert environment.plan_deploy(shop, full=True).steps


def test_only_changes_are_shipped_and_a_rollback_compiles_nothing(
    environment: Environment, shop: Path, nodes: list[Host], write_setting: Callable[[int], None]
) -> None:
    write_setting(1)
    before = [opcache(node) for node in nodes]
    assert {setting for _, setting in before} == {1}
    (shop / "filler/7").write_text("changed")
    messages: list[str] = []
    done = environment.deploy(shop, listener=lambda event: messages.append(getattr(event, "text", "")))
    assert any("the rest is unchanged" in message for message in messages), messages
    for node in nodes:
        data = f"/srv/releases/{done.plan.release}/app/filler"
        assert node.file(f"{data}/7").content_string == "changed"
        assert 0 < int(node.check_output(f"find {data} -type f -links 1 | wc -l")) < FILES / 2
    write_setting(2)
    environment.rollback(listener=print)
    assert [opcache(node) for node in nodes] == [[started, 2] for started, _ in before]
    assert environment.plan_deploy(shop).steps


@pytest.mark.usefixtures("environment")
def test_the_previous_release_stops_when_its_timer_elapses(nodes: list[Host]) -> None:
    for node in nodes:
        (unit,) = node.file(str(standby.FILE)).content_string.split()
        assert node.service(unit).is_running
        timers = node.check_output("systemctl list-units --plain --no-legend 'trivet-standby-*.timer'")
        (timer,) = (line.split()[0] for line in timers.splitlines())
        node.check_output("systemctl start --wait %s", timer.replace(".timer", ".service"))
        assert not node.service(unit).is_running and not node.file(str(standby.FILE)).exists
    leaves_nothing(nodes)
