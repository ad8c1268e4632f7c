# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for GlusterFS, including split-brain."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.faults.kinds import DATA, FROZEN_SECONDS, SERVICES, STOPPED_SECONDS, Daemon, Faults
from trivet.chaos.scenario import Act, FaultInjector, Scenario, Targets, Where, possible
from trivet.node.services.files.collect import RUN_DIRECTORY
from trivet.node.services.files.facts import FilesFacts
from trivet.node.specs.files import BRICK, MOUNT, VOLUME

SPLIT_FILE = "var/trivet-chaos-split-brain"
SPLIT_SECONDS = 30.0

# Give each brick different content and mark the other two copies as stale, so that no copy can be the heal source.
SPLIT_BRAIN_SCRIPT = """\
import os, struct, sys
volume, brick, name, number = *sys.argv[1:4], int(sys.argv[4])
path = os.path.join(brick, name)
with open(path, "r+b") as file:
    file.truncate(0)
    file.write(b"copy %d\\n" % number * (number + 1))
for other in {0, 1, 2} - {number}:
    os.setxattr(path, f"trusted.afr.{volume}-client-{other}", struct.pack(">3I", 1, 0, 0))
gfid = os.getxattr(path, "trusted.gfid").hex()
parts = gfid[:8], gfid[8:12], gfid[12:16], gfid[16:20], gfid[20:]
index = os.path.join(brick, ".glusterfs/indices/xattrop")
open(os.path.join(index, "-".join(parts)), "a").close()
"""


def corruption_scenarios() -> Iterator[Scenario]:
    yield Scenario(
        "files-split-brain",
        DATA,
        "put a file in split-brain, with different content on every brick",
        Where.ALL,
        _create_split_brain,
        limit=SPLIT_SECONDS,
        mend=_resolve_split_brain,
        human=True,
    )


def _create_split_brain(injector: FaultInjector, targets: Targets) -> None:
    injector.on(targets.victim, f"echo same >{injector.terms[MOUNT]}/{SPLIT_FILE}")
    for number, node in enumerate(targets.victims):
        arguments = f"{injector.terms[VOLUME]} {injector.terms[BRICK]} {SPLIT_FILE} {number}"
        injector.on(node, f"python3 - {arguments} <<'END'\n{SPLIT_BRAIN_SCRIPT}END")


def _resolve_split_brain(injector: FaultInjector, targets: Targets) -> None:
    volume = injector.terms[VOLUME]
    injector.on(
        targets.victim,
        f"brick=$(gluster volume info {volume} | sed -n 's/^Brick1: //p')\n"
        f'gluster volume heal {volume} split-brain source-brick "$brick" /{SPLIT_FILE}\n'
        f"rm -f {injector.terms[MOUNT]}/{SPLIT_FILE}",
    )


def brick_scenarios() -> Iterator[Scenario]:
    """Yield the scenarios for a brick, which has no systemd unit."""

    def scenario(kind: str, action: str, inject: Act, lasts: float = 0.0) -> Scenario:
        sentence = f"{action} the brick on {Where.QUIET}"
        return Scenario(
            name=f"{kind}-brick", group=SERVICES, sentence=sentence, where=Where.QUIET, inject=inject,
            lasts=lasts, mend=_start_brick, obstacle=_no_unit if kind == "disable" else possible,
        )  # fmt: skip

    yield scenario("kill", "send SIGKILL to", _signal_brick("KILL"))
    yield scenario("freeze", "send SIGSTOP to", _signal_brick("STOP"), FROZEN_SECONDS)
    yield scenario("stop", "stop", _signal_brick("TERM"), STOPPED_SECONDS)
    yield scenario("disable", "stop and disable", _signal_brick("TERM"))
    yield scenario("stop-older", "restart glusterd, and then stop", _stop_brick_after_glusterd_restart, STOPPED_SECONDS)


def _stop_brick_after_glusterd_restart(injector: FaultInjector, targets: Targets) -> None:
    """The brick registers with the new glusterd within 3 s. Its port is then listed twice, and outlives it."""
    injector.on(targets.victim, "systemctl restart glusterd && sleep 5")
    _signal_brick("TERM")(injector, targets)


def _brick_pids(injector: FaultInjector) -> str:
    return f"{RUN_DIRECTORY}/vols/{injector.terms[VOLUME]}/*.pid"


def _signal_brick(signal: str) -> Act:
    def act(injector: FaultInjector, targets: Targets) -> None:
        # Use the pid file, because other containers on this machine have brick processes with the same name.
        injector.on(
            targets.victim, f"for file in {_brick_pids(injector)}; do kill -{signal} $(cat $file) || true; done"
        )

    return act


def _start_brick(injector: FaultInjector, targets: Targets) -> None:
    injector.on(
        targets.victim, f"for file in {_brick_pids(injector)}; do kill -CONT $(cat $file) 2>/dev/null; done; true"
    )
    injector.on(targets.victim, f"gluster volume start {injector.terms[VOLUME]} force")


def _no_unit(_injector: FaultInjector) -> str | None:
    return "a brick has no unit to disable; glusterd starts it"


FAULTS = Faults(
    daemons=(
        # The bricks are in glusterd's cgroup, but run independently of it.
        Daemon("glusterd", "the GlusterFS management daemon", "glusterd.service", whole=False),
        Daemon("mount", "the shared volume's mount", "trivet-shared.service"),
    ),
    processes=brick_scenarios,
    damages=corruption_scenarios,
    serves=lambda facts: facts.of(FilesFacts).writable,
)
