# SPDX-License-Identifier: GPL-3.0-or-later
"""Manage the local broker's cluster membership and maintenance mode.

A broker that starts without data and cannot reach its peers forms its own cluster, and RabbitMQ cannot prevent that. So
a broker counts as a member only once a marker file is in its data directory. An unmarked broker joins a marked one,
never the reverse. The application's virtual host is created only in a marked cluster, so joining loses no data.
"""

from __future__ import annotations

import contextlib
import math
import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.node.common.wait import attempts
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, OperationDeadline, run, unit_state
from trivet.node.services.rabbitmq import queries
from trivet.node.services.rabbitmq.broker import Broker, BrokerError, atom
from trivet.node.specs.rabbitmq import HOME

UNIT = "rabbitmq-server"
DATA_DIRECTORY = HOME.default / "mnesia"
MARKER_FILE = "trivet-member"
"""Created in a broker's data directory once it has formed or joined the cluster."""
CALL_SECONDS = 3.0
SYSTEMD_SECONDS = 30.0
BOOT_SECONDS = 120.0
"""A broker without data does not wait for its peers."""
JOIN_SECONDS = 120.0
POLL_SECONDS = 0.5
RECONNECT_INTERVAL_SECONDS = 5.0


@dataclass(frozen=True)
class Report:
    """The state of a node's broker, whether or not it is running.

    Attributes:
        data: ``none``, ``unfinished`` (an interrupted first start) or ``member``.
        up: whether the broker is serving.
        members: the cluster members that it knows.
    """

    node: str
    data: str
    up: bool
    members: tuple[str, ...]

    @classmethod
    def from_dict(cls, data: Mapping[str, Any]) -> Report:
        """Parse the output of ``asdict``. Raise KeyError, TypeError or ValueError for invalid data."""
        if data["data"] not in ("none", "unfinished", "member"):
            raise ValueError(f"invalid data state {data['data']!r}")
        return cls(str(data["node"]), str(data["data"]), bool(data["up"]), tuple(data["members"]))


def broker_name(node: str) -> str:
    return f"rabbit@{node}"


def why_cannot_form(members: Iterable[str], reports: Mapping[str, Report]) -> str | None:
    """Return why a new cluster must not be formed, or None if it may be. Pure."""
    missing = [name for name in members if name not in reports]
    if missing:
        return f"no report from {', '.join(missing)}, which may have cluster data"
    with_data = [name for name in members if reports[name].data == "member"]
    if with_data:
        return f"{', '.join(with_data)} has cluster data; start it and let the other nodes join it"
    return None


