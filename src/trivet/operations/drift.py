# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide which roles a converge must run, and record the result of those that ran (docs/internals/ansible.md)."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.errors import RemoteError
from trivet.machines.ansible.fingerprints import role_fingerprints
from trivet.machines.remote import Nodes
from trivet.model import Node
from trivet.node.agent.drift import SYNC_SECONDS
from trivet.text import abbreviate

UNCHECKED_TAGS = ("edge", "grid")
"""Their machines keep no record, so these roles always run."""
TIMEOUT_SECONDS = 60.0
RECORD_TIMEOUT_SECONDS = SYNC_SECONDS + TIMEOUT_SECONDS
"""Longer, because the node first writes its files to disk."""
UNKNOWN_COMMAND_EXIT_CODE = 2
"""Of an agent that is older than the records. A converge with tags can leave it in place."""
PATH_KINDS = ("absent", "directory", "file", "link", "present")
REASONS = {
    "absent": "{} exists",
    "active": "{} is not running",
    "disabled": "{} is enabled",
    "enabled": "{} is not enabled",
    "inactive": "{} is running",
    "none": "`{}` has no drift check",
    "script": "`{}` has a different result",
}


@dataclass(frozen=True, slots=True)
class Drift:
    """Why a converge runs a role.

    Attributes:
        node: Empty if the reason is not specific to a node.
    """

    role: str
    node: str
    reason: str


class DriftRecords:
    """The records that the nodes keep of their last converge.

    Args:
        tags: The tags of the playbook.
        limit: The names of the machines to converge; all if empty.
    """

    def __init__(self, nodes: Nodes, tags: set[str], limit: Sequence[str]) -> None:
        environment = nodes.environment
        self._nodes = nodes
        self._machines = [node for node in environment.machines if not limit or node.name in limit]
        self._fingerprints = role_fingerprints(environment, sorted(tags.difference(UNCHECKED_TAGS)))
        self._unchecked = ["edge"] * bool(environment.edges) + ["grid"] * bool(environment.grid)

    def check(self) -> list[Drift]:
        unchecked = [Drift(tag, "", "the role has no drift check") for tag in self._unchecked]
        # Ask every machine despite a limit: the checks of cluster-wide tasks are on the node that ran them.
        return self._ask("check", dict.fromkeys(node.name for node in self._nodes.environment.machines)) + unchecked

    def forget(self, tags: Sequence[str]) -> None:
        """Remove the roles that are about to run, so that they run again if the playbook fails."""
        self._nodes.run_on(self._machines, ["trivet-agent", "drift", "forget", *tags])

    def record(self, tags: Sequence[str], checks_file: Path) -> list[Drift]:
        """Store the checks that a successful playbook has written. Return what differs now, in any role.

        Args:
            tags: The tags that ran; all if empty.

        Raises:
            RemoteError: A node did not confirm that its files are on disk.
        """
        roles = [role for role in self._fingerprints if not tags or role in tags]
        checks: dict[tuple[str, str], dict[tuple[str, str], Any]] = defaultdict(dict)
        for task in map(json.loads, checks_file.read_text(encoding="utf-8").splitlines()):
            # What a task outside the roles reads, such as the node's facts, is an input of all of them.
            for role in [task["role"]] if task["role"] in (*self._fingerprints, *UNCHECKED_TAGS) else roles:
                checks[task["host"], role] |= {_subject(check): check for check in task["checks"]}
        records = {
            node.name: {
                role: {"inputs": self._fingerprints[role], "checks": list(checks[node.name, role].values())}
                for role in roles
            }
            for node in self._machines
        }
        return self._ask("record", records)

    def _ask(self, command: str, inputs: Mapping[str, object]) -> list[Drift]:
        """Send each named machine its input, and compare its response with the fingerprints."""
        is_record = command == "record"
        timeout = RECORD_TIMEOUT_SECONDS if is_record else TIMEOUT_SECONDS

        def ask(node: Node) -> list[Drift]:
            stdin = json.dumps(inputs[node.name])
            result = self._nodes.send(node, ["trivet-agent", "drift", command], stdin, timeout)
            try:
                response = self._nodes.parse_response(result, ["drift", command])
            except RemoteError as error:
                if is_record and result.code != UNKNOWN_COMMAND_EXIT_CODE:
                    raise RemoteError(
                        f"the playbook succeeded, but its changes may not be on disk: {error.message}",
                        f"trivet converge {self._nodes.environment.label}",
                    ) from error
                # Without an answer, as from an earlier agent, every role runs.
                response = {}
            return list(self._compare(node.name, response))

        machines = [node for node in self._nodes.environment.machines if node.name in inputs]
        return [drift for found in self._nodes.in_parallel(ask, machines) for drift in found]

    def _compare(self, node: str, response: Mapping[str, Any]) -> Iterator[Drift]:
        for role, fingerprint in self._fingerprints.items():
            if fingerprint is None:
                yield Drift(role, node, "the inputs include a lookup, or files of your own")
            elif role not in response:
                yield Drift(role, node, "no earlier converge is recorded")
            elif response[role]["inputs"] != fingerprint:
                yield Drift(role, node, "the inventory or Trivet has changed")
            elif drift := response[role]["drift"]:
                reasons = [REASONS.get(kind, "{} differs").format(name) for kind, name in drift]
                yield Drift(role, node, abbreviate(reasons))


def _subject(check: Mapping[str, Any]) -> tuple[str, str]:
    """Identify what a check is about. Of two checks with one subject, the later one applies."""
    kind = check["kind"]
    group = "path" if kind in PATH_KINDS else {"inactive": "active", "disabled": "enabled"}.get(kind, kind)
    return group, check.get("script", check["name"])
