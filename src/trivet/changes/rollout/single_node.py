# SPDX-License-Identifier: GPL-3.0-or-later
"""Restart or patch an environment's only node. No other node takes over, so the shop is down meanwhile."""

from __future__ import annotations

import time
from dataclasses import replace

from trivet.changes.rollout.change import Kind, Step
from trivet.changes.rollout.cluster_state import describe_problems
from trivet.changes.rollout.plan import Plan, PlannedNode
from trivet.changes.rollout.service_hooks import DRAIN_EXPIRES_SECONDS
from trivet.changes.rollout.steps import POLL_SECONDS, SETTLE_SECONDS, NodeSteps, Timeouts
from trivet.changes.run.lease import lease_periods
from trivet.errors import ChangeHalted
from trivet.machines.remote.local import is_this_machine
from trivet.node.common.wait import attempts, wait_until
from trivet.node.health.findings import State
from trivet.node.services.web.rules import PROXIED_ROUTE

REBOOT_SECONDS = 900.0
IDLE_POLL_SECONDS = 0.2
BOOT_ID = ("cat", "/proc/sys/kernel/random/boot_id")
WITHOUT_OUTAGE = (Step.HAND_OVER, Step.SOAK)
DESCRIPTIONS = {
    Step.HAND_OVER: "nothing: there is no other node",
    Step.DRAIN: "answer new requests with 503, and wait for those in flight",
    Step.GATEWAY: "nothing: there is no other node",
    Step.REBOOT: "reboot the machine",
    Step.START: "start the services",
    Step.GATE: "wait until the services are healthy; otherwise halt",
    Step.UNDRAIN: "serve requests again",
    Step.SOAK: "check health under load",
}


def with_outage(plan: Plan) -> Plan:
    """Adapt a rollout's plan to a single node, and state the expected outage."""
    if plan.node_seconds is not None:
        seconds = sum(plan.expected[step.value] for step in plan.steps if step not in WITHOUT_OUTAGE)
        duration = f"about {seconds:.0f} s, as in earlier runs"
    else:
        updates = ", plus the time for the updates and any reboot" if plan.change.kind is Kind.PATCH else ""
        duration = f"a few minutes{updates}"
    return replace(
        plan,
        nodes=tuple(PlannedNode(node.name, "is the only node") for node in plan.nodes),
        warnings=(*plan.warnings, f"the shop will be down for {duration}; `trivet grow` ends such outages"),
        words=DESCRIPTIONS,
        has_outage=True,
    )


class SingleNodeSteps(NodeSteps):
    """Only the web server is drained: its requests in flight and its health page need the other services."""

    def apply(self, step: Step) -> None:
        if step not in (Step.HAND_OVER, Step.GATEWAY):
            super().apply(step)

    def drain(self) -> None:
        self._keep_drained()
        for hooks in self._hooks_of(["backup"]):
            hooks.drain(self._context)
        if not wait_until(self._is_idle, SETTLE_SECONDS, IDLE_POLL_SECONDS):
            raise ChangeHalted(f"timed out after {SETTLE_SECONDS:.0f} s waiting for the requests in flight to finish")

    def _is_idle(self) -> bool:
        servers = self._context.agent("proxy", "states")["servers"]
        return not any(item["state"] == "UP" or item["sessions"] for item in servers if item["backend"] == "web")

    def _keep_drained(self) -> None:
        self._nodes.agent(self._node, "drain", "web", "--owner", self._owner, "--expires", str(DRAIN_EXPIRES_SECONDS))

    def stop(self) -> None:
        self._playbook("rotation/stop.yml", rotation_owner=self._owner)

    def reboot(self) -> None:
        if is_this_machine(self._node):
            self._log("not rebooting, because that would end this command: run `reboot` afterwards")
            return
        before = self._nodes.run(self._node, BOOT_ID)
        self._log("rebooting")
        began = time.monotonic()
        self._nodes.run(self._node, ["systemctl", "reboot"])
        for _ in attempts(REBOOT_SECONDS, POLL_SECONDS):
            self._nodes.disconnect(self._node)
            if (after := self._nodes.run(self._node, BOOT_ID)).code == 0 and after.output != before.output:
                # The lease could not be renewed during the reboot, and the next step checks it.
                duration, renewal = lease_periods()
                time.sleep(renewal + POLL_SECONDS if time.monotonic() - began > duration / 2 else 0)
                return
        raise ChangeHalted(f"{self._node.name} is not back {REBOOT_SECONDS:.0f} s after its reboot")

    def power_on(self) -> None:
        raise ChangeHalted(f"{self._node.name} is unreachable: start it in the provider's console")

    def start(self) -> None:
        self._playbook("rotation/start.yml")

    def check_readiness(self) -> None:
        timeouts = Timeouts(self._context)
        for _ in attempts(float("inf"), POLL_SECONDS):
            self._keep_drained()
            # HAProxy answers 503 for as long as its only web server is drained.
            findings = [
                item
                for item in self._health_report().findings
                if item.node == self._node.name and not item.by_drain and PROXIED_ROUTE not in item.reason
            ]
            if not (problems := describe_problems(findings)):
                return
            broken = any(item.state is State.BROKEN or item.softened for item in findings)
            timeouts.record_failure(problems[0], broken, f"{self._node.name} is not healthy")

    def bring_back(self) -> None:
        self._undrain(["all"])
        self._wait_until_used(["web"])

    def _finish_return(self) -> None:
        """Do nothing: every service has started, and no address has moved."""

    def undo_drain(self) -> None:
        self.bring_back()
