# SPDX-License-Identifier: GPL-3.0-or-later
"""Listing, clearing and expiring a node's flags, with real files and fake daemons."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from trivet.node.agent import announce, flags, serve, units
from trivet.node.agent import lease as lease_module
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import SEARCH_ALLOCATION, SEARCH_ALLOCATION_FLAG
from trivet.node.health.external import NoAnswer
from trivet.node.services.gateway import command as gateway
from trivet.node.services.proxy import flags as proxy_flags
from trivet.node.services.proxy.hold import AsyncRuntime
from trivet.node.services.search import command as search

ADDRESS = "203.0.113.11"
CONFIG: dict[str, Any] = {
    "environment": "test",
    "id": 1,
    "name": "n1",
    "address": "10.0.0.1",
    "interface": "eth0",
    "gateways": [ADDRESS],
    "nodes": [{"name": f"n{n}", "id": n, "address": f"10.0.0.{n}"} for n in (1, 2, 3)],
}


class FakeNode:
    """A node's fake daemons and its flag directories."""

    def __init__(self, folder: Path) -> None:
        self.drains = FlagFiles(folder / "drain")
        self.units = FlagFiles(folder / "units")
        self.enabled = {"mariadb": True, "opensearch": True}
        self.settings: dict[str, dict[str, Any]] = {"persistent": {}, "transient": {}}
        self.search_answers = True
        self.held = False
        self.systemd_fails = False

    def systemctl(self, verb: str, *names: str) -> None:
        for name in names:
            if self.systemd_fails or name not in self.enabled:
                raise AgentError(f"systemctl {verb} {name}: no")
            self.enabled[name] = verb == "enable"

    def request(self, _config: Any, method: str, _path: str, body: Any = None) -> dict[str, Any]:
        if not self.search_answers:
            raise AgentError("no search node is responding")
        if method == "PUT":
            for layer, changes in body.items():
                merged = {**self.settings[layer], **changes}
                self.settings[layer] = {key: value for key, value in merged.items() if value is not None}
        return self.settings

    # HAProxy's stats socket.

    def ask(self, command: str) -> str:
        assert "handover" in command
        status = "MAINT" if self.held else "no check"
        header = "# pxname,svname,sid,status,bck,weight,scur,addr,check_status,lastchg\n"
        return f"{header}handover,db_writer,1,{status},0,1,0,127.0.0.1:9,\n"

    def tell(self, command: str) -> None:
        assert command == "set server handover/db_writer state ready"
        self.held = False


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeNode]:
    made = FakeNode(tmp_path)
    monkeypatch.setattr(flags, "DRAIN_DIRECTORY", made.drains.directory)
    for module in (flags, units):
        monkeypatch.setattr(module, "DISABLED_UNITS_DIRECTORY", made.units.directory)
    monkeypatch.setattr(units, "systemctl", made.systemctl)
    monkeypatch.setattr(search, "request", made.request)
    monkeypatch.setattr(proxy_flags, "Runtime", lambda: made)
    monkeypatch.setattr(proxy_flags, "unit_state", lambda _unit, _deadline: "active")
    monkeypatch.setattr(gateway, "DIRECTORY", tmp_path / "gateway")
    monkeypatch.setattr(gateway, "held_addresses", lambda _config: [])
    monkeypatch.setattr(lease_module, "LEASE_FILE", tmp_path / "lease.json")
    yield made


def run(*words: str) -> dict[str, Any]:
    parser = argparse.ArgumentParser()
    module = {"flags": flags, "units": units, "search": search, "gateway": gateway}[words[0]]
    module.add_commands(parser.add_subparsers(required=True))
    args = parser.parse_args(words)
    answer: dict[str, Any] = args.run(args, CONFIG)
    return answer


def listed() -> set[tuple[str, str, str]]:
    return {(item["kind"], item["subject"], item["owner"]) for item in run("flags", "list")["flags"]}


def set_everything(world: FakeNode, seconds: float = 600) -> None:
    """Set one flag of each kind. All but the hold have the owner ``one``."""
    world.drains.set("web", "one", seconds)
    run("units", "disable", "mariadb", "--owner", "one", "--expires", "600")
    world.units.set("mariadb", "one", seconds)
    run("search", "allocation", "primaries", "--owner", "one", "--expires", "600")
    flag = json.loads(world.settings["persistent"][SEARCH_ALLOCATION_FLAG])
    world.settings["persistent"][SEARCH_ALLOCATION_FLAG] = json.dumps(flag | {"expires": flag["since"] + seconds})
    run("gateway", "release", ADDRESS, "--owner", "one", "--expires", str(seconds))
    world.held = True


