# SPDX-License-Identifier: GPL-3.0-or-later
"""The plan of a scale-out or scale-in: its nodes and steps."""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from enum import StrEnum

from trivet.changes.rollout.plan import Refusal
from trivet.changes.scaling.record import UNFINISHED_IN, UNFINISHED_OUT, Progress, WebHost, WebNodeRecord
from trivet.errors import InputError
from trivet.model import Environment
from trivet.model.environment import FIRST_WEB_NODE_ID


class OutStep(StrEnum):
    """The steps of a scale-out. Each runs for all new nodes."""

    CREATE = "create"
    ADMIT = "admit"
    CONFIGURE = "configure"
    GATE = "gate"
    ENTER = "enter"
    VERDICT = "verdict"


class InStep(StrEnum):
    """The steps of a scale-in. Each runs for all nodes being removed."""

    DRAIN = "drain"
    LEAVE = "leave"
    REMOVE = "remove"
    FORGET = "forget"
    VERDICT = "verdict"


STEP_DESCRIPTIONS: Mapping[str, str] = {
    OutStep.CREATE: "create the machines, or check SSH access to the given hosts, and record each one",
    OutStep.ADMIT: "grant the new nodes access: host names, firewall, shared files, database logins",
    OutStep.CONFIGURE: "install and start the web tier on the new nodes, without sending them traffic",
    OutStep.GATE: "require every new node to be healthy and to return 200 for a real page",
    OutStep.ENTER: "add the nodes to every HAProxy and wait until they are up",
    InStep.DRAIN: "stop sending requests to the nodes and wait for those in flight",
    InStep.LEAVE: "remove the nodes from every HAProxy",
    InStep.REMOVE: "delete the machines; on hosts given with --host, only stop the services",
    InStep.FORGET: "revoke the nodes' access: host names, firewall, shared files, database logins",
    # Also the last step of a scale-out.
    InStep.VERDICT: "wait until the environment is healthy, then record the change as complete",
}
# The size recorded for hosts given with --host.
OWN_SIZE = "its own"
SCALE_OUT = "scale-out"
SCALE_IN = "scale-in"


@dataclass(frozen=True, slots=True)
class ScalePlan:
    """The plan of a scale-out or scale-in.

    Attributes:
        kind: ``scale-out`` or ``scale-in``.
        nodes: the nodes to add or remove. The address is empty for a machine that is not created yet.
        size: size of the new machines; empty for a scale-in.
        continued: whether the plan resumes an earlier run.
        refusals: failed preconditions.
    """

    kind: str
    environment: str
    nodes: tuple[WebHost, ...]
    steps: tuple[str, ...]
    size: str = ""
    continued: bool = False
    refusals: tuple[Refusal, ...] = ()

    @property
    def names(self) -> tuple[str, ...]:
        """Names of the nodes."""
        return tuple(node.name for node in self.nodes)

    @property
    def purpose(self) -> str:
        """A description of the change for operators."""
        return f"{self.kind} of {', '.join(self.names)}"

    def to_dict(self) -> dict[str, object]:
        """Return the plan as JSON data."""
        return {
            "kind": self.kind,
            "environment": self.environment,
            "continued": self.continued,
            "size": self.size,
            "nodes": [
                {"name": node.name, "address": node.address, "given": node.given, "progress": node.progress.value}
                for node in self.nodes
            ],
            "steps": [{"step": step, "what": STEP_DESCRIPTIONS[step]} for step in self.steps],
            "refusals": [asdict(item) for item in self.refusals],
        }


def machine_of(host: WebHost, size: str) -> str:
    if host.given:
        return "your own machine, which is never deleted"
    return "a provider machine" + (f", size {size}" if size else "")


def plan_scale_out(
    environment: Environment, record: WebNodeRecord, count: int, size: str, given: Mapping[str, str]
) -> ScalePlan:
    """Plan a scale-out: the nodes of an unfinished run first, then new ones up to ``count``.

    Args:
        given: addresses of existing hosts by name; empty if the provider creates the machines.

    Raises:
        InputError: the count or hosts are invalid, or conflict with an unfinished run.
    """
    _check_count(count)
    if leaving := record.of(*UNFINISHED_IN):
        raise InputError(
            f"a {SCALE_IN} of {_join_names(leaving)} is unfinished",
            f"trivet web {SCALE_IN} {environment.label} --web {len(leaving)}",
        )
    pending = record.of(*UNFINISHED_OUT)
    if pending:
        _check_resumes_scale_out(environment.label, pending, count, given)
    elif given and len(given) != count:
        raise InputError(f"--web is {count}, but {len(given)} hosts are given by --host")
    known = {host.name for host in pending}
    new_hosts = {name: address for name, address in given.items() if name not in known}
    for name, address in new_hosts.items():
        _check_given(environment, name, address)
    if len(set(given.values())) != len(given):
        raise InputError("two hosts given by --host have the same address")
    nodes = (*pending, *_new_hosts(environment, count - len(pending), new_hosts))
    steps = tuple(step.value for step in OutStep)
    return ScalePlan(SCALE_OUT, environment.name, nodes, steps, OWN_SIZE if given else size, continued=bool(pending))


