# SPDX-License-Identifier: GPL-3.0-or-later
"""Distinguish a hung service from a slow one on an overloaded node, before the healer kills it.

The healer has a low CPU priority, so its own queries are the first to time out. The health check is therefore repeated
in a transient unit, which has the priority of the services, with a timeout that grows with the load.
"""

from __future__ import annotations

import json
import logging
from dataclasses import replace

from trivet.node.agent.symptoms import symptoms
from trivet.node.common.command import run_transient
from trivet.node.common.errors import AgentError
from trivet.node.common.symptom import Symptom, View
from trivet.node.status.collect import TOTAL_SECONDS
from trivet.node.status.facts import facts_from_dict

MAX_CHECK_SECONDS = 30.0
START_SECONDS = 30.0
"""The time for the transient unit and the agent to start."""

log = logging.getLogger(__name__)


def is_only_slow(view: View, symptom: Symptom) -> bool:
    """Return whether a service seemed to hang while tasks were waiting for a CPU, and responds if given more time."""
    load = view.own.host.load[0] / max(1, view.own.host.vcpus)
    if symptom.problem != "hangs" or load <= 1:
        return False
    # A symptom that needs fewer checks is more urgent.
    seconds = min(MAX_CHECK_SECONDS, max(TOTAL_SECONDS, symptom.looks * load))
    try:
        output = run_transient("collect", "--for-healer", f"{seconds:.1f}", seconds=seconds + START_SECONDS)
    except AgentError as error:
        # A hung mount can keep the command from exiting.
        log.warning("cannot repeat the health check: %s", error)
        return False
    repeated = symptoms(replace(view, own=facts_from_dict(json.loads(output))))
    hung = {item.subject for item in repeated if item.service == symptom.service and item.problem == "hangs"}
    # A new process reports a hung mount under another subject, and a hung glusterd hides the state of its brick.
    return not hung if symptom.service == "files" else symptom.subject not in hung
