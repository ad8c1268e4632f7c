# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the preflight checks, then playbooks/site.yml under the environment's lease."""

from __future__ import annotations

import contextlib
import json
import tempfile
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from trivet.changes.run.tracked_run import track_run
from trivet.errors import InputError
from trivet.machines.ansible import ensure_secrets, run_playbook
from trivet.machines.ansible.playbook import Listener, PlaybookResult
from trivet.machines.ansible.secrets import check_secrets, has_every_secret, has_secrets, secrets_file
from trivet.machines.ansible.tags import playbook_tags
from trivet.machines.doctor import examine, raise_on_blocking_problems
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.health import formats
from trivet.node.health.config import NODE_FILE, configured_settings
from trivet.node.services.application.instance import CURRENT
from trivet.node.specs import application
from trivet.node.specs.gateway import MODE
from trivet.node.specs.host import AGENT_PROGRAM
from trivet.node.specs.registry import differences, secrets_of, terms_of
from trivet.operations.drift import Drift, DriftRecords

SITE = "site.yml"


def converge(
    environment: Environment,
    *,
    check: bool = False,
    diff: bool = False,
    verbose: bool = False,
    limit: Sequence[str] = (),
    tags: Sequence[str] = (),
    listener: Listener = lambda event: None,
    regenerate_secrets: Sequence[str] = (),
    on_generated_secrets: Callable[[list[str]], None] = lambda names: None,
    full: bool = False,
    on_drift: Callable[[list[Drift]], None] = lambda drift: None,
) -> PlaybookResult:
    """Apply the inventory to every node. The first run generates the secrets.

    Args:
        check: Only report what would change.
        diff: Include the changed lines in the events.
        verbose: Stream Ansible's own output.
        limit: Only these nodes or edges. Not allowed in the first converge.
        tags: Only these roles, such as ``haproxy``, and ``grid``. Not allowed in the first converge.
        regenerate_secrets: Lost secrets that may be generated again although the nodes use them.
        on_generated_secrets: Called with the names of the generated secrets.
        full: Also run the roles whose inputs and results are unchanged.
        on_drift: Called with the reasons for running roles, unless ``full`` or ``tags`` has chosen them.

    Raises:
        TrivetError: The input is invalid, a node is unreachable, another run holds the lease, or a task fails.
    """
    edges = {edge.name for edge in environment.edges}
    names = tuple(name if name in edges else environment.node(name).name for name in limit)
    _check_tags(tags)
    with Nodes(environment) as nodes:
        _check_reachable(nodes)
        identities = _read_identities(nodes)
        _check_identity(environment, identities)
        has_agents = _has_agent_quorum(nodes)
        if (names or tags) and not has_agents:
            raise InputError(
                f"{environment.name} is not set up yet: its first converge must include every node and role",
                f"trivet converge {environment.label}",
            )
        # The first converge installs packages, so their repositories must be reachable.
        raise_on_blocking_problems(examine(nodes, fetch=not has_agents), environment.label)
        if check:
            check_secrets(environment)
        elif regenerate_secrets or not has_every_secret(environment):
            in_use = _secrets_in_use(nodes, identities)
            ensure_secrets(environment, in_use=in_use, regenerate=regenerate_secrets, on_generated=on_generated_secrets)
        purpose = "converge" + " --check" * check + (f" --tags {','.join(tags)}" if tags else "")
        # Always update the grid machine: a change that it runs would otherwise restore its outdated settings.
        tags = (*tags, "grid") if tags else ()
        with track_run(nodes, "converge", purpose, leased=has_agents) as run:
            records = DriftRecords(nodes, playbook_tags(SITE), names)
            options = {"limit": names, "check": check, "diff": diff, "verbose": verbose, "listener": listener}
            play = partial(_play, environment, records, options)
            if full or tags or not has_agents:
                result, _ = play(tags, {})
            else:
                result = _play_what_differs(records.check(), play, on_drift)
            run.result = {"changed": result.changed}
            return result


def _play_what_differs(
    drift: list[Drift],
    play: Callable[[Sequence[str], Mapping[str, Any]], tuple[PlaybookResult, list[Drift]]],
    on_drift: Callable[[list[Drift]], None],
) -> PlaybookResult:
    """Run each role that differs, once. A role can cause another to differ, for example by requesting a reload."""
    total, done = PlaybookResult(), set[str]()
    while pending := [item for item in drift if item.role not in done]:
        on_drift(pending)
        roles = sorted({item.role for item in pending})
        result, drift = play(roles, {"trivet_changed_roles": roles})
        done.update(roles)
        total.changed += result.changed
        total.ok += result.ok
        total.data |= result.data
        total.tasks += result.tasks
        total.failures += result.failures
    return total


