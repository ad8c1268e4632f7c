# SPDX-License-Identifier: GPL-3.0-or-later
"""The actions of the hetzner provider on an environment's servers."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import pytest

from tests.hetzner.api import Api
from tests.unit.hetzner.shop import Clock, Shop
from trivet.errors import InputError, TrivetError
from trivet.machines.providers import provider_for
from trivet.machines.providers.hetzner.folder import SETTINGS, TOKEN
from trivet.machines.providers.hetzner.settings import Settings
from trivet.model import Size


def resize(shop: Shop, size: str) -> None:
    """Resize a node as a rollout does."""
    provider, node = provider_for(shop.load()), shop.node()
    provider.check(node, size)
    provider.stop(node)
    provider.resize(node, size)
    provider.start(node)


def renew(shop: Shop) -> str:
    """Recreate a node as a replacement does."""
    provider, node = provider_for(shop.load()), shop.node()
    provider.check_create(node.name, "6", node.address)
    provider.delete(node)
    return provider.create(node.name, "6", node.address)


def test_resizes_up_and_down_keeping_the_disk(rented: Shop, api: Api) -> None:
    server, keys = api.project.get("servers", "shop-2"), rented.known_hosts()
    assert rented.provider().target("48") == Size("48", 16, 65536)
    resize(rented, "12")
    assert (server["server_type"]["name"], server["primary_disk_size"], server["status"]) == ("cx33", 40, "running")
    assert [line.rpartition("/")[2] for line in api.changes()] == ["shutdown", "change_type"]
    resize(rented, "6")
    assert (server["server_type"]["name"], server["status"]) == ("cx23", "running")
    assert rented.known_hosts() == keys


def test_every_action_is_idempotent(rented: Shop, api: Api) -> None:
    provider, node = rented.provider(), rented.node()
    for verb in (provider.stop, provider.stop, lambda node: provider.resize(node, "6"), provider.start, provider.start):
        verb(node)
    assert provider.create(node.name, "6", node.address) == node.address
    assert [line.rpartition("/")[2] for line in api.changes()] == ["shutdown", "poweron"]


def test_rejects_an_impossible_size_before_stopping(rented: Shop, api: Api) -> None:
    api.project.get("servers", "shop-2")["primary_disk_size"] = 80
    api.project.sell_out("cx33")
    for name, why in {
        "cx33": "server type cx33 is currently unavailable in fsn1",
        "cpx11": "server type cpx11 is currently unavailable in fsn1",
        "cx22": "its disk of 80 GB cannot shrink to the 40 GB",
        "cx99": "no server type cx99",
    }.items():
        rented.variables["trivet_hetzner_server_types"] = {"12": name}
        with pytest.raises(InputError, match=why) as error:
            resize(rented, "12")
        assert "trivet_hetzner_server_types" in str(error.value.next_command)
    with pytest.raises(InputError, match="no server type for size 24; it has 12"):
        resize(rented, "24")
    assert api.changes() == []


def test_resize_does_not_stop_a_running_server(rented: Shop, api: Api) -> None:
    with pytest.raises(TrivetError, match="server_not_stopped"):
        rented.provider().resize(rented.node(), "12")
    assert api.project.get("servers", "shop-2")["status"] == "running"


def test_a_stuck_resize_halts_and_is_awaited_on_resume(rented: Shop, api: Api, clock: Clock) -> None:
    api.project.hanging.add("change_server_type")
    with pytest.raises(TrivetError, match="resizing the server shop-2 to cx33 timed out at Hetzner after 1800 s"):
        resize(rented, "12")
    assert len(api.calls) < 250, "half an hour has 1800 calls"
    later = clock.now + 60
    api.after_call = lambda call: api.project.hanging.clear() if clock.now > later else None
    resize(rented, "12")
    server = api.project.get("servers", "shop-2")
    assert (server["server_type"]["name"], server["status"]) == ("cx33", "running")
    assert sum(line.endswith("change_type") for line in api.changes()) == 1


def test_starts_the_server_unchanged_after_a_failed_resize(rented: Shop, api: Api) -> None:
    api.project.failing.add("change_server_type")
    with pytest.raises(TrivetError, match=r"to cx33 failed at Hetzner: Action failed \(action_failed, action \d+\)"):
        resize(rented, "12")
    rented.provider().start(rented.node())
    server = api.project.get("servers", "shop-2")
    assert (server["server_type"]["name"], server["status"]) == ("cx23", "running")


def test_never_forces_a_power_off(rented: Shop, api: Api) -> None:
    api.project.hanging.add("halt")
    with pytest.raises(TrivetError, match="shutting down the server shop-2 timed out at Hetzner after 600 s"):
        resize(rented, "12")
    assert [line.rpartition("/")[2] for line in api.changes()] == ["shutdown"]


def test_a_replacement_keeps_both_addresses_and_gets_an_empty_volume(rented: Shop, api: Api) -> None:
    node, names, keys = rented.node(), api.project.names(), rented.known_hosts()
    old = [api.project.get(kind, "shop-2")["id"] for kind in ("servers", "volumes")]
    assert renew(rented) == node.address
    server, volume = api.project.get("servers", "shop-2"), api.project.get("volumes", "shop-2")
    assert not {server["id"], volume["id"]} & set(old) and volume["server"] == server["id"]
    assert (server["public_net"]["ipv4"]["ip"], api.project.names()) == (node.ssh_host, names)
    assert len(api.project.get("load_balancers", "shop")["targets"]) == 2, "it cannot serve yet"
    rented.provider().admit(node)
    assert {"id": server["id"]} in [one["server"] for one in api.project.get("load_balancers", "shop")["targets"]]
    assert [address for address, key in rented.known_hosts().items() if keys[address] != key] == [node.ssh_host]


def test_does_not_delete_a_server_that_cannot_be_recreated(rented: Shop, api: Api) -> None:
    api.project.get("volumes", "shop-2")["protection"]["delete"] = True
    with pytest.raises(InputError, match="the volume shop-2 is protected"):
        renew(rented)
    api.project.sold["images"].clear()
    with pytest.raises(InputError, match="no image debian-13"):
        renew(rented)
    api.project.sell_out("cx23")
    with pytest.raises(InputError, match="server type cx23 is currently unavailable"):
        renew(rented)
    assert api.changes() == []


def test_a_replacement_halts_until_the_volume_detaches(rented: Shop, api: Api) -> None:
    api.project.sticking = True
    api.project.hanging.add("detach_volume")
    old = api.project.get("volumes", "shop-2")["id"]
    with pytest.raises(TrivetError, match="cannot detach the volume shop-2"):
        renew(rented)
    api.project.hanging.clear()
    assert renew(rented) == "10.0.0.12"
    assert api.project.get("volumes", "shop-2")["id"] != old


def test_rejects_logins_to_a_server_that_is_not_set_up(rented: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise a resumed replacement would keep it, without its volume."""
    monkeypatch.setenv("NOT_READY", "it has no /dev/disk after 120 s")
    with pytest.raises(TrivetError, match="shop-2 is running, but its setup failed: it has no /dev/disk"):
        renew(rented)
    assert rented.node().ssh_host not in rented.known_hosts()


