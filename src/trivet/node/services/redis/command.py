# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-agent redis``: switch the primary over to a replica without losing a write.

Sentinel must initiate the switchover, or it would demote the new primary. On its own it needs three ticks of 50 to
100 ms to start, during which the proxies would hold all clients. So a switchover has two phases:

1. Nomination. Sentinel chooses a replica and waits for it to become the primary, but its promotion command is blocked.
2. Promotion. With the clients on hold, the agent swaps the roles within milliseconds. Sentinel sees the promotion that
   it was waiting for and notifies the other Sentinels.

Redis's own ``FAILOVER`` takes up to a second, because replicas report their offset only once a second. The agent reads
both offsets directly instead.
"""

from __future__ import annotations

import argparse
import contextlib
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import asdict
from typing import Any

from trivet.node.common import clients as client_loops
from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.common.wait import wait_until
from trivet.node.health.config import NOMINATION_DIRECTORY, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer
from trivet.node.services.redis import collect as facts
from trivet.node.services.redis.clients import InstanceClients
from trivet.node.services.redis.collect import RedisClient, RedisReplyError
from trivet.node.services.redis.facts import RedisInstance
from trivet.node.specs.redis import INSTANCES, SENTINEL_PORT

STATUS_SECONDS = 5.0
CALL_SECONDS = 2.0
CATCH_UP_SECONDS = 1.5
"""This plus the time for the proxies to finish in-flight requests must stay below the maximum hold."""
FAILOVER_SECONDS = 30.0
POLL_SECONDS = 0.05
WATCH_POLL_SECONDS = 0.5
HELD_POLL_SECONDS = 0.005
"""Poll quickly while clients are on hold."""
FOLLOW_SECONDS = 3.0
PAUSE_SECONDS = 30.0
"""Longer than all switchover commands together, and than Sentinel needs to demote a second primary."""
SELECTION_SECONDS = 3.0
"""Sentinel normally needs 0.2 s."""
SELECTION_STATES = ("wait_start", "select_slave", "send_slaveof_noone")
"""Failover states in which Sentinel has yet to send its promotion command."""
BLOCKED_COMMAND = "TRIVET.WITHHELD"
"""Sentinel's ``SLAVEOF`` is renamed to this unknown command, so Redis rejects the whole promotion transaction."""
NOMINATION_VALID_FRACTION = 2 / 3
"""Share of Sentinel's failover timeout for which a nomination is valid. It needs the rest to see the promotion."""


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "redis", "manage Redis and Sentinel")
    nominate = add_command(
        commands, "nominate", run_nominate, "have Sentinel choose the replica for `failover` to promote"
    )
    failover = add_command(commands, "failover", run_failover, "promote a replica to primary")
    settled = add_command(
        commands, "settled", run_settled, "wait until all Sentinels and replicas follow the new primary"
    )
    add_command(commands, "status", run_status, "print the status on this node")
    watch = add_command(commands, "clients", run_clients, "list connections and those a switchover would interrupt")
    close = add_command(commands, "close", run_close, "close idle connections")
    for parser in (nominate, failover, settled, watch, close):
        parser.add_argument("instance", choices=tuple(INSTANCES))
    nominate.add_argument("--owner", required=True, help="owner to record for the nomination")
    failover.add_argument("--to", metavar="NODE", help="the nominated replica (default: nominate one first)")
    failover.add_argument("--owner", default="redis failover", help="owner to record for the nomination")
    settled.add_argument("--primary", required=True, metavar="NODE")
    for parser in (nominate, failover, settled):
        add_seconds(parser, "--timeout", default=FAILOVER_SECONDS)
    add_seconds(watch, "--watch", "time to wait for them to end", default=0.0)
    close.add_argument("--up-to", type=int, required=True, metavar="NUMBER", help="highest connection ID to close")
    add_seconds(close, "--wait", "time to wait for them to idle")


