# SPDX-License-Identifier: GPL-3.0-or-later
"""Provisioning is idempotent, and destroying an environment leaves other resources alone."""

from __future__ import annotations

from dataclasses import replace
from decimal import Decimal
from typing import Any

import pytest
import yaml

from tests.hetzner.api import CUT, READING_TOKEN, TOKEN, Api, Fault
from tests.unit.hetzner.shop import ANSWERS, NODES, PUBLIC_KEY, Clock, Shop
from trivet.errors import InputError, TrivetError
from trivet.machines.providers.hetzner import cloud
from trivet.machines.providers.hetzner.folder import TOKEN as TOKEN_FILE
from trivet.operations.provisioning import ProviderCatalog, ProvisionRequest

WHOLE = {
    **dict.fromkeys(("servers", "volumes", "primary_ips"), NODES),
    **{kind: ["shop"] for kind in ("networks", "firewalls", "placement_groups", "load_balancers")},
}


def assert_whole(api: Api, shop: Shop) -> None:
    names = api.project.names()
    assert len(names.pop("ssh_keys")) == 1
    assert names == WHOLE
    balancer, environment = api.project.get("load_balancers", "shop"), shop.load()
    assert environment.public_addresses == (balancer["public_net"]["ipv4"]["ip"],)
    assert environment.balancer and environment.balancer.networks == (f"{balancer['private_net'][0]['ip']}/32",)
    for node in environment.nodes:
        server = api.project.get("servers", node.name)
        assert (server["status"], server["private_net"][0]["ip"]) == ("running", node.address)
        assert (node.ssh_host, node.variables["trivet_interface"]) == (server["public_net"]["ipv4"]["ip"], "enp7s0")
        assert server["volumes"] == [api.project.get("volumes", node.name)["id"]]
        assert server["placement_group"] and server["public_net"]["firewalls"]
        assert [one["use_private_ip"] for one in balancer["targets"] if one["server"]["id"] == server["id"]] == [True]
        assert node.ssh_host in shop.known_hosts()


def foreign_server(api: Api, name: str, **more: Any) -> dict[str, Any]:
    body = {"name": name, "server_type": "cx23", "image": "debian-13", "location": "fsn1", **more}
    return api.project.post_servers(body)["server"]


@pytest.mark.parametrize(
    ("size", "wish", "types", "net"),
    [
        # Skips the deprecated cx22, the ARM server, and types with too little memory.
        ("6", ProvisionRequest("fsn1"), "cx23 cx33 cx43 ccx43 ccx53", "30.00"),
        ("6", ProvisionRequest("ash", volume_gb=10), "ccx13 ccx23 ccx33 ccx43 ccx53", "69.00"),
        # Downsizing to size 6 needs a type that fits the disk of size 12.
        ("12", ProvisionRequest("fsn1"), "cpx22 cx33 cx43 ccx43 ccx53", "39.00"),
        ("24", ProvisionRequest("fsn1", dedicated=True), "ccx33 ccx43 ccx53", "255.00"),
    ],
)
def test_offers_the_cheapest_servers_without_creating_anything(
    api: Api, size: str, wish: ProvisionRequest, types: str, net: str
) -> None:
    offer = ProviderCatalog(TOKEN).offer(replace(ANSWERS, size=size), wish)
    assert offer.answers.rented
    assert list(offer.answers.rented.settings["trivet_hetzner_server_types"].values()) == types.split()
    assert offer.price.net == Decimal(net)
    assert abs(offer.price.gross - Decimal(net) * Decimal("1.19")) <= Decimal("0.02")
    assert api.changes() == []


def test_skips_a_sold_out_type(api: Api) -> None:
    api.project.sell_out("cx23")
    assert "cpx22" in ProviderCatalog(TOKEN).offer(ANSWERS, ProvisionRequest("fsn1")).price.items[0].what
    api.project.sell_out("ccx13")
    with pytest.raises(InputError, match="no server of size 6 in ash"):
        ProviderCatalog(TOKEN).offer(ANSWERS, ProvisionRequest("ash"))


