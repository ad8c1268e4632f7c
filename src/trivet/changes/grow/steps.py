# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a growth. Each is idempotent."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING

from trivet.changes.grow import inventory
from trivet.changes.grow.plan import GrowPlan, Step
from trivet.changes.grow.rented import is_rented, provisioner
from trivet.changes.run.remote import log_roles
from trivet.changes.scaling.steps import ScalingSteps
from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.ansible import run_playbook
from trivet.machines.remote import Nodes
from trivet.model import Node
from trivet.node.common.wait import attempts
from trivet.node.specs import files, redis
from trivet.node.specs.files import GLUSTERD_DIRECTORY
from trivet.node.specs.host import GROWING_FILE
from trivet.node.specs.web import NGINX_PORT

if TYPE_CHECKING:
    from trivet.machines.providers.hetzner.provisioning import HetznerProvisioner

COPY_SECONDS = 24 * 3600.0
"""The limit for copying the database or the files."""
READY_SECONDS = 120.0
REJOIN_SECONDS = 600.0
LOCK_SECONDS = 240.0
LOCKED = re.compile("Another transaction|Locking failed")
POLL_SECONDS = 2.0
RECONNECT_SECONDS = 5.0
"""Mounts, bricks and peers try to reconnect to glusterd every 3 s."""
DISCONNECTED = "-"
"""What GlusterFS prints as the number of entries of a brick that is down."""
MARKER = str(GROWING_FILE.default)
STOP_SERVICES = """
for unit in trivet-shared trivet-glusterfs-bricks glusterd redis-sentinel redis-cache redis-session mariadb; do
  systemctl cat "$unit.service" >/dev/null 2>&1 || continue
  systemctl disable --now "$unit.service" || exit
done
"""
IF_PEER = f'[ -f "{GLUSTERD_DIRECTORY}/peers/$1" ] || exit 0; '
"""Limits a script to a node that has joined the pool. The arguments are the first node's UUID and the volume."""
STOP_PEER = IF_PEER + "systemctl kill glusterd; systemctl stop glusterd"
"""The kill also stops a brick."""
RESET_PEER = IF_PEER + f'cd {GLUSTERD_DIRECTORY} && rm -rf "vols/$2" && sync vols && rm peers/*'
RESET_SENTINEL = '"$(command -v redis-cli || command -v valkey-cli)" -e -h "$1" -p "$2" SENTINEL RESET "*"'


