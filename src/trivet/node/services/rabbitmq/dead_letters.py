# SPDX-License-Identifier: GPL-3.0-or-later
"""A dead letter queue for the messages that RabbitMQ 4 would otherwise drop.

A RabbitMQ 4 quorum queue drops a message after 20 redeliveries. Closing a connection counts as a redelivery of every
prefetched message, so messages can be dropped before any consumer has processed them.

RabbitMQ's documentation ("Quorum Queues", "Poison Message Handling") advises against removing the limit, because
endless redelivery can endanger the cluster, and recommends a dead letter queue. So Trivet adds one, with a limit that
occasional consumer restarts do not reach.

The policy has the lowest priority, so the application's own policies and queue arguments override it. Those may have no
dead letter exchange, so an operator policy, which RabbitMQ merges with them, stops their queues from dropping messages.
"""

from __future__ import annotations

NAME = "trivet-dead-letters"
"""The name of both the queue and its exchange, in the application's virtual host."""
POLICY = "trivet-quorum"
DELIVERY_LIMIT = 1000
"""Redeliveries before a message is dead-lettered."""
MAX_DELIVERY_LIMIT = 2**31 - 1
"""The limit for queues without a dead letter exchange.

Not -1 (unlimited): RabbitMQ 4.0 would then log a policy change for every queue every five seconds.
"""

HAS_DEFAULT_LIMIT = "(element(1, string:to_integer(rabbit_misc:version())) >= 4)"
"""Erlang expression: whether the broker has a default delivery limit."""

APPLY = f"""
case {HAS_DEFAULT_LIMIT} of
  false -> [];
  true ->
    Letters = <<"{NAME}">>,
    Exchange = rabbit_misc:r(Host, exchange, Letters),
    Queue = rabbit_misc:r(Host, queue, Letters),
    % Match only the delivery limit: rejected and expired messages are still discarded.
    Binding = {{binding, Exchange, <<>>, Queue,
      [{{<<"x-match">>, longstr, <<"all-with-x">>}}, {{<<"x-last-death-reason">>, longstr, <<"delivery_limit">>}}]}},
    Aside = {{<<"^(?!{NAME}$)">>, [{{<<"delivery-limit">>, {DELIVERY_LIMIT}}},
        {{<<"dead-letter-exchange">>, Letters}}]}},
    Last = {{<<".*">>, [{{<<"delivery-limit">>, {MAX_DELIVERY_LIMIT}}}]}},
    Same = fun
      (not_found, _) -> false;
      (Policy, {{Pattern, Definition}}) ->
        {{proplists:get_value(pattern, Policy), lists:sort(proplists:get_value(definition, Policy))}}
          =:= {{Pattern, lists:sort(Definition)}}
    end,
    Set = fun(Function, {{Pattern, Definition}}) ->
      Must(rabbit_policy:Function(Host, <<"{POLICY}">>, Pattern, Definition, -1, <<"quorum_queues">>, Me))
    end,
    lists:append([
      case rabbit_amqqueue:exists(Queue) of
        true -> [];
        false ->
          case rabbit_amqqueue:declare(Queue, true, false, [{{<<"x-queue-type">>, longstr, <<"quorum">>}}], none, Me) of
            {{new, _}} -> [<<"dead letter queue">>];
            {{existing, _}} -> [];
            WhyNot -> throw({{refused, io_lib:format("~0tp", [WhyNot])}})
          end
      end,
      case rabbit_binding:exists(Binding) of
        true -> [];
        _ ->
          {{ok, _}} = rabbit_exchange:declare(Exchange, headers, true, false, true, [], Me),
          Must(rabbit_binding:add(Binding, Me)), [<<"dead letter exchange">>]
      end,
      case Same(rabbit_policy:lookup(Host, <<"{POLICY}">>), Aside) of
        true -> [];
        false -> Set(set, Aside), [<<"delivery limit">>]
      end,
      case Same(rabbit_policy:lookup_op(Host, <<"{POLICY}">>), Last) of
        true -> [];
        false -> Set(set_op, Last), [<<"delivery limit of other policies">>]
      end
    ])
end
"""
"""Sets all of this up in the virtual host ``Host``. Appended to ``definitions._APPLY``, whose variables it uses."""
