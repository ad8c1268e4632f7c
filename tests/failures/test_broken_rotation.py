# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults during a rollout: it halts, reports the cause and the next command, and can be resumed."""

from __future__ import annotations

import os
import shlex
import shutil
import stat
import subprocess
import time
from pathlib import Path

import pytest

from tests.failures.commands import Run, describe_failures, healthy, incus, measure, on, record, sizes
from trivet.api import Environment
from trivet.chaos.injector import LabFaultInjector
from trivet.containers.power import power_off
from trivet.machines.lab import LabState
from trivet.node.specs.service_spec import SettingValues
from trivet.probe import ProbeReport

NETWORK_LOST_SECONDS = 60
ROOM_MIB = 100
HEALTHY_SECONDS = 300


def check(report: ProbeReport, lab: LabState, size: str, scenario: str) -> None:
    """Check the end of a scenario in which two nodes stayed up."""
    record(scenario, report)
    assert report.total.failures == 0, describe_failures(report)
    check_end(report, lab, size)


def check_end(report: ProbeReport, lab: LabState, size: str) -> None:
    """Check the end of any scenario."""
    assert report.orders.verified and report.orders.found == report.orders.acknowledged > 0
    assert healthy(lab.name)
    target = LabState.load(lab.name).node_size(size)
    assert sizes(lab.name) == {(target.cpus, target.memory_mib)}
    assert Environment.load(lab.name).rotations().status()["state"] in ("done", "rolled back")


def halted(run: Run, *words: str) -> None:
    """Assert that the run halted, and that its error contains the words and the next command."""
    assert run.ended() == 2, run.events[-5:]
    for word in (*words, "rollout"):
        assert word in run.error, run.error


def wait_until_two_serve(env: str) -> None:
    """Wait until the status is no longer broken. It cannot be healthy, because the current node is still drained."""
    deadline = time.monotonic() + HEALTHY_SECONDS
    while subprocess.run(["trivet", "status", env, "--fresh"], capture_output=True, timeout=120).returncode not in (
        0,
        1,
    ):
        assert time.monotonic() < deadline, f"{env} is still broken: trivet status {env}"
        time.sleep(2)


@pytest.mark.piece(number=4)
def test_resumes_after_machine_provider_and_service_failures(
    environment: Environment, lab: LabState, size: str, tmp_path: Path
) -> None:
    """One fault at each node of a rollout. Each is fixed manually, and the rollout is resumed."""

    def work() -> None:
        # Before the rollout starts: it changes the containers' settings too, and Incus refuses concurrent changes.
        for node in lab.nodes:
            incus("config", "set", node.name, "raw.lxc=lxc.mount.entry = /nonexistent mnt none bind 0 0")
        run = Run("upscale", lab.name, "--size", size, "--yes")
        does_not_boot(run)
        run = Run("rollout", "resume", lab.name, environment={"PATH": failing_provider(tmp_path)})
        fails_half_way(run)
        run = Run("rollout", "resume", lab.name)
        does_not_come_back(run)
        run = Run("rollout", "resume", lab.name)
        assert run.ended() == 0, run.error

    def does_not_boot(run: Run) -> None:
        first = run.until("step begins", step="stop")["node"]
        halted(run, f"{first}: resize: ")
        for node in lab.nodes:
            incus("config", "unset", node.name, "raw.lxc")

    def fails_half_way(run: Run) -> None:
        node = run.until("step begins", step="hand over")["node"]
        halted(run, f"{node}: resize: ", "quota exceeded")

    def does_not_come_back(run: Run) -> None:
        node = run.until("step begins", step="drain")["node"]
        on(node, "systemctl mask nginx")
        halted(run, node, "nginx")
        assert "start" in run.error or "readiness check" in run.error
        on(node, "systemctl unmask nginx")

    report = measure(environment, work)
    check(report, lab, size, "a machine does not boot; the provider fails half-way; a service does not start")


def failing_provider(folder: Path) -> str:
    """Return a PATH with an ``incus`` wrapper that fails from the second resize on."""
    real = shutil.which("incus")
    program, mark = folder / "incus", folder / "asked"
    program.write_text(
        "#!/bin/sh\n"
        'case "$*" in *limits.cpu=*)\n'
        f'  if [ -e {mark} ]; then echo "Error: quota exceeded" >&2; exit 1; fi\n'
        f"  touch {mark};;\n"
        "esac\n"
        f'exec {real} "$@"\n'
    )
    program.chmod(program.stat().st_mode | stat.S_IXUSR)
    return f"{folder}:{os.environ['PATH']}"


