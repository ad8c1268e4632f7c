# SPDX-License-Identifier: GPL-3.0-or-later
"""Where messages go that no consumer gets done: RabbitMQ 4 would drop them.

A quorum queue of RabbitMQ 4 counts how often a message came back, and drops it after 20 times. Each end of a connection
is one time for all messages that were sent ahead on it, so it drops messages that no consumer has looked at.

RabbitMQ's documentation ("Quorum Queues", "Poison Message Handling") advises against having no limit, since messages
that go round for ever can threaten the cluster, and for a dead letter queue for all quorum queues. So there is one, and
a limit that a consumer which is only started again now and then does not reach.

The policy has the lowest priority: a policy or an argument of the application's own comes before it. No policy of an
application has a dead letter queue unless it names one, so a second policy, an operator's, which is joined with those,
keeps their queues from dropping.
"""

from __future__ import annotations

NAME = "trivet-dead-letters"
"""The queue, and the exchange before it, in the application's virtual host."""
POLICY = "trivet-quorum"
RETURNS = 1000
"""So often a message comes back before it is set aside."""
NEVER = 2**31 - 1
"""The same where there is no place to set it aside.

With -1, which means no limit, RabbitMQ 4.0 finds the policy changed every five seconds, and logs that for each queue.
"""

DROPS = "(element(1, string:to_integer(rabbit_misc:version())) >= 4)"
"""Whether the broker has a limit unless it is told one."""

KEEP = f"""
case {DROPS} of
  false -> [];
  true ->
    Letters = <<"{NAME}">>,
    Exchange = rabbit_misc:r(Host, exchange, Letters),
    Queue = rabbit_misc:r(Host, queue, Letters),
    % Messages that consumers refuse for good, or that are too old, go where they went before.
    Binding = {{binding, Exchange, <<>>, Queue,
      [{{<<"x-match">>, longstr, <<"all-with-x">>}}, {{<<"x-last-death-reason">>, longstr, <<"delivery_limit">>}}]}},
    Aside = {{<<"^(?!{NAME}$)">>, [{{<<"delivery-limit">>, {RETURNS}}}, {{<<"dead-letter-exchange">>, Letters}}]}},
    Last = {{<<".*">>, [{{<<"delivery-limit">>, {NEVER}}}]}},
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
            {{new, _}} -> [<<"queue of dead letters">>];
            {{existing, _}} -> [];
            WhyNot -> throw({{refused, io_lib:format("~0tp", [WhyNot])}})
          end
      end,
      case rabbit_binding:exists(Binding) of
        true -> [];
        _ ->
          {{ok, _}} = rabbit_exchange:declare(Exchange, headers, true, false, true, [], Me),
          Must(rabbit_binding:add(Binding, Me)), [<<"way to the dead letters">>]
      end,
      case Same(rabbit_policy:lookup(Host, <<"{POLICY}">>), Aside) of
        true -> [];
        false -> Set(set, Aside), [<<"limit of returns">>]
      end,
      case Same(rabbit_policy:lookup_op(Host, <<"{POLICY}">>), Last) of
        true -> [];
        false -> Set(set_op, Last), [<<"limit of returns of other policies">>]
      end
    ])
end
"""
"""Has it all in the virtual host ``Host``; a part of :data:`trivet.node.services.rabbitmq.definitions._APPLY`."""
