# SPDX-License-Identifier: GPL-3.0-or-later
"""``services``: stop and start this node's services in a rollout that changes no configuration.

These commands handle only the ordinary case. If one fails, the rollout runs the playbook for the same step, which
waits longer, repairs, and explains what is wrong.
"""

from __future__ import annotations

import argparse
import fcntl
import os
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress

from trivet.node.agent import drift, sizing
from trivet.node.agent.priority import set_niceness
from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group
from trivet.node.common.command import PROGRAM, ProgramFailed, run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts, wait_until
from trivet.node.health.config import DISABLED_UNITS_DIRECTORY, NODE_FILE, PENDING_DIRECTORIES, NodeConfig
from trivet.node.services.application import command as release
from trivet.node.services.application.cron import units as cron_jobs
from trivet.node.services.database.stop import prepare_stop as prepare_database_stop
from trivet.node.services.files.command import gluster, pending_entries
from trivet.node.services.rabbitmq import command as rabbitmq
from trivet.node.services.redis import command as redis
from trivet.node.services.search.command import has_joined
from trivet.node.specs import files, gateway, search, web
from trivet.node.specs.registry import enabled_services, service_of_unit

SYSTEMD_SECONDS = 600.0
WAIT_SECONDS = 60.0
SPAWN_SECONDS = 3.0
STARTING_NICENESS = 15
CRON_UNIT = "trivet-cron"
ACME_TIMER = "trivet-acme.timer"
ALWAYS_RUNNING = ("host", "mesh")
"""The services that a rollout does not stop."""


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "services", "stop and start the services of a drained node")
    add_command(commands, "check", run_check, "fail if configuration is pending; list each role's state")
    add_command(commands, "stop", run_stop, "stop the services, and the shared volume last")
    add_command(commands, "start", run_start, "start the services, and wait for all but search")
    add_command(commands, "join", run_join, "wait until the search engine has joined its cluster")


@contextmanager
def _stop_lock() -> Iterator[None]:
    """A stop continues after its controller is killed. The next run must not start the services before it ends."""
    descriptor = os.open(NODE_FILE.parent, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)


@_stop_lock()
def run_check(_args: argparse.Namespace, config: Config) -> Response:
    for action, directory in {**PENDING_DIRECTORIES, "start": DISABLED_UNITS_DIRECTORY}.items():
        if names := sorted(path.name for path in directory.glob("[!.]*")):
            raise AgentError(f"a {action} of {', '.join(names)} is pending")
    sizing.check_sized()
    _check_certificate(NodeConfig.from_mapping(config).terms[gateway.CERTIFICATE_RENEWAL_DAYS])
    return {"roles": drift.configuration_state()}


@_stop_lock()
def run_stop(args: argparse.Namespace, config: Config) -> Response:
    node = NodeConfig.from_mapping(config)
    units = _units_by_service(node)
    if any(state["role"] == "master" for state in redis.run_status(args, config)["instances"].values()):
        raise AgentError("a Redis primary runs on this node")
    if "rabbitmq" in units and rabbitmq.run_state(args, node)["needed_by"]:
        raise AgentError("RabbitMQ queues depend on this node")
    # The web server finishes its last health check, and cron jobs end, while the other services still run.
    _systemctl("stop", [*units.pop("redis"), *units.pop("web"), CRON_UNIT])
    cron_jobs.stop_all()
    release.run_stop(args, config)
    volume = [*units.pop("files"), "trivet-glusterfs-bricks"]
    renewal = ["trivet-acme.service"] if "acme" in units else []
    prepare_database_stop()
    _systemctl("stop", [*_flattened(units), *renewal])
    heal_info = ("volume", "heal", node.terms[files.VOLUME], "info", "--xml")
    if not wait_until(lambda: pending_entries(gluster(*heal_info)) == 0, WAIT_SECONDS, 1.0):
        raise AgentError("shared files still need healing")
    _systemctl("stop", volume)
    return {}


def run_start(_args: argparse.Namespace, config: Config) -> Response:
    """After a boot, this only waits: systemd has queued the same jobs."""
    units = _units_by_service(NodeConfig.from_mapping(config))
    _reset_start_limits(_flattened(units))
    (engine,) = units.pop("search")
    _systemctl("start", ["--no-block", engine])
    _lower_priority_while_starting(engine)
    _systemctl("start", [*_flattened(units), "trivet-release", CRON_UNIT])
    # Starts an instance that was stopped after trivet-release had run.
    run_command([PROGRAM, "release", "sync", "--wait", str(WAIT_SECONDS)], SYSTEMD_SECONDS)
    return {}


def run_join(_args: argparse.Namespace, config: Config) -> Response:
    node = NodeConfig.from_mapping(config)
    _reset_start_limits([node.terms[search.ENGINE]])
    _systemctl("start", [node.terms[search.ENGINE]])
    if not wait_until(lambda: has_joined(node), WAIT_SECONDS, 0.25):
        raise AgentError("the search engine has not joined its cluster")
    return {}


def _check_certificate(renewal_days: int) -> None:
    """Raise AgentError if the role haproxy would renew the certificate, or add it to the trust store."""
    read = ["openssl", "x509", "-in", str(gateway.CERTIFICATE_FILE.default)]
    try:
        run_command([*read, "-checkend", str(renewal_days * 86400)], WAIT_SECONDS)
    except ProgramFailed as error:
        raise AgentError("the certificate is due for renewal") from error
    if run_command(read, WAIT_SECONDS).stdout != gateway.TRUSTED_FILE.default.read_text(encoding="ascii"):
        raise AgentError("the certificate is not in the trust store")


def _units_by_service(node: NodeConfig) -> dict[str, list[str]]:
    units = {"acme": [ACME_TIMER]} if "acme" in enabled_services(node.terms) else {}
    for unit in node.units:
        if (service := service_of_unit(unit, node.terms)) not in ALWAYS_RUNNING:
            units.setdefault(service, []).append(f"php{node.terms[web.PHP_VERSION]}-fpm" if unit == "php-fpm" else unit)
    return units


def _flattened(units: dict[str, list[str]]) -> list[str]:
    return [unit for names in units.values() for unit in names]


def _lower_priority_while_starting(unit: str) -> None:
    """Do what the search role's begun.conf does for a start by Ansible. The unit restores its priority when ready."""

    def starting_pid() -> int:
        output = run_command(["systemctl", "show", "--property=SubState,MainPID", unit], WAIT_SECONDS).stdout
        state = dict(line.split("=", 1) for line in output.splitlines())
        return int(state["MainPID"]) if state["SubState"] == "start" else 0

    if pid := next(filter(None, (starting_pid() for _ in attempts(SPAWN_SECONDS, 0.1))), 0):
        set_niceness(pid, STARTING_NICENESS)
        if not starting_pid():
            set_niceness(pid, 0)


def _reset_start_limits(units: Iterable[str]) -> None:
    # The command fails for a unit that is not loaded, which has no limit to reset.
    with suppress(AgentError):
        _systemctl("reset-failed", units)


def _systemctl(verb: str, arguments: Iterable[str]) -> None:
    run_command(["systemctl", verb, *arguments], SYSTEMD_SECONDS)