def plan_scale_in(environment: Environment, record: WebNodeRecord, count: int) -> ScalePlan:
    """Plan a scale-in: resume an unfinished one, or else remove partly added nodes first and then the newest.

    Raises:
        InputError: the count is invalid, or differs from that of an unfinished scale-in.
    """
    _check_count(count)
    steps = tuple(step.value for step in InStep)
    pending = record.of(*UNFINISHED_IN)
    if pending:
        _check_same_count(pending, count, SCALE_IN, environment.label)
        return ScalePlan(SCALE_IN, environment.name, pending, steps, continued=True)
    if count > len(record.hosts):
        unmanaged = len(environment.web_nodes) - len(record.hosts)
        hint = f"; {unmanaged} more are defined in other inventory files: remove them there" if unmanaged > 0 else ""
        raise InputError(
            f"cannot remove {count}: {environment.name} has {len(record.hosts)} web nodes in {record.path}{hint}",
            f"trivet status {environment.label}",
        )
    order = sorted(record.hosts, key=lambda host: (host.progress not in UNFINISHED_OUT, -host.node_id))
    return ScalePlan(SCALE_IN, environment.name, tuple(order[:count]), steps)


def _check_count(count: int) -> None:
    if count < 1:
        raise InputError(f"--web must be at least 1, not {count}")


def _check_same_count(pending: tuple[WebHost, ...], count: int, kind: str, label: str) -> None:
    if len(pending) != count:
        raise InputError(
            f"a {kind} of {_join_names(pending)} is unfinished; finish it before starting another",
            f"trivet web {kind} {label} --web {len(pending)}",
        )


def _check_resumes_scale_out(label: str, pending: tuple[WebHost, ...], count: int, given: Mapping[str, str]) -> None:
    """Raise InputError unless the request continues the unfinished scale-out, which may still lack machines."""
    missing = count - len(pending)
    # No node passes the readiness check before all machines exist.
    if missing < 0 or (missing > 0 and any(host.progress is not Progress.JOINING for host in pending)):
        _check_same_count(pending, count, SCALE_OUT, label)
    for host in pending:
        if given.get(host.name, host.address) != host.address:
            raise InputError(
                f"--host {host.name}={given[host.name]}: a scale-out of {host.name} at {host.address} is unfinished; "
                "undo it first",
                f"trivet web {SCALE_IN} {label} --web {len(pending)}",
            )
    unexpected = [name for name in given if name not in {host.name for host in pending}]
    if all(host.given for host in pending):
        if len(unexpected) < missing:
            raise InputError(
                f"a scale-out of {_join_names(pending)} is unfinished; also give the other hosts for --web {count}"
            )
        unexpected = unexpected[missing:]
    if unexpected:
        raise InputError(
            f"a scale-out of {_join_names(pending)} is unfinished and does not include {', '.join(unexpected)}"
        )


def _new_hosts(environment: Environment, count: int, given: Mapping[str, str]) -> list[WebHost]:
    """Assign names and ids to ``count`` new web nodes."""
    names = list(given) or _free_names(environment, count)
    return [
        WebHost(name, given.get(name, ""), node_id, Progress.JOINING, given=name in given)
        for name, node_id in zip(names, _free_ids(environment, count), strict=True)
    ]


def _join_names(hosts: tuple[WebHost, ...]) -> str:
    return ", ".join(host.name for host in hosts)


def _check_given(environment: Environment, name: str, address: str) -> None:
    option = f"--host {name}={address}"
    try:
        ipaddress.IPv4Address(address)
    except ValueError as error:
        raise InputError(f"{option}: {address!r} is not an IPv4 address") from error
    plain = name.replace("-", "").replace(".", "")
    if not (plain.isascii() and plain.isalnum() and name[0].isalpha() and name == name.lower()):
        raise InputError(f"{option}: {name!r} is not a valid host name; use lower-case letters, digits and dashes")
    for node in environment.machines:
        if node.name == name:
            raise InputError(f"{option}: {environment.name} already has a node with that name")
        if node.address == address:
            raise InputError(f"{option}: this is the address of {node.name}")
    if address in environment.public_addresses:
        raise InputError(f"{option}: this is a gateway address of {environment.name}")


def _free_names(environment: Environment, count: int) -> list[str]:
    taken = {node.name for node in environment.machines}
    # Follow the service nodes' naming: shop-1.example.net gives shop-web-1.example.net.
    label, dot, domain = environment.nodes[0].name.partition(".")
    stem = re.sub(r"-?\d+$", "", label) or environment.name
    candidates = (f"{stem}-web-{number}{dot}{domain}" for number in range(1, count + len(taken) + 1))
    return [name for name in candidates if name not in taken][:count]


def _free_ids(environment: Environment, count: int) -> list[int]:
    taken = {node.node_id for node in environment.machines}
    highest = FIRST_WEB_NODE_ID + count + len(taken)
    return [number for number in range(FIRST_WEB_NODE_ID, highest) if number not in taken][:count]