def _play(
    environment: Environment,
    records: DriftRecords,
    options: Mapping[str, Any],
    tags: Sequence[str],
    variables: Mapping[str, Any],
) -> tuple[PlaybookResult, list[Drift]]:
    """Run the playbook and record its roles. Return its result, and what still differs."""
    if options["check"]:
        return run_playbook(environment, SITE, tags=tags, variables=variables, **options), []
    records.forget(tags)
    with tempfile.NamedTemporaryFile(prefix="trivet-drift-") as checks:
        variables = {**variables, "trivet_drift_checks_file": checks.name}
        result = run_playbook(environment, SITE, tags=tags, variables=variables, **options)
        return result, records.record(tags, Path(checks.name))


def _check_tags(tags: Sequence[str]) -> None:
    if tags and (unknown := [tag for tag in tags if tag not in playbook_tags(SITE)]):
        raise InputError(f"unknown tag {unknown[0]!r}; valid tags: {', '.join(sorted(playbook_tags(SITE)))}")


def _check_reachable(nodes: Nodes) -> None:
    results = nodes.run_on(nodes.environment.machines, ["true"], timeout=15)
    unreachable = [f"{result.node} ({result.error})" for result in results if not result.reached]
    if unreachable:
        raise InputError(
            f"{nodes.environment.name}: not reachable over SSH: {', '.join(unreachable)}; nothing was changed"
        )


def _check_identity(environment: Environment, identities: Mapping[str, dict[str, Any]]) -> None:
    """Refuse to change a node's identity or secrets, because its peers would reject it after its next restart."""
    if identities and not has_secrets(environment):
        raise InputError(
            f"{', '.join(identities)} of {environment.name} are already set up, but {secrets_file(environment)} is "
            f"missing or has no trivet_secrets; new secrets would disconnect the nodes; nothing was changed",
            "copy that file and the vault password from the machine that has them",
        )
    for name, identity in identities.items():
        try:
            formats.NODE_SETTINGS.checked(identity)
        except ValueError as error:
            raise InputError(f"{NODE_FILE} of {name} cannot be read: {error}; nothing was changed") from error
        expected = {
            "trivet_environment": (environment.name, identity.get("environment")),
            "trivet_node_id": (environment.node(name).node_id, identity.get("id")),
        }
        # A node without a recorded mode was set up before there was more than one.
        # The Debian release is checked separately, against the machine itself.
        expected |= differences(
            environment.node(name).variables, {MODE.name: MODE.default, **configured_settings(identity)}
        )
        for key, (new, old) in expected.items():
            if old not in (None, new):
                raise InputError(
                    f"{environment.inventory}: {key} of {name} is {new!r}, but the node was set up with {old!r}; "
                    f"nothing was changed",
                    "restore the old value, or build a second environment on other machines and migrate to it",
                )


def _read_identities(nodes: Nodes) -> dict[str, dict[str, Any]]:
    """Return the identity file of each node that is already set up, by name."""
    identities = {}
    for result in nodes.run_on(nodes.environment.machines, ["cat", str(NODE_FILE)]):
        with contextlib.suppress(ValueError):
            if result.code == 0 and isinstance(identity := json.loads(result.output), dict):
                identities[result.node] = identity
    return identities


def _secrets_in_use(nodes: Nodes, identities: Mapping[str, dict[str, Any]]) -> set[str]:
    """Return the secrets of the installed services. The application's secret is in use from the first deploy on."""
    used = {name for identity in identities.values() for name in secrets_of(terms_of(configured_settings(identity)))}
    active_release = ["ls", "--directory", str(application.INSTANCES.default / CURRENT)]
    if used and not any(result.code == 0 for result in nodes.run_on(nodes.environment.nodes, active_release)):
        used -= set(application.SPEC.secrets)
    return used


def _has_agent_quorum(nodes: Nodes) -> bool:
    """Return whether a majority of the nodes has an agent to vote on the lease. None has before the first converge."""
    members = nodes.environment.nodes
    agents = nodes.run_on(members, ["test", "-x", str(AGENT_PROGRAM.default)])
    return sum(result.code == 0 for result in agents) > len(members) // 2