class Member:
    """The local broker as a member of the cluster. ``node`` and ``peers`` are node names."""

    def __init__(self, node: str, peers: Sequence[str], data: Path = DATA_DIRECTORY) -> None:
        self.node = node
        self.peers = tuple(peers)
        self.name = broker_name(node)
        self.broker = Broker(self.name)
        self.directory = data / self.name

    @property
    def marked(self) -> bool:
        return (self.directory / MARKER_FILE).exists()

    def report(self) -> Report:
        """Collect the broker's report. Read-only."""
        status: Mapping[str, Any] = {}
        with contextlib.suppress(NoAnswer, BrokerError):
            status = self.status()
        members = tuple(sorted(status.get("members") or self._saved_members()))
        non_member_state = "unfinished" if members else "none"
        data = "member" if self.marked or len(members) > 1 else non_member_state
        return Report(self.node, data, status.get("up") is True, members)

    def status(self, seconds: float = CALL_SECONDS) -> Mapping[str, Any]:
        """Run :data:`queries.STATUS` on the broker. Raise NoAnswer or BrokerError if that fails."""
        status: Mapping[str, Any] = self.broker.evaluate(queries.STATUS, seconds)
        return status

    def _saved_members(self) -> list[str]:
        try:
            text = (self.directory / "cluster_nodes.config").read_text(encoding="utf-8", errors="replace")
        except OSError:
            return []
        # The format is {[all members], [disc or running members]}.
        return re.findall(r"[\w-]+@[\w.-]+", text.partition("]")[0])

    # ---------------------------------------------------------------- joining

    def start(self) -> str:
        """Start the broker, and join the peers' cluster if it is not a member yet.

        Returns:
            ``started`` (without waiting), ``joined``, or ``nobody`` if no peer is available to join.

        Raises:
            NoAnswer, BrokerError: the broker did not start or join, or the peers are in different clusters.
        """
        if self.report().data == "member":
            self._mark()
            _systemctl("start", "--no-block", UNIT)
            return "started"
        peer = self._peer_to_join()
        if peer is None:
            return "nobody"
        self._boot()
        self._join(peer)
        return "joined"

    def form(self) -> None:
        """Form a new single-node cluster. The caller must have verified that no node has data."""
        if self.report().data == "member":
            raise BrokerError(f"cannot form a new cluster: {self.node} already has cluster data")
        self._boot()
        self._mark()

    def _peer_to_join(self) -> str | None:
        clusters: dict[str, frozenset[str]] = {}
        for peer in self.peers:
            name = broker_name(peer)
            with contextlib.suppress(NoAnswer):
                status = Broker(name).evaluate(_IS_MEMBER % MARKER_FILE, CALL_SECONDS)
                if status["member"]:
                    clusters[name] = frozenset(status["members"])
        for name, members in clusters.items():
            outsiders = [other for other in clusters if other not in members]
            if outsiders:
                raise BrokerError(f"{name} and {', '.join(outsiders)} are in different clusters; resolve this manually")
        return next(iter(clusters), None)

    def _boot(self) -> None:
        _systemctl("start", "--no-block", UNIT)
        for _ in attempts(BOOT_SECONDS, POLL_SECONDS):
            with contextlib.suppress(NoAnswer, BrokerError):
                if self.status()["up"]:
                    return
        raise NoAnswer(f"{self.name} did not start within {BOOT_SECONDS:.0f} s")

    def _join(self, peer: str) -> None:
        self.broker.evaluate(_STOP, JOIN_SECONDS)
        try:
            self.broker.evaluate(_JOIN % {"node": atom(peer)}, JOIN_SECONDS)
        except BrokerError as error:
            if "inconsistent_cluster" not in str(error):
                raise
            # The peers still list the machine that this node replaced. Its data is gone, so remove it.
            Broker(peer).evaluate(_FORGET % {"node": atom(self.name)}, JOIN_SECONDS)
            self.broker.evaluate(_JOIN % {"node": atom(peer)}, JOIN_SECONDS)
        self.broker.evaluate("rabbit:start(), ok", JOIN_SECONDS)
        self._mark()

    def _mark(self) -> None:
        (self.directory / MARKER_FILE).touch()

    def reconnect_while_starting(self) -> Iterator[str]:
        """Connect the starting broker to the members that it has missed, and yield their names.

        Mnesia, the broker's metadata store, tries each member only when it starts. After a power cut its tables load
        only once all members are connected. So one connection that times out leaves every broker waiting, until one of
        them gives up after five minutes and is restarted. This repeats that attempt; it never forces a table to load.
        """
        for _ in attempts(math.inf, RECONNECT_INTERVAL_SECONDS):
            with contextlib.suppress(NoAnswer, BrokerError):
                if unit_state(f"{UNIT}.service", Deadline(CALL_SECONDS)) != "activating":
                    return
                yield from self.broker.evaluate(_RECONNECT, JOIN_SECONDS)

    def settle(self, seconds: float) -> str | None:
        """Wait until the broker is a member with a replica of every queue. Return the reason if it is not."""
        deadline = time.monotonic() + seconds
        while (missing := self.not_ready_reason()) is not None and time.monotonic() <= deadline:
            time.sleep(POLL_SECONDS)
            with contextlib.suppress(NoAnswer, BrokerError):
                self.grow()
        return missing

    def not_ready_reason(self) -> str | None:
        if not self.marked:
            return "it is not a cluster member"
        try:
            status = self.status()
        except (NoAnswer, BrokerError) as error:
            return str(error)
        if not status["up"]:
            crashed = " and ".join(status.get("crashed", ()))
            return f"its {crashed} crashed" if crashed else "it is waiting for its cluster"
        if count := status["not_member"]["count"]:
            return f"it has no replica of {count} queues"
        if (count := status["stopped"]["count"]) and not status["maintenance"]:
            return f"its replicas of {count} queues are not running"
        return None

    def grow(self) -> list[str]:
        """Add a local replica to every quorum queue that lacks one, and return those queues."""
        queues: list[str] = self.broker.evaluate(_GROW, JOIN_SECONDS)
        return queues

    def restart_replicas(self) -> int:
        """Start the local replicas whose process has ended, and return their number. The others are not affected."""
        return int(self.broker.evaluate(_RESTART_REPLICAS, JOIN_SECONDS))

    # ---------------------------------------------------------------- maintenance mode

    def critical_queues(self) -> list[str]:
        """List the queues that would stop or lose messages without this node. Empty in maintenance mode."""
        if not self.peers or self.status()["maintenance"]:
            return []
        queues: list[str] = self.broker.evaluate(queries.CRITICAL_QUEUES, CALL_SECONDS)
        return queues

    def enter_maintenance(self, seconds: float) -> Mapping[str, Any]:
        """Transfer queue leadership to other nodes and enter maintenance mode, which disconnects all clients.

        First wait up to `seconds` until no queue depends on this node. If one still does, raise BrokerError.
        """
        for _ in attempts(seconds, POLL_SECONDS):
            if not (critical := self.critical_queues()):
                result: Mapping[str, Any] = self.broker.evaluate(_ENTER_MAINTENANCE, JOIN_SECONDS)
                return result
        listed = ", ".join(critical[: queries.MAX_LISTED_QUEUES])
        raise BrokerError(f"{self.node} is needed by {len(critical)} queues: {listed}")

    def leave_maintenance(self) -> Mapping[str, Any]:
        result: Mapping[str, Any] = self.broker.evaluate(_LEAVE_MAINTENANCE, JOIN_SECONDS)
        return result


