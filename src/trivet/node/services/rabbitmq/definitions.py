# SPDX-License-Identifier: GPL-3.0-or-later
"""Configure the application's virtual host, user and queue replication.

Idempotent. Changes made on one member apply to the whole cluster.
"""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.services.rabbitmq import dead_letters
from trivet.node.services.rabbitmq.broker import Broker, binary

TIMEOUT_SECONDS = 90.0
"""RabbitMQ waits up to 45 s for a new virtual host to start on all nodes."""
MIRRORED = "classic_mirrored"
POLICY = "trivet-mirrored"


@dataclass(frozen=True)
class Definitions:
    """The desired configuration.

    Attributes:
        queue_type: the type of durable queues that are declared without one: ``quorum`` or :data:`MIRRORED`.
    """

    cluster: str
    virtual_host: str
    user: str
    password: str
    queue_type: str

    def apply(self, broker: Broker) -> list[str]:
        changed: list[str] = broker.evaluate(self._expression(), TIMEOUT_SECONDS)
        return changed

    def _expression(self) -> str:
        mirrored = self.queue_type == MIRRORED
        values = {
            "Cluster": binary(self.cluster),
            "Host": binary(self.virtual_host),
            "User": binary(self.user),
            "Password": binary(self.password),
            "Policy": binary(POLICY),
            "Kind": "undefined" if mirrored else binary(self.queue_type),
            "Mirrored": "true" if mirrored else "false",
        }
        bindings = "".join(f"{name} = {value},\n" for name, value in values.items())
        return f"{bindings}{_APPLY} ++ {dead_letters.APPLY}"


def set_limits(broker: Broker, memory_bytes: int, disk_bytes: int) -> list[str]:
    changed: list[str] = broker.evaluate(_LIMITS % {"memory": memory_bytes, "disk": disk_bytes}, TIMEOUT_SECONDS)
    return changed


_LIMITS = """
Memory = {absolute, %(memory)d},
lists:append([
  case vm_memory_monitor:get_vm_memory_high_watermark() of
    Memory -> [];
    _ -> vm_memory_monitor:set_vm_memory_high_watermark(Memory), [<<"memory limit">>]
  end,
  case rabbit_disk_monitor:get_disk_free_limit() of
    %(disk)d -> [];
    _ -> rabbit_disk_monitor:set_disk_free_limit(%(disk)d), [<<"free disk limit">>]
  end
])
"""
# Act as rmq-cli, like RabbitMQ's own command line: that user is not granted permissions on a new virtual host.
_APPLY = """
Me = <<"rmq-cli">>,
Everything = <<".*">>,
Definition = [{<<"ha-mode">>, <<"all">>}, {<<"ha-sync-mode">>, <<"automatic">>}],
Must = fun(ok) -> ok; ({_, Why}) -> throw({refused, io_lib:format("~0tp", [Why])}) end,
lists:append([
  case rabbit_nodes:cluster_name() of
    Cluster -> [];
    _ -> rabbit_nodes:set_cluster_name(Cluster, Me), [<<"cluster name">>]
  end,
  case rabbit_vhost:exists(Host) of
    true -> [];
    false ->
      Must(rabbit_vhost:put_vhost(Host, <<"Made by Trivet">>, <<>>, Kind, undefined, Me)),
      [<<"virtual host">>]
  end,
  case maps:get(default_queue_type, vhost:get_metadata(rabbit_vhost:lookup(Host)), undefined) of
    Kind -> [];
    _ ->
      % update_metadata/3 exists in RabbitMQ 3.12 and later.
      case erlang:function_exported(rabbit_vhost, update_metadata, 3) of
        true -> ok = rabbit_vhost:update_metadata(Host, #{default_queue_type => Kind}, Me);
        false ->
          rabbit_misc:execute_mnesia_transaction(fun() ->
            rabbit_vhost:update_metadata(Host, fun(Meta) -> Meta#{default_queue_type => Kind} end)
          end)
      end,
      [<<"default queue type">>]
  end,
  case rabbit_auth_backend_internal:exists(User) of
    false -> Must(rabbit_auth_backend_internal:add_user(User, Password, Me)), [<<"user">>];
    true ->
      case rabbit_auth_backend_internal:user_login_authentication(User, [{password, Password}]) of
        {ok, _} -> [];
        _ -> Must(rabbit_auth_backend_internal:change_password(User, Password, Me)), [<<"password">>]
      end
  end,
  case [P || P <- rabbit_auth_backend_internal:list_user_permissions(User), proplists:get_value(vhost, P) =:= Host,
         [proplists:get_value(K, P) || K <- [configure, write, read]] =:= [Everything, Everything, Everything]] of
    [_] -> [];
    [] ->
      ok = rabbit_auth_backend_internal:set_permissions(User, Host, Everything, Everything, Everything, Me),
      [<<"permissions">>]
  end,
  case rabbit_auth_backend_internal:exists(<<"guest">>) of
    false -> [];
    true -> ok = rabbit_auth_backend_internal:delete_user(<<"guest">>, Me), [<<"user guest removed">>]
  end,
  case {Mirrored, rabbit_policy:lookup(Host, Policy)} of
    {false, not_found} -> [];
    {false, _} -> ok = rabbit_policy:delete(Host, Policy, Me), [<<"policy removed">>];
    {true, not_found} ->
      Must(rabbit_policy:set(Host, Policy, Everything, Definition, 0, <<"queues">>, Me)),
      [<<"policy">>];
    {true, _} -> []
  end
])
"""