@pytest.mark.piece(number=5)
def test_survives_a_state_transfer_a_full_disk_and_a_network_loss(
    environment: Environment, lab: LabState, size: str
) -> None:
    """The first fault needs no intervention. After the other two, the rollout is resumed."""
    transfers: list[str] = []

    def work() -> None:
        run = Run("upscale", lab.name, "--size", size, "--yes")
        needs_a_whole_transfer(run)
        has_no_room(run)
        run = Run("rollout", "resume", lab.name)
        loses_its_network(run)

    def needs_a_whole_transfer(run: Run) -> None:
        node = run.until("step begins", step="drain")["node"]
        at_next_boot(node, "cd /var/lib/mysql && rm -f grastate.dat gvwstate.dat galera.cache")
        run.until("step ends", node=node, step="soak")
        transfers.append(on(node, "journalctl -b --no-pager"))

    def has_no_room(run: Run) -> None:
        # Set the limit early: it rescans the storage pool, which can take longer than the stop step.
        node = run.until("step begins", step="hand over")["node"]
        LabFaultInjector(lab, SettingValues()).limit_disk(node, ROOM_MIB)
        at_next_boot(node, "dd if=/dev/zero of=/ballast bs=1M count=4096; cat /dev/zero >>/ballast")
        halted(run, node, "start", "quota exceeded")
        LabFaultInjector(lab, SettingValues()).limit_disk(node, None)
        on(node, "rm -f /ballast")

    def loses_its_network(run: Run) -> None:
        run.until("step ends", step="soak")
        node = run.until("step begins", step="stop")["node"]
        with_network_lost(lab, NETWORK_LOST_SECONDS)
        if run.ended() != 0:
            assert node in run.error and "rollout" in run.error, run.error
            run = Run("rollout", "resume", lab.name)
            assert run.ended() == 0, run.error

    report = measure(environment, work)
    assert "mariabackup SST completed on joiner" in transfers[0]
    check(report, lab, size, "SST instead of IST; disk full; the runner loses its network for 60 s")


def at_next_boot(node: str, script: str) -> None:
    """Run a script once, before the node sizes and starts its services."""
    unit = "/etc/systemd/system/fault.service"
    link = "/etc/systemd/system/sysinit.target.wants/fault.service"
    text = (
        "[Unit]\nDefaultDependencies=no\nAfter=local-fs.target\nBefore=trivet-sizing.service\n"
        f"[Service]\nType=oneshot\nExecStart=-/bin/sh -c 'rm {link}; {script}'\n"
    )
    on(node, f"printf %s {shlex.quote(text)} >{unit} && ln -s {unit} {link}")


def hang_next_database_start(node: str) -> None:
    """Restart MariaDB. This one start never ends and ignores SIGTERM, as a server does that gets it while joining."""
    directory, marker = "/run/systemd/system/mariadb.service.d", "/run/hang-next-start"
    text = f"[Service]\nExecStartPre=+-/bin/sh -c 'rm {marker} && trap \"\" TERM && sleep infinity'\n"
    on(node, "systemctl stop --no-block mariadb; systemctl kill --signal=KILL mariadb; systemctl stop mariadb")
    on(node, f"mkdir -p {directory} && printf %s {shlex.quote(text)} >{directory}/hang.conf && touch {marker}")
    on(node, "systemctl daemon-reload && systemctl start --no-block mariadb")


def with_network_lost(lab: LabState, seconds: float) -> None:
    """Drop all SSH packets from this machine to the nodes. Client traffic is not affected."""
    rules = f"""table inet trivet_failures {{
        chain output {{
            type filter hook output priority 0
            ip daddr {lab.subnet} tcp dport 22 drop
        }}
    }}"""
    subprocess.run(["nft", rules], check=True, timeout=10)
    try:
        time.sleep(seconds)
    finally:
        subprocess.run(["nft", "delete table inet trivet_failures"], check=True, timeout=10)


@pytest.mark.piece(number=6)
def test_halts_and_rolls_back_when_another_node_dies(environment: Environment, lab: LabState, size: str) -> None:
    """The rollout halts and names the dead node. Once that node is back, the rollout is rolled back.

    The remaining node has no Galera quorum, so the current node cannot join and stays drained. The rollback has to stop
    its MariaDB during a start that hangs.
    """
    before = LabState.load(lab.name).size

    def work() -> None:
        run = Run("upscale", lab.name, "--size", size, "--yes")
        node = run.until("step begins", step="resize")["node"]
        dead = next(other.name for other in lab.nodes if other.name != node)
        power_off(dead)
        halted(run, dead)
        status = subprocess.run(["trivet", "status", lab.name], capture_output=True, text=True, timeout=120)
        assert status.returncode == 2 and dead in status.stdout
        assert "stays drained" in run.error, run.error
        hang_next_database_start(node)
        incus("start", dead)
        wait_until_two_serve(lab.name)
        assert on(node, "systemctl show --property=SubState --value mariadb").strip() == "start-pre"
        run = Run("rollout", "rollback", lab.name, "--yes")
        assert run.ended() == 0, run.error

    report = measure(environment, work)
    # Requests may fail while only one node is up. These failures are recorded, but not asserted.
    record("another node dies during the rotation, then rollback", report)
    check_end(report, lab, before)


@pytest.mark.piece(number=3)
def test_halts_before_the_next_node_if_the_search_engine_does_not_start(
    environment: Environment, lab: LabState
) -> None:
    """The node serves without its search engine. No other node is stopped until it is fixed."""
    first, second = (node.name for node in lab.nodes[:2])
    options = "/etc/opensearch/jvm.options.d/wrong.options"

    def work() -> None:
        run = Run("node", "restart", lab.name, "--node", first, "--node", second, "--yes")
        node = run.until("step begins", step="drain")["node"]
        on(node, f"echo -XX:+NoSuchOption >{options}")
        halted(run, f"{node}: stabilization", "search", "the node is back in service")
        assert [event["node"] for event in run.events if event.get("step") == "stop"] == [node, node]
        assert on(node, "ls /var/lib/trivet/drain").split() == ["search"]
        assert not any("release their database locks" in event.get("text", "") for event in run.events)
        on(node, f"rm {options}")
        run = Run("rollout", "resume", lab.name)
        assert run.ended() == 0, run.error

    check(measure(environment, work), lab, LabState.load(lab.name).size, "a search engine does not start")
