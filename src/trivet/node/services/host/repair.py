# SPDX-License-Identifier: GPL-3.0-or-later
"""Unreachable members, and undelivered mail."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair
from trivet.node.common.symptom import TRANSIENT_CHECKS, Symptom, View
from trivet.node.services.host.mail_queue import mail_problems


def symptoms(view: View) -> Iterator[Symptom]:
    """Yield the host's symptoms. None of them has an automatic repair."""
    for problem in mail_problems(view.own.host):
        if problem.alerts:
            yield Symptom(
                service="host",
                subject="mail",
                problem=problem.kind,
                reason=problem.reason,
                looks=1,
                next_command=f"ssh {view.config.address} {problem.command}",
            )
    for member in view.config.members:
        if member.name not in view.heard:
            yield Symptom(
                service="host",
                subject=member.name,
                problem="not heard",
                reason=f"the healer of {member.name} is not responding: it is stopped, or the node is unreachable",
                looks=TRANSIENT_CHECKS,
                cluster_wide=True,
                next_command=f"ssh {member.address} systemctl status trivet-heal",
            )


REPAIR = Repair(symptoms=symptoms)