def _systemctl(*words: str) -> None:
    output = run(["systemctl", *words], OperationDeadline(SYSTEMD_SECONDS))
    if output.code != 0:
        raise NotRunning(f"systemctl {' '.join(words)}: {output.complaint}")


_IS_MEMBER = """
#{members => rabbit_mnesia:cluster_nodes(all),
  member => rabbit:is_running() andalso filelib:is_file(filename:join(rabbit_mnesia:dir(), "%s"))}
"""
# RabbitMQ 3.12 and later have rabbit_db_cluster, which supports stores other than Mnesia and syncs feature flags.
_HAS_DB_CLUSTER = "code:which(rabbit_db_cluster) =/= non_existing"
# A broker counts as running before its boot has returned. Stopping it in between terminates the Erlang VM.
_STOP = """
(fun Booted() -> case init:get_status() of {started, _} -> ok; _ -> timer:sleep(100), Booted() end end)(),
rabbit:stop(), ok
"""
_JOIN = f"""
case
  case {_HAS_DB_CLUSTER} of
    true -> rabbit_db_cluster:join(%(node)s, disc);
    false -> rabbit_mnesia:join_cluster(%(node)s, disc)
  end
of
  ok -> ok;
  {{ok, already_member}} -> ok;
  {{error, Why}} -> throw({{refused, io_lib:format("~0tp", [Why])}})
end
"""
_FORGET = f"""
ok = case {_HAS_DB_CLUSTER} of
  true -> rabbit_db_cluster:forget_member(%(node)s, false);
  false -> rabbit_mnesia:forget_cluster_node(%(node)s, false)
end,
rabbit_quorum_queue:shrink_all(%(node)s), ok
"""
# A broker that has loaded its tables is left alone: connecting it could join the two sides of a partition.
_RECONNECT = """
IsRunning = fun(Node) -> rpc:call(Node, mnesia, system_info, [is_running], 10000) =:= yes end,
IsUnloaded = fun(Table) -> mnesia:table_info(Table, where_to_read) =:= nowhere end,
Missed = case whereis(mnesia_controller) =/= undefined andalso IsRunning(node())
    andalso lists:any(IsUnloaded, mnesia:system_info(tables)) of
  true -> lists:filter(IsRunning, mnesia:system_info(db_nodes) -- mnesia:system_info(running_db_nodes));
  false -> []
end,
case Missed of
  [] -> [];
  _ -> {ok, Connected} = mnesia:change_config(extra_db_nodes, Missed), Connected
end
"""
_GROW = """
Grown = case rabbit:is_running() of
  true -> rabbit_quorum_queue:grow(node(), <<".*">>, <<".*">>, all);
  false -> []
end,
case [{Name, Why} || {Name, {error, _, Why}} <- Grown] of
  [] -> [iolist_to_binary(rabbit_misc:rs(Name)) || {Name, _} <- Grown];
  Left -> throw({refused, io_lib:format("cannot add a local replica to ~b queues: ~0tp", [length(Left), hd(Left)])})
end
"""
_RESTART_REPLICAS = """
Results = [rabbit_quorum_queue:restart_server({Name, node()})
  || Q <- rabbit_amqqueue:list_local_quorum_queues(), {Name, _} <- [amqqueue:get_pid(Q)], whereis(Name) =:= undefined],
case [Result || Result <- Results, Result =/= ok] of
  [] -> length(Results);
  Left -> throw({refused, io_lib:format("cannot restart the replica of ~b queues: ~0tp", [length(Left), hd(Left)])})
end
"""
_ENTER_MAINTENANCE = f"""
case rabbit_maintenance:is_being_drained_local_read(node()) of
  true -> #{{leaders => 0, connections => 0}};
  false ->
    Others = rabbit_maintenance:primary_replica_transfer_candidate_nodes(),
    Leaders = rabbit_amqqueue:list_local_leaders(),
    lists:foreach(fun({{Index, Q}}) ->
        case [N || N <- rabbit_amqqueue:get_quorum_nodes(Q), lists:member(N, Others)] of
          [] -> ok;
          Candidates ->
            Next = lists:nth(Index rem length(Candidates) + 1, Candidates),
            rabbit_quorum_queue:transfer_leadership(Q, Next)
        end
      end, lists:zip(lists:seq(1, length(Leaders)), Leaders)),
    case {queries.HAS_MIRRORS} andalso Others =/= [] of
      true -> rabbit_maintenance:transfer_leadership_of_classic_mirrored_queues(Others);
      false -> ok
    end,
    Connections = length(rabbit_networking:local_connections()),
    ok = rabbit_maintenance:drain(),
    #{{leaders => length(Leaders), connections => Connections}}
end
"""
_LEAVE_MAINTENANCE = """
Drained = rabbit_maintenance:is_being_drained_local_read(node()),
case Drained of true -> ok = rabbit_maintenance:revive(); false -> ok end,
case rabbit_mnesia:cluster_nodes(running) of
  [_] -> ok;
  _ -> rabbit_amqqueue:rebalance(quorum, <<".*">>, <<".*">>)
end,
#{revived => Drained}
"""


def local_member(config: NodeConfig) -> Member:
    return Member(config.name, [member.name for member in config.members if member.name != config.name])
