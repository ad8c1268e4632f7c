# SPDX-License-Identifier: GPL-3.0-or-later
"""Branch environments on three grid machines: placement, isolation, and the loss of a machine.

The tests build on one another, from the first push to the power cut.
"""

from __future__ import annotations

import time

from tests.failures.commands import incus
from tests.members.conftest import Site, until
from trivet.branches.grid_hosts import INCUS_PORT
from trivet.branches.images import DATABASE
from trivet.containers.power import power_off

BRANCHES = ("main", "near", "far")


def test_push_is_served_through_the_router(site: Site) -> None:
    assert set(site.states().values()) == {"up"}
    assert site.page(site.info("main")["host"]) == "first 1"


def test_branch_is_placed_with_its_parent(site: Site) -> None:
    site.trivet("environment", "create", "near", "main")
    assert site.machine("near") == site.machine("main")
    assert site.page(site.info("near")["host"]) == "first 2"


def test_branch_is_placed_elsewhere_without_capacity(site: Site) -> None:
    home = site.machine("main")
    with site.memory_taken(home, 800):
        output = site.trivet("environment", "create", "far", "main")
    assert f"{home} has no capacity for another environment; using {site.machine('far')}" in output
    assert site.machine("far") != home
    assert site.page(site.info("far")["host"]) == "first 2"


def test_environments_are_isolated_across_machines(site: Site) -> None:
    near, far = site.info("near"), site.info("far")
    addresses = {name: f"10.87.{details['index']}" for name, details in (("near", near), ("far", far))}
    assert site.reaches("far", f"{addresses['far']}.12", DATABASE.port)
    assert not site.reaches("far", f"{addresses['near']}.12", DATABASE.port)
    assert not site.reaches("far", f"{addresses['near']}.11", 8080)
    assert not site.reaches("near", f"{addresses['far']}.11", 8080)
    for node in site.clone.lab.grid_machines:
        # Prove that the machine's SSH port is open: a node can connect to it.
        assert (
            incus("exec", site.clone.lab.nodes[0].name, "--", "bash", "-c", f"echo >/dev/tcp/{node.address}/22") == ""
        )
        for port in (22, 80, INCUS_PORT):
            assert not site.reaches("far", node.address, port)


def test_only_the_first_machine_reaches_applications_and_incus(site: Site) -> None:
    branch = away(site)
    assert site.reaches_page(site.first, branch)
    home = site.machine(branch)
    other = next(name for name in site.machines if name not in (site.first, home))
    assert not site.reaches_page(other, branch)
    address = next(node.address for node in site.clone.lab.grid_machines if node.name == home)
    script = f"timeout 3 bash -c 'echo >/dev/tcp/{address}/{INCUS_PORT}' && echo reached || echo refused"
    assert "reached" in incus("exec", site.first, "--", "sh", "-c", script)
    assert "refused" in incus("exec", other, "--", "sh", "-c", script)


def test_evacuation_moves_all_environments(site: Site) -> None:
    home = site.machine("main")
    pages = {name: site.page(site.info(name)["host"]) for name in ("main", "near")}
    site.trivet("environment", "snapshot", "create", "main", "kept")
    output = site.trivet("grid", "evacuate", home)
    assert f"moving main from {home} to" in output
    assert site.states()[home] == "evacuated"
    assert home not in {site.machine(name) for name in BRANCHES}
    assert {name: site.page(site.info(name)["host"]) for name in pages} == pages
    assert "kept" in site.trivet("environment", "snapshot", "list", "main")
    assert "trivet-main-" not in site.incus(home, "project", "list", "--format", "csv")
    site.trivet("grid", "restore", home)
    assert site.states()[home] == "up"


def away(site: Site) -> str:
    """Return a branch that is not on the first machine, which hosts Git and the router."""
    if all(site.machine(name) == site.first for name in BRANCHES):
        site.trivet("grid", "evacuate", site.first)
        site.trivet("grid", "restore", site.first)
    return next(name for name in BRANCHES if site.machine(name) != site.first)


def test_lost_machine_does_not_affect_the_others(site: Site) -> None:
    lost = away(site)
    home, host = site.machine(lost), site.info(lost)["host"]
    others = {site.info(name)["host"] for name in BRANCHES if site.machine(name) != home}
    pages = {name: site.page(name) for name in others}
    site.inside(lost, "echo kept >var/early")
    site.trivet("grid", "replicate")
    site.inside(lost, "echo gone >var/late")
    power_off(home)
    try:
        assert {name: site.page(name) for name in others} == pages
        began = time.monotonic()
        assert "lost" in site.trivet("environment", "list")
        assert time.monotonic() - began < 10
        output = site.trivet("environment", "redeploy", lost, code=2)
        assert f"{lost} runs on {home}, which is unreachable" in output
        assert "add --yes" in site.trivet("grid", "evacuate", home, code=2)
        output = site.trivet("grid", "evacuate", home, "--yes")
        assert "with data from" in output and "later changes are lost" in output
        assert site.page(host).startswith("first")
        assert site.inside(lost, "cat var/early; ls var").split("\n")[0] == "kept"
        assert "late" not in site.inside(lost, "ls var")
    finally:
        incus("start", home)
        until(lambda: site.states()[home] != "lost", 120)
    site.trivet("grid", "restore", home)
    assert f"trivet-{lost}-" not in site.incus(home, "project", "list", "--format", "csv")


def test_restarted_machine_starts_its_environments(site: Site) -> None:
    branch = away(site)
    home, host = site.machine(branch), site.info(branch)["host"]
    page = site.page(host)
    incus("restart", "--force", home)
    until(lambda: site.states()[home] == "up" and site.page(host) == page, 300)


def test_deleted_branch_leaves_no_resources(site: Site) -> None:
    for name in ("near", "far"):
        site.trivet("environment", "delete", name, "--yes")
    for machine in site.machines:
        listing = site.incus(machine, "project", "list", "--format", "csv") + site.incus(machine, "network", "list")
        assert not [line for line in listing.splitlines() if "near-" in line or "far-" in line]