class GrowSteps:
    """Runs the steps. ``nodes`` follows the inventory, which the first step and an abort change."""

    def __init__(self, nodes: Nodes, plan: GrowPlan, owner: str, log: Callable[[str, str], None]) -> None:
        self.nodes = nodes
        self._plan = plan
        self._owner = owner
        self._log = log
        self._has_begun = False
        self._first = nodes.environment.nodes[0]
        self._volume = nodes.environment.terms[files.VOLUME]
        self._new_bricks = [f"{node.address}:{nodes.environment.terms[files.BRICK]}" for node in plan.nodes]

    @property
    def _new(self) -> tuple[Node, ...]:
        return self.nodes.environment.nodes[1:]

    def apply(self, step: Step) -> None:
        special = {
            Step.CREATE: self._create,
            Step.INSTALL: self._install,
            Step.FILES: self._copy_files,
            Step.RELEASES: self._start_application,
            Step.CONVERGE: self._converge,
            Step.HEALTH: self._check_health,
            Step.DETACH: self._detach,
            Step.REVERT: self._revert,
        }
        if not self._has_begun and step in self._plan.steps and step is not Step.HEALTH:
            self._wait_for_members(self._plan.steps[: self._plan.steps.index(step)])
        self._has_begun = True
        special.get(step, lambda: self._playbook(f"grow/{step}.yml"))()

    def _wait_for_members(self, finished: Sequence[Step]) -> None:
        """Wait for the services of an earlier run, because a new node may still be booting."""
        if Step.DATABASE in finished:
            self._playbook("grow/rejoin.yml", grow_finished_steps=[step.value for step in finished])
        if Step.FILES in finished:
            self._wait(self._heal, REJOIN_SECONDS, "the bricks to heal")

    def _add_to_inventory(self) -> None:
        self._run([self._first], "touch", MARKER)
        self.nodes = self.nodes.of(inventory.add_nodes(self.nodes.environment, self._plan))

    def _provisioner(self) -> HetznerProvisioner:
        return provisioner(self.nodes.environment, partial(self._log, self.nodes.environment.provider))

    def _create(self) -> None:
        self._add_to_inventory()
        self._provisioner().create_servers()

    def _install(self) -> None:
        self._add_to_inventory()
        self._playbook("grow/install.yml")
        self._run(self._new, "touch", MARKER)

    def _copy_files(self) -> None:
        """With a quorum, a file that only the first brick has would be unavailable. Only that node has a mount yet."""
        self._discard_partial_join(needs_new_nodes=True)
        if not self._has_new_bricks():
            # An abort compares the start of the first brick with this time.
            self._run([self._first], "touch", MARKER)
        self._gluster("volume", "set", self._volume, "cluster.quorum-type", "none")
        self._playbook("grow/files.yml")
        self._wait(self._missing_files, COPY_SECONDS, "the shared files")
        self._gluster("volume", "set", self._volume, "cluster.quorum-type", "auto")

    def _has_new_bricks(self) -> bool:
        return self._new_bricks[0] in self._gluster("volume", "info", self._volume).split()

    def _discard_partial_join(self, *, needs_new_nodes: bool) -> None:
        """Undo a join that was interrupted before the first node stored the new bricks.

        If a node fails during add-brick, the others keep the bricks in memory only, and not marked as empty. The next
        change of the volume would store them, and a restart of glusterd discards them. The new nodes also leave the
        pool: their copies of the volume may differ, and glusterd rejects such a peer.
        """
        if self._has_stored_new_bricks():
            return
        (uuid,) = self._run([self._first], "sed", "-n", "s/^UUID=//p", f"{GLUSTERD_DIRECTORY}/glusterd.info")

        def on_peers(script: str) -> None:
            command = ["sh", "-c", script, "sh", uuid.strip(), self._volume]
            if needs_new_nodes:
                self._run(self._new, *command, timeout=READY_SECONDS)
            else:
                self.nodes.run_on(self._new, command, timeout=READY_SECONDS)

        on_peers(STOP_PEER)
        if self._has_new_bricks() or self._is_new_node_unreachable():
            self._restart_glusterd()
        # The add-brick of a killed controller may have finished meanwhile.
        if not self._has_stored_new_bricks():
            self._detach_peers()
            on_peers(RESET_PEER)

    def _is_new_node_unreachable(self) -> bool:
        """After a power loss, glusterd may consider a peer connected for minutes. Its commands then time out."""
        return any(result.code != 0 for result in self.nodes.run_on(self._new, ["true"], timeout=RECONNECT_SECONDS))

    def _restart_glusterd(self) -> None:
        """The brick keeps running. The mount must reconnect, or it would miss the next change of the volume."""
        self._run([self._first], "systemctl", "restart", "glusterd", timeout=READY_SECONDS)
        time.sleep(RECONNECT_SECONDS)

    def _has_stored_new_bricks(self) -> bool:
        return (
            "count=1"
            not in self._run([self._first], "cat", f"{GLUSTERD_DIRECTORY}/vols/{self._volume}/info")[0].split()
        )

    def _detach_peers(self) -> None:
        peers = self._gluster("pool", "list").split()
        for node in self._plan.nodes:
            if node.address in peers or node.name in peers:
                self._gluster("peer", "detach", node.address, "force")

    def _missing_files(self) -> str:
        """Heal, and then count: no pending heal alone would also describe a brick that was never marked as empty."""
        self._run(self.nodes.environment.nodes, "systemctl", "is-active", "glusterd")
        if problem := self._heal():
            return problem
        before, copies, after = (self._count_files(nodes) for nodes in ([self._first], self._new, [self._first]))
        missing = min(*before, *after) - min(copies)
        return f"a new node lacks {missing} files" if missing > 0 else ""

    def _heal(self) -> str:
        try:
            self.nodes.agent(self._first, "files", "heal", "--timeout", "30", timeout=300)
        except RemoteError as error:
            return error.message
        return ""

    def _count_files(self, nodes: Sequence[Node]) -> list[int]:
        script = 'find "$1" -ignore_readdir_race -path "$1/.glusterfs" -prune -o -printf . | wc -c'
        brick = str(self.nodes.environment.terms[files.BRICK])
        return [int(output) for output in self._run(nodes, "sh", "-c", script, "sh", brick, timeout=3600)]

    def _start_application(self) -> None:
        self._playbook("grow/releases.yml")
        self._wait(self._differing_page, READY_SECONDS, "real pages from the new nodes")

    def _differing_page(self) -> str:
        """Compare with the first node, because a shop may redirect its home page, or not be deployed yet."""
        environment = self.nodes.environment
        for path in ("/", environment.application.health_page) if environment.application else ("/",):
            statuses = {}
            for node in environment.nodes:
                url = f"http://{node.address}:{environment.terms[NGINX_PORT]}{path}"
                curl = ["curl", "--noproxy", "*", "-s", "-o", "/dev/null", "-m", "20", "-w", "%{http_code}"]
                statuses[node.name] = self.nodes.run(
                    self._first, [*curl, "-H", f"Host: {environment.domain}", url]
                ).output
            if len(set(statuses.values())) > 1:
                return f"{path} has status " + ", ".join(f"{status} on {name}" for name, status in statuses.items())
        return ""

    def _converge(self) -> None:
        self._playbook("site.yml")
        if is_rented(self.nodes.environment):
            self._provisioner().admit_servers()
        self._run(self.nodes.environment.nodes, "rm", "-f", MARKER)

    def _check_health(self) -> None:
        ScalingSteps(self.nodes.environment, self.nodes, (), self._owner, self._log).check_health()

    def _detach(self) -> None:
        """Make the first node independent of the new ones, and stop those. They may be unreachable."""
        self._remove_bricks()
        if is_rented(self.nodes.environment):
            for node in self._new:
                self._provisioner().remove_server(node)
            return
        for result in self.nodes.run_on(self._new, ["sh", "-c", STOP_SERVICES], timeout=600):
            if result.code != 0:
                self._log(result.node, f"its services were not stopped: {result.error or result.reason}")

    def _remove_bricks(self) -> None:
        """The volume needs a majority of its bricks, so they go before their services stop."""
        self._discard_partial_join(needs_new_nodes=False)
        if self._has_new_bricks():
            self._wait(self._unhealed_on_first_node, COPY_SECONDS, "the first node to have every file")
            if self._is_new_node_unreachable():
                self._restart_glusterd()
            self._gluster("volume", "remove-brick", self._volume, "replica", "1", *self._new_bricks, "force")
        self._detach_peers()

    def _unhealed_on_first_node(self) -> str:
        """Describe the changes that only the new bricks may have, because the first one was down."""
        summary = self._gluster("volume", "heal", self._volume, "info", "summary", timeout=3600)
        first, *new = re.findall(r"Total Number of entries: (\S+)", summary) or [DISCONNECTED]
        if first == DISCONNECTED:
            raise ChangeHalted(f"the brick of {self._first.name} is down: run `systemctl restart glusterd` there")
        pending = [count for count in new if count not in ("0", DISCONNECTED)]
        if not self._run([self._first], "find", f"/run/gluster/vols/{self._volume}", "-type", "f", "-newer", MARKER)[0]:
            # The first brick never stopped. Entries that only one new brick lists are pending for the other new one.
            return f"{pending[0]} entries need healing" if len(pending) == len(self._new) else ""
        if DISCONNECTED in new:
            name = self._plan.nodes[new.index(DISCONNECTED)].name
            raise ChangeHalted(
                f"the brick of {self._first.name} has restarted, and {name} may have files with no other copy. "
                f"Start {name}, or accept their loss with `touch {MARKER}` on {self._first.name}"
            )
        return f"{pending[0]} entries need healing" if pending else ""

    def _revert(self) -> None:
        self.nodes = self.nodes.of(inventory.remove_nodes(self.nodes.environment, self._plan))
        self._playbook("grow/revert.yml")
        port = str(self.nodes.environment.terms[redis.SENTINEL_PORT])
        self._run([self._first], "sh", "-c", RESET_SENTINEL, "sh", self._first.address, port)
        self._run([self._first], "rm", "-f", MARKER)

    def _gluster(self, *arguments: str, timeout: float = 300) -> str:
        """Run a command on the first node. An interrupted run may still hold the cluster's lock, for minutes."""
        for _ in attempts(LOCK_SECONDS, POLL_SECONDS):
            result = self.nodes.run(self._first, ["gluster", "--mode=script", *arguments], timeout)
            if result.code == 0:
                return result.output
            if not LOCKED.search(result.error + result.output):
                break
        raise ChangeHalted(f"gluster {' '.join(arguments)}: {result.error or result.output or result.reason}")

    def _run(self, nodes: Iterable[Node], *command: str, timeout: float = 30) -> list[str]:
        """Return the command's output on each node. Raise ChangeHalted if it fails on any."""
        results = self.nodes.run_on(nodes, command, timeout)
        for result in results:
            if result.code != 0:
                raise ChangeHalted(f"{result.node}: {command[0]}: {result.error or result.output or result.reason}")
        return [result.output for result in results]

    def _playbook(self, playbook: str, **variables: object) -> None:
        run_playbook(
            self.nodes.environment,
            playbook,
            variables={"trivet_growing": True, **variables},
            listener=log_roles(lambda role: self._log("all", role)),
            interruptible=False,
            timeout=COPY_SECONDS,
        )

    def _wait(self, get_problem: Callable[[], str], seconds: float, what: str) -> None:
        logged = ""
        for _ in attempts(seconds, POLL_SECONDS):
            if not (problem := get_problem()):
                return
            if problem != logged:
                self._log("waiting", logged := problem)
        raise ChangeHalted(f"timed out after {seconds:.0f} s waiting for {what}: {logged}")
