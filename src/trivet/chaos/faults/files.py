# SPDX-License-Identifier: GPL-3.0-or-later
"""Faults for GlusterFS, including split-brain."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.chaos.faults.kinds import DATA, FROZEN_SECONDS, SERVICES, STOPPED_SECONDS, Daemon, Faults
from trivet.chaos.scenario import Act, FaultInjector, Scenario, Targets, Where, possible
from trivet.node.services.files.collect import RUN_DIRECTORY
from trivet.node.specs.files import BRICK, MOUNT, VOLUME

SPLIT_FILE = "var/trivet-chaos-split-brain"
SPLIT_SECONDS = 30.0

# Give each brick different content and mark the other two copies as stale, so that no copy can be the heal source.
SPLIT = """\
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


def damages() -> Iterator[Scenario]:
    yield Scenario(
        "files-split-brain",
        DATA,
        "put a file in split-brain, with different content on every brick",
        Where.ALL,
        _split,
        limit=SPLIT_SECONDS,
        mend=_choose,
        human=True,
    )


def _split(ground: FaultInjector, aim: Targets) -> None:
    ground.on(aim.victim, f"echo same >{ground.terms[MOUNT]}/{SPLIT_FILE}")
    for number, node in enumerate(aim.victims):
        arguments = f"{ground.terms[VOLUME]} {ground.terms[BRICK]} {SPLIT_FILE} {number}"
        ground.on(node, f"python3 - {arguments} <<'END'\n{SPLIT}END")


def _choose(ground: FaultInjector, aim: Targets) -> None:
    volume = ground.terms[VOLUME]
    ground.on(
        aim.victim,
        f"brick=$(gluster volume info {volume} | sed -n 's/^Brick1: //p')\n"
        f'gluster volume heal {volume} split-brain source-brick "$brick" /{SPLIT_FILE}\n'
        f"rm -f {ground.terms[MOUNT]}/{SPLIT_FILE}",
    )


def processes() -> Iterator[Scenario]:
    """Yield the scenarios for a brick, which has no systemd unit."""

    def scenario(kind: str, words: str, inject: Act, lasts: float = 0.0) -> Scenario:
        sentence = f"{words} the brick on {Where.QUIET}"
        return Scenario(
            name=f"{kind}-brick", group=SERVICES, sentence=sentence, where=Where.QUIET, inject=inject,
            lasts=lasts, mend=_brick_starts, obstacle=_no_unit if kind == "disable" else possible,
        )  # fmt: skip

    yield scenario("kill", "send SIGKILL to", _brick("KILL"))
    yield scenario("freeze", "send SIGSTOP to", _brick("STOP"), FROZEN_SECONDS)
    yield scenario("stop", "stop", _brick("TERM"), STOPPED_SECONDS)
    yield scenario("disable", "stop and disable", _brick("TERM"))


def _brick_pids(ground: FaultInjector) -> str:
    return f"{RUN_DIRECTORY}/vols/{ground.terms[VOLUME]}/*.pid"


def _brick(signal: str) -> Act:
    def act(ground: FaultInjector, aim: Targets) -> None:
        # Use the pid file, because other containers on this machine have brick processes with the same name.
        ground.on(aim.victim, f"for file in {_brick_pids(ground)}; do kill -{signal} $(cat $file) || true; done")

    return act


def _brick_starts(ground: FaultInjector, aim: Targets) -> None:
    ground.on(aim.victim, f"for file in {_brick_pids(ground)}; do kill -CONT $(cat $file) 2>/dev/null; done; true")
    ground.on(aim.victim, f"gluster volume start {ground.terms[VOLUME]} force")


def _no_unit(_ground: FaultInjector) -> str | None:
    return "a brick has no unit to disable; glusterd starts it"


FAULTS = Faults(
    daemons=(
        # The bricks are in glusterd's cgroup, but run independently of it.
        Daemon("glusterd", "the GlusterFS management daemon", "glusterd.service", whole=False),
        Daemon("mount", "the shared volume's mount", "trivet-shared.service"),
    ),
    processes=processes,
    damages=damages,
)
