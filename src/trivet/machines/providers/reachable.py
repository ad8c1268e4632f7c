# SPDX-License-Identifier: GPL-3.0-or-later
"""Wait for a started machine to accept SSH logins."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from trivet.errors import TrivetError
from trivet.machines.remote import Nodes
from trivet.machines.remote.login import manual_login_command
from trivet.model.environment import Environment, Node
from trivet.node.common.wait import attempts

WAIT_SECONDS = 600
PAUSE_SECONDS = 2

WaitForSsh = Callable[[Environment, Node], None]


def wait_for_ssh(environment: Environment, node: Node) -> None:
    """Wait until a command can be run over SSH. Raise a TrivetError on timeout or on a host key error."""
    with Nodes(environment) as nodes:
        for _ in attempts(WAIT_SECONDS, PAUSE_SECONDS):
            result = nodes.run(node, ["true"], timeout=20)
            if result.code == 0:
                return
            if "Host key verification failed" in result.error:
                raise TrivetError(
                    f"{node.name} is running, but the SSH host key of {node.ssh_host} was rejected: "
                    f"{_host_key_error(result.error)}",
                    f"ssh-keygen -R {node.ssh_host}; {manual_login_command(node)} true, to accept the new key, "
                    "but only if you know that the machine was recreated",
                )
        raise TrivetError(
            f"{node.name} is running, but SSH still fails after {WAIT_SECONDS} s: {result.error}",
            f"{manual_login_command(node)} true",
        )


def _host_key_error(error: str) -> str:
    """Return the line of OpenSSH's error that gives the cause, without the long warning before it."""
    before, _, _ = error.partition("Host key verification failed")
    return before.strip().rpartition("\n")[2] or error


def unlisted_node(environment: Environment, name: str, address: str) -> Node:
    """Return a Node for an existing machine outside the inventory, with the SSH settings of the first node."""
    template = environment.nodes[0]
    return replace(template, name=name, address=address, variables={**template.variables, "ansible_host": address})


def new_node(environment: Environment, name: str, address: str) -> Node:
    """Return a Node for a newly created machine, whose host key is accepted on first use.

    A StrictHostKeyChecking option in the inventory takes precedence, because OpenSSH uses the first value.
    """
    node = unlisted_node(environment, name, address)
    options = f"{node.variables.get('ansible_ssh_common_args', '')} -o StrictHostKeyChecking=accept-new"
    return replace(node, variables={**node.variables, "ansible_ssh_common_args": options.strip()})