def run_status(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return asdict(facts.collect(NodeConfig.from_mapping(config), Deadline(STATUS_SECONDS)))


def run_clients(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """List the connections that stay open, and those never seen idle."""
    clients = InstanceClients(NodeConfig.from_mapping(config), args.instance)
    try:
        return client_loops.summarize_connections(
            client_loops.watch(clients.list_connections, args.watch, WATCH_POLL_SECONDS)
        )
    except NoAnswer as error:
        raise AgentError(f"{args.instance}: {error}") from error


def run_close(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    clients = InstanceClients(NodeConfig.from_mapping(config), args.instance)
    try:
        return client_loops.close(
            clients.list_connections, clients.close_connections, args.up_to, args.wait, POLL_SECONDS
        )
    except NoAnswer as error:
        raise AgentError(f"{args.instance}: {error}") from error


def run_nominate(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    return Failover(NodeConfig.from_mapping(config), args.instance, args.timeout).nominate(args.owner)


def run_failover(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Switch the primary over. Call this while the proxies hold the backend."""
    failover = Failover(NodeConfig.from_mapping(config), args.instance, args.timeout)
    return failover.run(args.to or failover.nominate(args.owner)["to"])


def run_settled(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Wait for a switchover to propagate. Clients need not be on hold for this."""
    return Failover(NodeConfig.from_mapping(config), args.instance, args.timeout).settle(args.primary)


def send_command(config: NodeConfig, address: str, port: int, *words: str) -> facts.Reply:
    """Send one command to an instance or a Sentinel. Raise NoAnswer or RedisReplyError if it fails."""
    with RedisClient(address, port, config.redis_password, Deadline(CALL_SECONDS)) as client:
        return client.ask(*words)


class UnknownPrimaryError(AgentError):
    """The current primary is unknown, so a write that the old primary accepts now could be lost."""


def allow_promotions(config: NodeConfig, instance: str) -> None:
    """Unblock the local Sentinel's promotion command. Idempotent.

    Raises:
        AgentError: Sentinel does not respond, or is still choosing a replica and would promote it while no client is on
            hold. It finishes or aborts within its failover timeout, and `flags expire` retries.
    """
    sentinel = (config, config.address, config.terms[SENTINEL_PORT], "SENTINEL")
    try:
        state = facts.parse_pairs(send_command(*sentinel, "MASTER", instance)).get("failover-state")
        if state in SELECTION_STATES:
            raise AgentError(f"cannot re-enable promotions for {instance}: the local Sentinel is in state {state}")
        send_command(*sentinel, "SET", instance, "rename-command", "SLAVEOF", "SLAVEOF")
    except (NoAnswer, RedisReplyError) as error:
        raise AgentError(
            f"cannot re-enable promotions for {instance}: the local Sentinel is not responding: {error}"
        ) from error


class Failover:
    """A switchover of one instance's primary, driven through the local Sentinel.

    Args:
        seconds: timeout for each wait on Sentinel or the replicas.
        flags: where nominations are recorded.
    """

    def __init__(self, config: NodeConfig, instance: str, seconds: float, flags: FlagFiles | None = None) -> None:
        self._config = config
        self._instance = instance
        self._port = config.terms[INSTANCES[instance]]
        self._sentinel_port = config.terms[SENTINEL_PORT]
        self._addresses = [member.address for member in config.members]
        self._seconds = seconds
        self._flags = flags or FlagFiles(NOMINATION_DIRECTORY)

    def nominate(self, owner: str) -> dict[str, Any]:
        """Have Sentinel choose the replica that `run` will promote. Clients are not affected.

        If the replica is never promoted, Sentinel aborts after its failover timeout and starts no failover for the same
        period again. The other Sentinels still can.
        """
        started = time.monotonic()
        primary = self._agreed_primary()
        if primary is None:
            raise AgentError(f"cannot switch over {self._instance}: the Sentinels disagree on the primary")
        self._require_no_tilt()
        self._wait(lambda: not self._in_progress(), self._seconds, "the running failover did not finish")
        if self._agreed_primary() != primary:
            raise AgentError(f"cannot switch over {self._instance}: the primary changed during the nomination")
        valid_seconds = NOMINATION_VALID_FRACTION * int(self._master()["failover-timeout"]) / 1000
        # Clear first: an earlier flag of the same owner would keep its start time.
        self._flags.clear(self._instance)
        self._flags.set(self._instance, owner, valid_seconds)
        try:
            self._block_promotion()
            self._sentinel("SENTINEL", "FAILOVER", self._instance)
            # Block again: `flags expire` may have just undone an earlier nomination. From now on it cannot.
            self._block_promotion()
            # Wait until Sentinel is past the tick in which it sends the promotion.
            self._wait(self._has_chosen, SELECTION_SECONDS, "Sentinel did not choose a replica")
        finally:
            allow_promotions(self._config, self._instance)
        new = self._nominee()
        if new is None:
            raise AgentError(f"Sentinel did not report which replica of {self._instance} it chose")
        seconds = round(time.monotonic() - started, 3)
        return {"instance": self._instance, "to": self._name(new), "usable_seconds": valid_seconds, "seconds": seconds}

    def run(self, to: str) -> dict[str, Any]:
        """Promote the nominated node `to`, and wait until it has a replica.

        Clients are on hold, so this does not wait for Sentinel, which checks its candidate only once a second.
        Call `settle` after releasing them.

        Raises:
            AgentError: with nothing changed, the nomination is invalid, the replica did not catch up, or it rejected
                the promotion. Also raised after the promotion if no replica connects.
            UnknownPrimaryError: the new primary did not respond, or the old one could not be demoted. Writes stay
                paused on the old one for PAUSE_SECONDS, by which time Sentinel has demoted it.
        """
        started = time.monotonic()
        old, new = self._require_nomination(to)
        with self._writes_paused(old):
            message = f"{to} did not catch up"
            self._wait(lambda: self._is_caught_up(old, new), CATCH_UP_SECONDS, message, HELD_POLL_SECONDS)
            # Sentinel may have aborted the failover in the meantime.
            self._require_nomination(to)
            self._promote(new)
            self._demote(old, new)
        self._wait(lambda: self._has_replica(new), self._seconds, f"no replica connected to {new}", HELD_POLL_SECONDS)
        self._flags.clear(self._instance)
        return {
            "instance": self._instance,
            "from": self._name(old),
            "to": self._name(new),
            "seconds": round(time.monotonic() - started, 3),
        }

    def settle(self, primary: str) -> dict[str, Any]:
        started = time.monotonic()
        address = next((item.address for item in self._config.members if item.name == primary), None)
        if address is None:
            raise AgentError(f"{primary} is not a node of this environment")
        self._wait(lambda: self._agreed_primary() == address, self._seconds, "the Sentinels did not agree")
        self._wait(lambda: self._all_follow(address), self._seconds, f"not all replicas followed {primary}")
        self._persist_roles()
        return {"instance": self._instance, "primary": primary, "seconds": round(time.monotonic() - started, 3)}

    def _require_nomination(self, to: str) -> tuple[str, str]:
        """Return the addresses of the primary and the nominee. Raise AgentError unless `to` has a valid nomination."""
        new = self._nominee()
        in_time = self._flags.get(self._instance) is not None and self._awaits_promotion()
        if new is None or self._name(new) != to or not in_time:
            raise AgentError(
                f"{to} is not nominated as the primary of {self._instance}, or the nomination has expired; "
                f"run `trivet-agent redis nominate {self._instance}` first"
            )
        return self._master()["ip"], new

    def _is_caught_up(self, old: str, new: str) -> bool:
        primary, replica = self._instance_at(old), self._instance_at(new)
        if primary is None or replica is None or primary.role != "master":
            return False
        return replica.primary_link_up and replica.primary_address == old and replica.offset == primary.offset

    @contextlib.contextmanager
    def _writes_paused(self, primary: str) -> Iterator[None]:
        """Pause writes, including those that bypass the proxies, so that none is acknowledged and then lost.

        After an UnknownPrimaryError the pause is left to expire by itself.
        """
        self._send(primary, self._port, "CLIENT", "PAUSE", str(int(PAUSE_SECONDS * 1000)), "WRITE")
        primary_known = True
        try:
            yield
        except UnknownPrimaryError:
            primary_known = False
            raise
        finally:
            if primary_known:
                self._try_send(primary, self._port, "CLIENT", "UNPAUSE")

    def _promote(self, new: str) -> None:
        """Promote a replica. Raise UnknownPrimaryError if it does not respond, because it may still be promoted."""
        try:
            send_command(self._config, new, self._port, "REPLICAOF", "NO", "ONE")
        except RedisReplyError as error:
            raise AgentError(f"{self._instance}: cannot promote {self._name(new)}: {error}") from error
        except NoAnswer as error:
            view = self._instance_at(new)
            if view is None or view.role != "master":
                raise UnknownPrimaryError(
                    f"{self._instance}: {self._name(new)} did not respond to the promotion and may still become "
                    f"the primary; writes are paused on the old primary: {error}"
                ) from error

    def _demote(self, old: str, new: str) -> None:
        """Demote the old primary. If that fails, there are two primaries until Sentinel demotes it."""
        try:
            self._wait(
                lambda: self._try_demote(old, new), FOLLOW_SECONDS, "the old primary was not demoted", HELD_POLL_SECONDS
            )
        except AgentError as error:
            raise UnknownPrimaryError(f"{error}; its writes are paused") from error

    def _try_demote(self, old: str, new: str) -> bool:
        self._try_send(old, self._port, "REPLICAOF", new, str(self._port))
        view = self._instance_at(old)
        return view is not None and view.role == "slave" and view.primary_address == new

    def _block_promotion(self) -> None:
        """Make the local Sentinel send an unknown command instead of ``SLAVEOF``."""
        self._sentinel("SENTINEL", "SET", self._instance, "rename-command", "SLAVEOF", BLOCKED_COMMAND)

    def _require_no_tilt(self) -> None:
        """Fail in TILT mode: Sentinel does nothing for 30 s after a clock jump, then would resume unexpectedly."""
        if facts.parse_info(str(self._sentinel("INFO", "sentinel"))).get("sentinel_tilt") == "1":
            raise AgentError("cannot switch over: the local Sentinel is in TILT mode, which lasts 30 s")

    def _master(self) -> dict[str, str]:
        reply = self._sentinel("SENTINEL", "MASTER", self._instance)
        try:
            return facts.parse_pairs(reply)
        except NoAnswer as error:
            raise AgentError(f"{self._instance}: {error}") from error

    def _in_progress(self) -> bool:
        return "failover_in_progress" in self._master()["flags"].split(",")

    def _has_chosen(self) -> bool:
        """Return whether Sentinel has chosen a replica. Raise AgentError if it aborted the failover."""
        if not self._in_progress():
            raise AgentError(f"cannot switch over {self._instance}: Sentinel found no replica that can be promoted")
        return self._awaits_promotion()

    def _awaits_promotion(self) -> bool:
        return self._master().get("failover-state") == "wait_promotion"

    def _nominee(self) -> str | None:
        """Return the address of the replica that Sentinel has chosen."""
        replicas = self._sentinel("SENTINEL", "REPLICAS", self._instance)
        views = [facts.parse_pairs(item) for item in replicas] if isinstance(replicas, list) else []
        return next((view["ip"] for view in views if "promoted" in view["flags"].split(",")), None)

    def _has_replica(self, primary: str) -> bool:
        view = self._instance_at(primary)
        return view is not None and any(item.state == "online" for item in view.replicas)

    def _agreed_primary(self) -> str | None:
        """Return the primary's address if a majority of the Sentinels respond and all of those agree."""
        views = [
            self._try_send(address, self._sentinel_port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", self._instance)
            for address in self._addresses
        ]
        primaries = [str(view[0]) for view in views if isinstance(view, list) and view]
        if len(primaries) * 2 <= len(self._addresses) or len(set(primaries)) != 1:
            return None
        return primaries[0]

    def _all_follow(self, primary: str) -> bool:
        view = self._instance_at(primary)
        others = [self._instance_at(address) for address in self._addresses if address != primary]
        alive = [item for item in others if item is not None]
        return (
            view is not None
            and view.role == "master"
            and all(item.role == "slave" and item.primary_address == primary for item in alive)
            and all(item.primary_link_up and not item.loading for item in alive)
            and sum(item.state == "online" for item in view.replicas) >= len(alive)
        )

    def _persist_roles(self) -> None:
        """Have every instance save its role, which it starts with when no Sentinel responds.

        Sentinel does this only for the instances that it reconfigures itself.
        """
        for address in self._addresses:
            if self._instance_at(address) is not None:
                self._send(address, self._port, "CONFIG", "REWRITE")

    def _instance_at(self, address: str) -> RedisInstance | None:
        reply = self._try_send(address, self._port, "INFO")
        return facts.parse_instance(reply) if isinstance(reply, str) else None

    def _try_send(self, address: str, port: int, *words: str) -> facts.Reply:
        with contextlib.suppress(NoAnswer, RedisReplyError):
            return send_command(self._config, address, port, *words)
        return None

    def _send(self, address: str, port: int, *words: str) -> facts.Reply:
        try:
            return send_command(self._config, address, port, *words)
        except (NoAnswer, RedisReplyError) as error:
            raise AgentError(f"{self._instance}: {' '.join(words[:2])}: {error}") from error

    def _sentinel(self, *words: str) -> facts.Reply:
        """Send a command to the local Sentinel, the only one that knows about the nomination."""
        return self._send(self._config.address, self._sentinel_port, *words)

    def _name(self, address: str) -> str:
        return next((item.name for item in self._config.members if item.address == address), address)

    def _wait(self, check: Callable[[], bool], seconds: float, message: str, poll: float = POLL_SECONDS) -> None:
        if not wait_until(check, seconds, poll):
            raise AgentError(f"{self._instance}: {message} within {seconds:.0f} s")