EVERYTHING = {
    ("drain", "web", "one"),
    ("unit", "mariadb", "one"),
    ("allocation", "primaries", "one"),
    ("release", ADDRESS, "one"),
    ("hold", "db_writer", "unknown"),
}


def test_lists_every_kind_with_owner_expiry_and_description(world: FakeNode) -> None:
    assert run("flags", "list") == {"flags": [], "unknown": {}, "lease": None}
    set_everything(world)
    answer = run("flags", "list")
    assert listed() == EVERYTHING
    for item in answer["flags"]:
        assert item["what"]
        assert item["scope"] == ("cluster" if item["kind"] == "allocation" else "node")
        if item["kind"] != "hold":
            assert item["expires"] - item["since"] == pytest.approx(600, abs=1)
            assert not item["expired"]


def test_clear_removes_the_selected_flags_and_is_idempotent(world: FakeNode) -> None:
    set_everything(world)
    world.drains.set("redis", "two", 600)
    done = run("flags", "clear", "--owner", "one")
    assert {item["kind"] for item in done["cleared"]} == {"drain", "unit", "allocation", "release"}
    assert all(item["did"] for item in done["cleared"])
    assert listed() == {("drain", "redis", "two"), ("hold", "db_writer", "unknown")}
    assert world.enabled["mariadb"]
    assert world.settings == {"persistent": {}, "transient": {}}
    assert (gateway.DIRECTORY / "1.release").read_text() == "0\n"
    assert run("flags", "clear", "--owner", "one") == {"cleared": [], "changed": False}
    run("flags", "clear", "--kind", "hold")
    assert not world.held
    run("flags", "clear", "--all")
    assert listed() == set()


def test_clear_requires_a_selection(world: FakeNode) -> None:
    set_everything(world)
    with pytest.raises(AgentError, match="select flags with"):
        run("flags", "clear", "--expired")
    assert listed() == EVERYTHING


def test_expire_clears_only_expired_flags(world: FakeNode) -> None:
    set_everything(world, seconds=-1)
    world.drains.set("redis", "two", 600)
    run("units", "disable", "opensearch", "--owner", "two", "--expires", "600")
    run("flags", "expire")
    assert listed() == {("drain", "redis", "two"), ("unit", "opensearch", "two"), ("hold", "db_writer", "unknown")}
    assert world.enabled == {"mariadb": True, "opensearch": False}
    assert world.settings["persistent"] == {}


def test_renewed_allocation_limit_does_not_expire(world: FakeNode) -> None:
    set_everything(world, seconds=-1)
    before = json.loads(world.settings["persistent"][SEARCH_ALLOCATION_FLAG])
    after = run("search", "allocation", "primaries", "--owner", "one", "--expires", "600")
    assert after["since"] == before["since"]
    run("flags", "expire")
    assert world.settings["persistent"][SEARCH_ALLOCATION] == "primaries"


def test_a_limit_without_an_owner_is_listed_and_stays_until_it_is_cleared(world: FakeNode) -> None:
    world.settings["transient"][SEARCH_ALLOCATION] = "none"
    assert listed() == {("allocation", "none", "unknown")}
    run("flags", "expire")
    assert listed() == {("allocation", "none", "unknown")}
    run("flags", "clear", "--owner", "unknown")
    assert world.settings == {"persistent": {}, "transient": {}}


def test_unreadable_kind_is_reported_and_others_are_listed(world: FakeNode) -> None:
    set_everything(world, seconds=-1)
    world.search_answers = False
    assert run("flags", "list")["unknown"] == {"allocation": "no search node is responding"}
    assert run("flags", "expire")["unknown"] == {"allocation": "no search node is responding"}
    assert listed() == {("hold", "db_writer", "unknown")}
    with pytest.raises(AgentError, match=r"no search node is responding .*hold db_writer: released"):
        run("flags", "clear", "--all")
    assert not world.held


def test_flag_is_kept_when_enabling_fails(world: FakeNode) -> None:
    set_everything(world, seconds=-1)
    world.systemd_fails = True
    with pytest.raises(AgentError, match="unit mariadb: systemctl enable mariadb: no"):
        run("flags", "expire")
    assert ("unit", "mariadb", "one") in listed()
    world.systemd_fails = False
    run("flags", "expire")
    assert world.enabled["mariadb"] and world.units.names() == []


def test_flag_is_set_even_when_disabling_fails(world: FakeNode) -> None:
    world.systemd_fails = True
    with pytest.raises(AgentError):
        run("units", "disable", "mariadb", "--owner", "one", "--expires", "60")
    assert world.units.names() == ["mariadb"]