def test_provisions_everything_and_is_idempotent(shop: Shop, api: Api) -> None:
    shop.rental().provision()
    assert_whole(api, shop)
    assert len(api.calls) < 400, "a project has 3600 calls an hour"
    ordered = [call.body for call in api.calls if call.line == "POST /servers"]
    assert [yaml.safe_load(body["user_data"]) for body in ordered] == [{"manage_etc_hosts": False}] * 3
    rules = api.project.get("firewalls", "shop")["rules"]
    assert [(rule["protocol"], rule["port"]) for rule in rules] == [("tcp", "22"), ("icmp", None)]
    api.calls.clear()
    assert shop.rental().missing() == []
    shop.rental().provision()
    assert api.changes() == []


def test_creates_no_duplicates_when_interrupted_at_any_step(
    shop: Shop, api: Api, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = cloud.Client.__init__

    def interrupted(client: Any, *words: Any, **more: Any) -> None:
        request(client, *words, **more)
        client._client._session.hooks["response"].append(interrupt)

    def interrupt(response: Any, **_more: Any) -> None:
        if response.request.method != "GET":
            raise KeyboardInterrupt

    monkeypatch.setattr(cloud.Client, "__init__", interrupted)
    for runs in range(1, 40):  # noqa: B007
        try:
            shop.rental().provision()
            break
        except KeyboardInterrupt:
            continue
    assert_whole(api, shop)
    assert runs == len(api.changes()) + 1 > 20
    assert all(call.status < 400 for call in api.calls)


@pytest.mark.parametrize("code", ["server_error", "timeout", CUT])
def test_lost_responses_cause_no_duplicates_or_leftovers(shop: Shop, api: Api, code: str) -> None:
    api.faults = [Fault("(POST|DELETE) .*", code, times=999, done=True), Fault("GET .*", code, times=999, every=7)]
    shop.rental().provision()
    assert_whole(api, shop)
    shop.destroy()
    assert api.project.names() == {}


def test_waits_out_the_rate_limit(shop: Shop, api: Api) -> None:
    api.calls_left = -60
    shop.rental().provision()
    assert_whole(api, shop)
    assert any(call.status == 429 for call in api.calls)
    assert any("limit of 3600 requests" in words for words in shop.said)


@pytest.mark.parametrize(
    ("code", "advice"), [("server_error", "status.hetzner.com"), ("rate_limit_exceeded", "other API clients")]
)
def test_gives_up_on_a_persistently_failing_api(shop: Shop, api: Api, clock: Clock, code: str, advice: str) -> None:
    api.faults = [Fault("POST /networks", code, times=999)]
    with pytest.raises(
        TrivetError, match=rf"creating the network shop still fails at Hetzner after 180 s: .*{code}"
    ) as error:
        shop.rental().provision()
    assert advice in str(error.value.next_command)
    assert clock.now < 300


def test_halts_until_the_account_limit_is_raised(shop: Shop, api: Api) -> None:
    api.project.server_limit = 2
    with pytest.raises(TrivetError, match=r"creating the server shop-3 failed .* server limit reached") as error:
        shop.rental().provision()
    assert "raise the limits" in str(error.value.next_command)
    assert shop.rental().missing() == ["server shop-3", "volume shop-3"]
    api.project.server_limit = 3
    shop.rental().provision()
    assert_whole(api, shop)


def test_reports_a_read_only_token_without_showing_it(shop: Shop, api: Api) -> None:
    (shop.folder / TOKEN_FILE).write_text(READING_TOKEN)
    with pytest.raises(InputError, match=r"rejected the token: .*token_readonly") as error:
        shop.rental().provision()
    assert f"{shop.folder / TOKEN_FILE}" in str(error.value.next_command)
    assert READING_TOKEN not in f"{error.value.message} {error.value.next_command} {shop.said}"
    assert api.project.names() == {}


def test_rejects_a_taken_name_before_creating_anything(shop: Shop, api: Api) -> None:
    # On the second page of results, and owned by another inventory of the same name.
    for number in range(60):
        foreign_server(api, f"other-{number}")
    foreign_server(api, "shop-3", labels={"trivet-environment": "shop", "trivet-id": "another"})
    with pytest.raises(InputError, match="has a server shop-3 that was not created for this inventory"):
        shop.rental().provision()
    shop.destroy()
    assert api.changes() == []


def test_does_not_recreate_a_lost_server(rented: Shop, api: Api) -> None:
    api.answer("DELETE", f"/v1/servers/{api.project.get('servers', 'shop-2')['id']}", TOKEN, {})
    api.calls.clear()
    with pytest.raises(InputError, match="the server of shop-2 no longer exists") as error:
        rented.rental().provision()
    assert "trivet node replace shop --node shop-2" in str(error.value.next_command)
    assert api.changes() == []


def test_rejects_a_change_until_slow_health_checks_are_fixed(rented: Shop) -> None:
    rented.variables["trivet_balancer_check_interval_seconds"] = 5
    with pytest.raises(InputError, match=r"needs 55 s to detect a drained node, but .* specifies 25 s"):
        rented.provider().check(rented.node())
    rented.rental().provision()
    rented.provider().check(rented.node())


def test_fails_if_the_balancer_has_no_healthy_node(rented: Shop, api: Api, monkeypatch: pytest.MonkeyPatch) -> None:
    rented.rental().wait_until_serving()
    monkeypatch.setattr(api.project.ground, "is_healthy", lambda port, address: (port, address) != (443, "10.0.0.12"))
    with pytest.raises(TrivetError, match="health check of every node by the load balancer shop timed out"):
        rented.rental().wait_until_serving()


def test_destroys_only_its_own_resources(shop: Shop, api: Api) -> None:
    # The operator's key already existed in the project.
    api.project.post_ssh_keys({"name": "laptop", "public_key": PUBLIC_KEY})
    foreign_server(api, "shop-9", labels={"trivet-environment": "shop"})
    api.project.post_volumes({"name": "shop", "size": 10, "location": "fsn1"})
    before = api.project.names()
    shop.rental().provision()
    shop.provider().create("shop-web-1", "6")
    shop.destroy()
    assert api.project.names() == before
    # Its addresses now belong to other customers.
    assert not (shop.folder / "host_vars").exists() and shop.known_hosts() == {}
    assert shop.load().public_addresses == ("10.0.0.5",)


def test_refuses_to_destroy_protected_or_shared_resources(rented: Shop, api: Api, clock: Clock) -> None:
    api.project.get("volumes", "shop-1")["protection"]["delete"] = True
    other = foreign_server(api, "erp", firewalls=[{"firewall": api.project.get("firewalls", "shop")["id"]}])
    api.project.servers_attach_to_network(other, {"network": "shop", "ip": "10.0.0.99"})
    clock.sleep(10)
    assert rented.rental().plan_removal()[1] == [
        "the volume shop-1 is protected against deletion",
        "the server erp, which Trivet did not create, uses the network shop",
        "the server erp, which Trivet did not create, uses the firewall shop",
    ]


def test_destroys_everything_but_a_stuck_volume(rented: Shop, api: Api) -> None:
    api.project.sticking = True
    api.project.failing.add("detach_volume")
    with pytest.raises(TrivetError, match=r"could not delete at Hetzner: volume shop-1, .*cannot detach") as error:
        rented.destroy()
    assert "support" in str(error.value.next_command)
    assert api.project.names() == {"volumes": NODES}
    api.project.failing.clear()
    rented.destroy()
    assert api.project.names() == {}


def test_can_provision_again_after_destroying(rented: Shop, api: Api) -> None:
    keys = rented.known_hosts()
    rented.destroy()
    rented.rental().provision()
    assert_whole(api, rented)
    assert not set(keys.values()) & set(rented.known_hosts().values())
