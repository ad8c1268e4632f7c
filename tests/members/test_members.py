# SPDX-License-Identifier: GPL-3.0-or-later
"""Branch environments on a grid of three machines: where they go, what they reach, and what a lost machine takes along.

The tests build on one another, from the first push to the power cut.
"""

from __future__ import annotations

import time

from tests.failures.commands import incus
from tests.members.conftest import Site, until
from trivet.branches.grid_hosts import INCUS_PORT
from trivet.branches.images import DATABASE

BRANCHES = ("main", "near", "far")


def test_a_push_is_served_through_the_router(site: Site) -> None:
    assert set(site.states().values()) == {"up"}
    assert site.page(site.info("main")["host"]) == "first 1"


def test_a_branch_lives_beside_its_parent(site: Site) -> None:
    site.trivet("environment", "create", "near", "main")
    assert site.machine("near") == site.machine("main")
    assert site.page(site.info("near")["host"]) == "first 2"


def test_a_branch_goes_to_another_machine_when_there_is_no_room(site: Site) -> None:
    home = site.machine("main")
    with site.memory_taken(home, 800):
        told = site.trivet("environment", "create", "far", "main")
    assert f"{home} has no capacity for another environment; using {site.machine('far')}" in told
    assert site.machine("far") != home
    assert site.page(site.info("far")["host"]) == "first 2"


def test_environments_are_kept_apart_over_machines(site: Site) -> None:
    near, far = site.info("near"), site.info("far")
    addresses = {name: f"10.87.{found['index']}" for name, found in (("near", near), ("far", far))}
    assert site.reaches("far", f"{addresses['far']}.12", DATABASE.port)
    assert not site.reaches("far", f"{addresses['near']}.12", DATABASE.port)
    assert not site.reaches("far", f"{addresses['near']}.11", 8080)
    assert not site.reaches("near", f"{addresses['far']}.11", 8080)
    for node in site.clone.lab.grid_machines:
        # SSH of the machine is there: this one reaches it.
        assert (
            incus("exec", site.clone.lab.nodes[0].name, "--", "bash", "-c", f"echo >/dev/tcp/{node.address}/22") == ""
        )
        for port in (22, 80, INCUS_PORT):
            assert not site.reaches("far", node.address, port)


def test_the_first_machine_alone_reaches_applications_and_incus(site: Site) -> None:
    branch = away(site)
    assert site.reaches_page(site.first, branch)
    home = site.machine(branch)
    other = next(name for name in site.machines if name not in (site.first, home))
    assert not site.reaches_page(other, branch)
    address = next(node.address for node in site.clone.lab.grid_machines if node.name == home)
    script = f"timeout 3 bash -c 'echo >/dev/tcp/{address}/{INCUS_PORT}' && echo reached || echo refused"
    assert "reached" in incus("exec", site.first, "--", "sh", "-c", script)
    assert "refused" in incus("exec", other, "--", "sh", "-c", script)


def test_an_evacuated_machine_has_no_environment_left(site: Site) -> None:
    home = site.machine("main")
    pages = {name: site.page(site.info(name)["host"]) for name in ("main", "near")}
    site.trivet("environment", "snapshot", "create", "main", "kept")
    told = site.trivet("grid", "evacuate", home)
    assert f"moving main from {home} to" in told
    assert site.states()[home] == "evacuated"
    assert home not in {site.machine(name) for name in BRANCHES}
    assert {name: site.page(site.info(name)["host"]) for name in pages} == pages
    assert "kept" in site.trivet("environment", "snapshot", "list", "main")
    assert "trivet-main-" not in site.incus(home, "project", "list", "--format", "csv")
    site.trivet("grid", "restore", home)
    assert site.states()[home] == "up"


def away(site: Site) -> str:
    """A branch that does not live on the first machine, which keeps Git and the router."""
    if all(site.machine(name) == site.first for name in BRANCHES):
        site.trivet("grid", "evacuate", site.first)
        site.trivet("grid", "restore", site.first)
    return next(name for name in BRANCHES if site.machine(name) != site.first)


def test_a_lost_machine_takes_no_other_along(site: Site) -> None:
    lost = away(site)
    home, host = site.machine(lost), site.info(lost)["host"]
    others = {site.info(name)["host"] for name in BRANCHES if site.machine(name) != home}
    pages = {name: site.page(name) for name in others}
    site.inside(lost, "echo kept >var/early")
    site.trivet("grid", "replicate")
    site.inside(lost, "echo gone >var/late")
    incus("stop", "--force", home)
    try:
        assert {name: site.page(name) for name in others} == pages
        began = time.monotonic()
        assert "lost" in site.trivet("environment", "list")
        assert time.monotonic() - began < 10
        told = site.trivet("environment", "redeploy", lost, code=2)
        assert f"{lost} runs on {home}, which is unreachable" in told
        assert "add --yes" in site.trivet("grid", "evacuate", home, code=2)
        told = site.trivet("grid", "evacuate", home, "--yes")
        assert "with data from" in told and "later changes are lost" in told
        assert site.page(host).startswith("first")
        assert site.inside(lost, "cat var/early; ls var").split("\n")[0] == "kept"
        assert "late" not in site.inside(lost, "ls var")
    finally:
        incus("start", home)
        until(lambda: site.states()[home] != "lost", 120)
    site.trivet("grid", "restore", home)
    assert f"trivet-{lost}-" not in site.incus(home, "project", "list", "--format", "csv")


def test_a_machine_that_comes_back_starts_its_environments(site: Site) -> None:
    branch = away(site)
    home, host = site.machine(branch), site.info(branch)["host"]
    page = site.page(host)
    incus("restart", "--force", home)
    until(lambda: site.states()[home] == "up" and site.page(host) == page, 300)


def test_nothing_of_a_branch_stays_behind(site: Site) -> None:
    for name in ("near", "far"):
        site.trivet("environment", "delete", name, "--yes")
    for machine in site.machines:
        said = site.incus(machine, "project", "list", "--format", "csv") + site.incus(machine, "network", "list")
        assert not [line for line in said.splitlines() if "near-" in line or "far-" in line]
