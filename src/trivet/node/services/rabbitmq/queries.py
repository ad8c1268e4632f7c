# SPDX-License-Identifier: GPL-3.0-or-later
"""Erlang expressions that query a broker."""

from __future__ import annotations

from trivet.node.services.rabbitmq.dead_letters import NAME as DEAD_LETTERS

_MIRRORED = "list_local_mirrored_classic_without_synchronised_mirrors"
HAS_MIRRORS = f"erlang:function_exported(rabbit_amqqueue, {_MIRRORED}, 0)"
"""Whether the broker supports classic mirrored queues. RabbitMQ 4 removed them and their functions."""
MAX_LISTED_QUEUES = 5

STATUS = (
    f'Shown = {MAX_LISTED_QUEUES}, HasMirrors = {HAS_MIRRORS}, DeadLetters = <<"{DEAD_LETTERS}">>,'
    + """
Names = fun(Queues) -> [begin
    {resource, Host, _, Name} = amqqueue:get_name(Q), <<Host/binary, "/", Name/binary>>
  end || Q <- lists:sublist(Queues, Shown)] end,
Summary = fun(Queues) -> #{count => length(Queues), names => Names(Queues)} end,
% During its first boot, a broker has no cluster status file yet.
Members = #{members => try rabbit_mnesia:cluster_nodes(all) catch _:_ -> [] end, up => false},
% A failed write can end these for good, while the broker keeps running.
Crashed = fun() ->
  [<<"metadata store">> || whereis(mnesia_sup) =:= undefined,
    rabbit_feature_flags:is_enabled(khepri_db, non_blocking) =:= false]
  ++ [<<"write-ahead log">> || whereis(ra_log_wal) =:= undefined] end,
case rabbit:is_running() andalso Crashed() of
  false -> Members;
  [_ | _] = Components -> Members#{crashed => Components};
  [] ->
    Here = node(),
    Running = rabbit_mnesia:cluster_nodes(running),
    All = rabbit_amqqueue:list(),
    Quorum = [Q || Q <- All, amqqueue:get_type(Q) =:= rabbit_quorum_queue],
    {_, States} = rabbit_quorum_queue:all_replica_states(),
    RaName = fun(Q) -> element(1, amqqueue:get_pid(Q)) end,
    Replica = fun(Q) -> maps:get(RaName(Q), States, none) end,
    {Mine, Others} = lists:partition(fun(Q) -> lists:member(Here, rabbit_amqqueue:get_quorum_nodes(Q)) end, Quorum),
    Mirrored = [Q || Q <- All, HasMirrors, amqqueue:get_type(Q) =:= rabbit_classic_queue,
      rabbit_mirror_queue_misc:is_mirrored(Q), node(amqqueue:get_pid(Q)) =:= Here],
    Members#{
      up => true,
      running => Running,
      partitions => rabbit_node_monitor:partitions(),
      alarms => [case A of {{resource_limit, What, _}, _} -> What; {What, _} -> What; What -> What end
        || A <- rabbit_alarm:get_local_alarms()],
      maintenance => rabbit_maintenance:is_being_drained_local_read(Here),
      hosts => rabbit_vhost:list_names(),
      queues => length(All),
      leaders => length([Q || Q <- Mine, Replica(Q) =:= leader]),
      % Only a queue's leader has its message count.
      dead_letters => lists:sum([Count || Q <- Mine, Replica(Q) =:= leader,
        Name <- [amqqueue:get_name(Q)], element(4, Name) =:= DeadLetters,
        {_, _, _, Count, _} <- ets:lookup(queue_coarse_metrics, Name)]),
      not_member => Summary(Others),
      stopped => Summary([Q || Q <- Mine, not lists:member(Replica(Q), [leader, follower])]),
      leaderless => Summary([Q || Q <- Mine, ra_leaderboard:lookup_leader(RaName(Q)) =:= undefined]),
      unsynchronised => Summary([Q || Q <- Mirrored, length(amqqueue:get_sync_slave_pids(Q)) < length(Running) - 1])
    }
end
"""
)
"""The local view of the cluster, the alarms and the queue replicas. Does not contact other nodes."""

CRITICAL_QUEUES = f"""
Named = fun(Queues) -> [begin
    {{resource, Host, _, Name}} = amqqueue:get_name(Q), <<Host/binary, "/", Name/binary>>
  end || Q <- Queues] end,
Named(rabbit_quorum_queue:list_with_minimum_quorum()) ++ case {HAS_MIRRORS} of
  true -> Named(rabbit_amqqueue:{_MIRRORED}());
  false -> []
end
"""
"""The queues that would stop or lose messages without this node. Contacts the other nodes."""