@pytest.mark.parametrize("name", ["", "../x", "a.timer", "a b", "-x;y"])
def test_only_services_are_disabled(name: str) -> None:
    with pytest.raises(argparse.ArgumentTypeError):
        units.service_name(name)


def test_a_flag_that_cannot_be_read_is_listed_and_cleared(world: FakeNode) -> None:
    world.drains.directory.mkdir()
    (world.drains.directory / "web").write_text("by hand")
    assert listed() == {("drain", "web", "unknown")}
    run("flags", "expire")
    assert listed() == {("drain", "web", "unknown")}
    run("flags", "clear", "--owner", "unknown")
    assert listed() == set()


def test_holds_are_unknown_while_systemd_does_not_respond(world: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    def unit_state(_unit: str, _deadline: object) -> str:
        raise NoAnswer("systemctl did not end")

    monkeypatch.setattr(proxy_flags, "unit_state", unit_state)
    assert run("flags", "list")["unknown"] == {"hold": "systemctl did not end"}


def test_a_stopped_proxy_holds_nothing(world: FakeNode, monkeypatch: pytest.MonkeyPatch) -> None:
    world.held = True
    monkeypatch.setattr(proxy_flags, "unit_state", lambda _unit, _deadline: "inactive")
    assert run("flags", "list")["flags"] == []


def test_lease_vote_is_listed_and_never_cleared(world: FakeNode) -> None:
    parser = argparse.ArgumentParser()
    lease_module.add_commands(parser.add_subparsers(required=True))
    args = parser.parse_args(["lease", "acquire", "--owner", "one", "--purpose", "upscale", "--seconds", "60"])
    args.run(args, CONFIG)
    run("flags", "clear", "--all")
    vote = run("flags", "list")["lease"]
    assert (vote["owner"], vote["purpose"]) == ("one", "upscale")


@pytest.mark.parametrize(("seconds", "released"), [(7, False), (8, True)])
def test_releases_an_overdue_hold(world: FakeNode, seconds: int, *, released: bool) -> None:
    class Switches(AsyncRuntime):
        async def ask(self, command: str) -> str:
            answer = world.ask(command) if command.startswith("show") else world.tell(command) or ""
            return answer.replace(":9,", f":9,,{seconds}")

    async def one_round() -> None:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(serve.ExpiryWatcher(world.drains, Switches()).keep(), 0.2)

    world.held = True
    asyncio.run(one_round())
    assert world.held is not released


@pytest.mark.parametrize(
    ("backend", "seconds", "released"), [("web", 60, False), ("web", -1, True), ("db_writer", 60, True)]
)
def test_request_hold_continues_while_its_run_is_alive(
    world: FakeNode, tmp_path: Path, backend: str, seconds: int, *, released: bool
) -> None:
    told: list[str] = []

    class Switches(AsyncRuntime):
        async def ask(self, command: str) -> str:
            return (
                world.ask(command).replace("db_writer", backend).replace("no check", "MAINT").replace(":9,", ":9,,3000")
            )

        async def tell(self, command: str) -> None:
            told.append(command)

    async def one_round(lease: Path) -> None:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(serve.ExpiryWatcher(world.drains, Switches(), lease).keep(), 0.2)

    lease = tmp_path / "lease.json"
    lease_module.VoteFile(lease).acquire("runner", "deploy", seconds)
    asyncio.run(one_round(lease))
    assert told == ([f"set server handover/{backend} state ready"] if released else [])


def test_removes_expired_drains_in_one_cycle(world: FakeNode, tmp_path: Path) -> None:
    world.drains.set("web", "one", -1)
    world.drains.set("redis", "one", 600)

    async def one_round() -> None:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(serve.ExpiryWatcher(world.drains, AsyncRuntime(tmp_path / "none")).keep(), 0.2)

    asyncio.run(one_round())
    assert world.drains.names() == ["redis"]


def test_announcement_is_a_flag_with_owner_and_expiry(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (announce, flags):
        monkeypatch.setattr(module, "ANNOUNCED_DIRECTORY", tmp_path)
    said = announce.run_announce(argparse.Namespace(owner="deploy@desk", expires=60.0), {})
    assert said["announced"]["owner"] == "deploy@desk"
    (listed,) = flags.list_announcements({})
    assert (listed.kind, listed.subject, listed.owner) == ("announcement", "application", "deploy@desk")
    assert flags.undo_announcement("application", {}) == "withdrawn"
    assert announce.run_withdraw(argparse.Namespace(), {}) == {"withdrawn": False}
    with pytest.raises(AgentError):
        announce.run_announce(argparse.Namespace(owner="deploy@desk", expires=0.0), {})