def test_a_web_node_has_no_volume_and_is_no_balancer_target(rented: Shop, api: Api) -> None:
    before = api.project.names()
    for name in ("shop-web-1", "shop-web-2"):
        rented.web[name] = rented.provider().create(name, "6")
    assert list(rented.web.values()) == ["10.0.0.31", "10.0.0.32"]
    node, server = rented.node("shop-web-2"), api.project.get("servers", "shop-web-2")
    assert (node.address, node.ssh_host) == ("10.0.0.32", server["public_net"]["ipv4"]["ip"])
    assert not server["volumes"] and len(api.project.get("load_balancers", "shop")["targets"]) == 3
    for name in (*rented.web, *rented.web):
        rented.provider().delete(rented.node(name))
    assert api.project.names() == before
    assert len(rented.known_hosts()) == len(list((rented.folder / "host_vars").iterdir())) == 3


def test_rejects_a_server_with_a_different_address(rented: Shop) -> None:
    with pytest.raises(InputError, match=r"has the private address 10.0.0.12, but .* specifies 10.0.0.99"):
        rented.provider().check(replace(rented.node(), address="10.0.0.99"))


def test_records_a_new_size_only_in_the_file_that_defines_it(shop: Shop) -> None:
    file = shop.folder / SETTINGS
    before = file.read_text().replace('trivet_size: "6"', "trivet_size: 6  # for now")
    file.write_text(before)
    assert shop.provider().record("trivet_size", "12")
    assert file.read_text() == before.replace("trivet_size: 6", 'trivet_size: "12"')
    assert not shop.provider().record("base_debian_release", "trixie")
    # Another file takes precedence.
    shop.variables["trivet_size"] = "24"
    assert not shop.provider().record("trivet_size", "48")


WRONG: list[tuple[str, Any, str]] = [
    ("id", None, "is not set"),
    ("id", "a,b", "must consist of lower-case letters"),
    ("location", "{{ place }}", "without a template"),
    ("server_types", ["cx23"], "must be a map"),
    ("server_types", {"7": "cx23"}, "has size '7'"),
    ("network", "10.0.0.0/25", "private IPv4 network"),
    ("network", "203.0.113.0/24", "private IPv4 network"),
    ("volume_gb", 9, "from 10 to 10240"),
    ("endpoint", "http://api.example/v1", "must be an https or a localhost URL"),
    ("endpoint", "http://[", "must be an https or a localhost URL"),
]


def test_reports_an_invalid_setting(shop: Shop) -> None:
    for key, value, why in WRONG:
        shop.variables = {f"trivet_hetzner_{key}": value}
        with pytest.raises(InputError, match=f"{shop.folder}: trivet_hetzner_{key} .*{why}"):
            Settings.of(shop.load())


def test_tests_use_only_the_configured_endpoint(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    shop.variables["trivet_hetzner_endpoint"] = None
    monkeypatch.undo()
    with pytest.raises(InputError, match="HCLOUD_ENDPOINT is 'nowhere'"):
        Settings.of(shop.load())


def test_does_not_show_a_malformed_token(shop: Shop) -> None:
    (shop.folder / TOKEN).write_text("very secret\nwords")
    with pytest.raises(InputError, match=r"token.yml: token does not contain a Hetzner Cloud API token") as error:
        shop.provider()
    assert "secret" not in error.value.message
