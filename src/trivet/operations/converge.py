# SPDX-License-Identifier: GPL-3.0-or-later
"""Converge: checks first, then playbooks/site.yml under the environment's lease."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from trivet.changes.run.tracked_run import recorded
from trivet.errors import InputError
from trivet.machines.ansible import ensure_secrets, run_playbook
from trivet.machines.ansible.playbook import Listener, PlaybookResult
from trivet.machines.ansible.secrets import check_secrets, has_secrets, secrets_file
from trivet.machines.ansible.tags import tags_of
from trivet.machines.doctor import examine, refuse
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.health import formats
from trivet.node.health.config import NODE_FILE, given_terms
from trivet.node.services.application.instance import CURRENT
from trivet.node.specs import application
from trivet.node.specs.gateway import MODE
from trivet.node.specs.host import AGENT_PROGRAM
from trivet.node.specs.registry import differences, secrets_of, terms_of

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
) -> PlaybookResult:
    """Bring every node to what the inventory says. Secrets are generated on the first run.

    Args:
        check: tell what would change; touch nothing.
        diff: have the events tell line by line what changes.
        verbose: print what Ansible itself says, as it comes.
        limit: names of nodes or edges: the others are left as they are. Only in an environment that is set up.
        tags: names of roles, such as ``haproxy``: only these and ``grid`` run. Only in an environment that is set up.
        regenerate_secrets: names of lost secrets that may be generated again, although the nodes use them.
        on_generated_secrets: takes the names of the secrets that were generated.

    Raises:
        TrivetError: when the input is bad, a node is unreachable, another run has the lease, or a task fails.
    """
    edges = {edge.name for edge in environment.edges}
    names = tuple(name if name in edges else environment.node(name).name for name in limit)
    _check_tags(tags)
    with Nodes(environment) as nodes:
        _check_reachable(nodes)
        identities = _identities(nodes)
        _check_identity(environment, identities)
        has_agents = _have_agents(nodes)
        if (names or tags) and not has_agents:
            raise InputError(
                f"{environment.name} is not set up yet: its first converge needs every node and role",
                f"trivet converge {environment.label}",
            )
        # Where packages are to come, their repositories must answer.
        refuse(examine(nodes, fetch=not has_agents), environment.label)
        if check:
            check_secrets(environment)
        else:
            in_use = _secrets_in_use(nodes, identities)
            ensure_secrets(environment, in_use=in_use, regenerate=regenerate_secrets, on_generated=on_generated_secrets)
        purpose = "converge" + " --check" * check + (f" --tags {','.join(tags)}" if tags else "")
        # A change that the grid machine runs would write the settings of its older inventory back.
        tags = (*tags, "grid") if tags else ()
        with recorded(nodes, "converge", purpose, leased=has_agents) as run:
            result = run_playbook(
                environment, SITE, limit=names, tags=tags, check=check, diff=diff, verbose=verbose, listener=listener
            )
            run.result = {"changed": result.changed}
            return result


def _check_tags(tags: Sequence[str]) -> None:
    if tags and (unknown := [tag for tag in tags if tag not in tags_of(SITE)]):
        raise InputError(f"there is no tag {unknown[0]!r}; there are {', '.join(sorted(tags_of(SITE)))}")


def _check_reachable(nodes: Nodes) -> None:
    results = nodes.run_on(nodes.environment.machines, ["true"], timeout=15)
    silent = [f"{result.node} ({result.error})" for result in results if not result.reached]
    if silent:
        raise InputError(f"{nodes.environment.name}: not reachable over SSH: {', '.join(silent)}; nothing was touched")


def _check_identity(environment: Environment, present: Mapping[str, dict[str, Any]]) -> None:
    """Refuse to make nodes that are set up into others: their peers would not know them after their next restart.

    Raises:
        InputError: when a node is another one's, or when the secrets that the nodes were set up with are not here.
    """
    if present and not has_secrets(environment):
        raise InputError(
            f"{', '.join(present)} of {environment.name} were set up already, and {secrets_file(environment)} is "
            f"missing or has no trivet_secrets; with new secrets they would not know each other; nothing was touched",
            "bring that file, and the vault password, from the machine that has them",
        )
    for name, identity in present.items():
        try:
            formats.NODE_SETTINGS.checked(identity)
        except ValueError as error:
            raise InputError(f"{NODE_FILE} of {name} cannot be read: {error}; nothing was touched") from error
        wanted = {
            "trivet_environment": (environment.name, identity.get("environment")),
            "trivet_node_id": (environment.node(name).node_id, identity.get("id")),
        }
        # A node that names no mode was set up when there was one alone.
        # Whether its Debian is that of the inventory is looked at with the machine itself.
        wanted |= differences(environment.node(name).variables, {MODE.name: MODE.default, **given_terms(identity)})
        for key, (new, old) in wanted.items():
            if old not in (None, new):
                raise InputError(
                    f"{environment.inventory}: {key} of {name} is {new!r}, but the node was set up with {old!r}; "
                    f"nothing was touched",
                    "restore the old value, or build a second environment on other machines and move to it",
                )


def _identities(nodes: Nodes) -> dict[str, dict[str, Any]]:
    """What the nodes that were set up know of themselves, by name."""
    found = {}
    for answer in nodes.run_on(nodes.environment.machines, ["cat", str(NODE_FILE)]):
        with contextlib.suppress(ValueError):
            if answer.code == 0 and isinstance(identity := json.loads(answer.output), dict):
                found[answer.node] = identity
    return found


def _secrets_in_use(nodes: Nodes, identities: Mapping[str, dict[str, Any]]) -> set[str]:
    """Those of the services that a node has. That of the application counts from the first deploy on."""
    used = {name for identity in identities.values() for name in secrets_of(terms_of(given_terms(identity)))}
    active_release = ["ls", "--directory", str(application.INSTANCES.default / CURRENT)]
    if used and not any(result.code == 0 for result in nodes.run_on(nodes.environment.nodes, active_release)):
        used -= set(application.CONTRACT.secrets)
    return used


def _have_agents(nodes: Nodes) -> bool:
    """Whether a majority of the nodes has an agent that can give its vote: none has before the first converge."""
    members = nodes.environment.nodes
    agents = nodes.run_on(members, ["test", "-x", str(AGENT_PROGRAM.default)])
    return sum(answer.code == 0 for answer in agents) > len(members) // 2
