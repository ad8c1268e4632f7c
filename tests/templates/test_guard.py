# SPDX-License-Identifier: GPL-3.0-or-later
"""The guard's rules in the real HAProxy of three nodes with page caches, and of an edge."""

from __future__ import annotations

import base64
import itertools
import json
import re
import threading
import time
import uuid
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.templates.caches import EDGES, WITH_EDGES, caches, follows, tagged
from tests.templates.edge import CLIENT, OTHER_CLIENT, Node, Page, Shop, ip, load, until
from tests.templates.guarded import LOG, PHP_WORKERS, guarded
from trivet.api import Guard
from trivet.api.types import GuardOptions
from trivet.errors import InputError, RemoteError
from trivet.node.services.guard.machine import ADMIN_FILE
from trivet.node.services.guard.rule_set import MAX_PAGE_BYTES
from trivet.node.specs.guard import DIRECTORY, UNIT

SHOP = Shop()
ADDRESSES = (f"192.0.2.{number}" for number in itertools.count(100))
PAYMENT = "/rest/default/V1/guest-carts/{}/payment-information"


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("guard")


@pytest.fixture(scope="module")
def machines(folder: Path) -> Iterator[list[Node]]:
    with caches(folder, SHOP, **{**WITH_EDGES, "edges": {"edge-1": EDGES["edge-1"]}}) as all_:
        follows(all_[3:], SHOP)
        SHOP.pages["/cached"] = lambda _: tagged("cached", "page")
        yield all_


@pytest.fixture(scope="module")
def api(folder: Path, machines: list[Node]) -> Iterator[Guard]:
    with guarded(folder, machines) as guard:
        until(lambda: not guard.rules().problems)
        yield guard


@pytest.fixture
def guard(api: Guard, machines: list[Node]) -> Iterator[Guard]:
    """Each test starts without rules, and with empty logs."""
    for machine in machines:
        (machine.root / LOG.lstrip("/")).write_text("")
    yield api
    api.remove(*(rule.id for rule in api.rules().rules))


def new_client() -> str:
    ip(f"address add {(address := next(ADDRESSES))}/24 dev switch")
    return address


def statuses(machines: list[Node], target: str, headers: dict[str, str] | None = None, **options: str) -> set[int]:
    return {machine.get(target, headers, **options).status for machine in machines}


def counters(node: Node, owner: int) -> frozenset[tuple[str, str]]:
    return frozenset(
        re.findall(r"key=(payment\S+) .*http_req_cnt=(\d+)", node.proxy(f"show table guard_limits_{owner}"))
    )


def early_in_period(seconds: int) -> None:
    until(lambda: time.time() % seconds < seconds - 45)


def test_a_block_applies_everywhere_and_fails_no_other_request(guard: Guard, machines: list[Node]) -> None:
    many = [f"10.{number // 256}.{number % 256}.0/24" for number in range(10_000)]
    with load(lambda number: machines[number % 4].get("/cached"), 2):
        change = guard.block([*many, OTHER_CLIENT])
        assert not change.problems and statuses(machines, "/cached", source=OTHER_CLIENT) == {403}
        with ThreadPoolExecutor() as pool:
            other_change = pool.submit(guard.block, ["2001:db8::/32"])
            while not other_change.done():
                assert statuses(machines, "/cached", source=OTHER_CLIENT) == {403}
    assert statuses(machines, "/cached", {"X-Forwarded-For": CLIENT}, source=OTHER_CLIENT) == {403}
    assert statuses(machines, "/health_check.php", source=OTHER_CLIENT) == {200}
    assert statuses(machines, "/.well-known/acme-challenge/a", source=OTHER_CLIENT) == {200}
    guard.undo()
    assert statuses(machines, "/cached", source=OTHER_CLIENT) == {403}
    assert guard.undo().removed[0].id == change.added[0].id
    assert statuses(machines, "/cached", source=OTHER_CLIENT) == {200}


def test_a_watched_rule_counts_and_hides_no_enforced_one(guard: Guard, machines: list[Node]) -> None:
    client, previews = new_client(), []
    (rule,) = guard.block([client], watch=True).added
    assert statuses(machines[:3], "/cached", source=client) == statuses(machines[:3], "/cached") == {200}
    guard.enforce(rule.id, options=GuardOptions(confirm=previews.append))
    assert [(preview.refused, preview.requests) for preview in previews] == [(3, 6)]
    guard.block([client], watch=True)
    refusal = machines[1].get("/cached?a", {"User-Agent": 'A "b"; {c|d} #1'}, source=client)
    assert (refusal.status, refusal.headers["Cache-Control"]) == (403, "no-store")
    assert [(item.watched, item.refused) for item in guard.rules().rules if item.id == rule.id] == [(3, 1)]
    (decision,) = guard.explain(refusal.text)
    assert (decision.machine, decision.client, decision.rule) == (machines[1].name, client, rule.id)
    assert (decision.path, decision.agent, decision.refused) == ("/cached", 'A "b"; {c|d} #1', True)
    machines[3].get("/uncached")
    traffic = guard.top()
    assert (traffic.requests, traffic.refused) == (8, 1)
    assert {(item.name, item.requests, item.refused) for item in traffic.clients} == {(client, 4, 1), (CLIENT, 4, 0)}


def test_trust_exempts_from_blocks_but_not_from_a_closed_path(guard: Guard, machines: list[Node]) -> None:
    guard.block([OTHER_CLIENT], agents=["Bad (Bot) v1.0"])
    agent = {"User-Agent": "Mozilla/5.0 bad (bot) V1.0;"}
    assert statuses(machines, "/cached", agent) == {403}
    assert statuses(machines, "/cached", {"User-Agent": "bad (bot) v100"}) == {200}
    guard.trust([OTHER_CLIENT])
    guard.deny(["/closed"])
    assert statuses(machines, "/cached", agent, source=OTHER_CLIENT) == {200}
    assert statuses(machines, "/closed", source=OTHER_CLIENT) == {403}


CLOSED = (
    *("/rest/V1/marker/7/go", "/rest/de/V1/marker/7/go/", "/rest/all/async/V1/marker/7/go?a=b"),
    *("/rest/async/bulk/V1/marker/byId/go", "/de/rest/V1/marker/7/go", "//REST//v1/Marker/7/%67o"),
    *("/index.php/rest/V1/marker/7/go", "/any/index.php/rest/V1/marker/7/go", "/rest/V1/marker/7/go/index.php"),
    *("/test/closed_door/index/php", "/test/closed_door/index.php/a"),
    *("/rest/V1/marker/index%2Ephp/go", "/rest/V1/marker/%0A/go", "/rest/V1/x/../marker/7/go"),
    *("/test/closed_door", "/de/test/closed_door/id/3", "/test/closed\\door", "/test%2Fclosed_door", "/caf%C3%A9"),
)
OPEN = ("/", "/rest/V1/marker/7/going", "/test/closed_doors", "/media/test/closed_door", PAYMENT.format("a"))


def test_a_closed_path_is_closed_in_every_spelling(guard: Guard, machines: list[Node]) -> None:
    guard.deny(["/rest/default/V1/marker/*/go", "https://shop.example/test/closed_door/", "/café"], methods=["post"])
    for machine in (machines[0], machines[3]):
        assert {path: machine.get(path, method="POST").status for path in (*CLOSED, *OPEN)} == (
            dict.fromkeys(CLOSED, 403) | dict.fromkeys(OPEN, 200)
        )
    assert statuses(machines, CLOSED[0]) == {200}
    machines[0].get("/index.php/test//Other")
    assert "/index.php/test//Other" in SHOP.asked, "the request is not changed"


def test_a_rule_expires(guard: Guard, machines: list[Node]) -> None:
    guard.deny(["/brief"], options=GuardOptions(seconds=15))
    assert machines[0].get("/brief").status == 403
    until(lambda: statuses(machines, "/brief") == {200}, 40)


def test_payment_attempts_are_counted_across_nodes(guard: Guard, machines: list[Node]) -> None:
    def attempts(count: int, cart: str = "", client: str = "") -> list[int]:
        results = []
        for number in range(count):
            path, source = PAYMENT.format(cart or uuid.uuid4().hex), client or new_client()
            results.append(machines[number % 3].get(path, method="POST", source=source).status)
            # The peers need a moment on a busy machine.
            until(lambda number=number: len({counters(node, number % 3 + 1) for node in machines[:3]}) == 1, 30)
        return results

    early_in_period(600)
    previews, callback = [], new_client()
    assert attempts(12, client=new_client()) == [200] * 12, "a limit starts by counting"
    guard.limit("payment", "10/10m", enforce=True, options=GuardOptions(confirm=previews.append))
    assert (previews[0].refused, previews[0].requests) == (2, 12)
    guard.trust([callback])
    early_in_period(600)
    client = new_client()
    assert attempts(30, client=client) == [200] * 10 + [429] * 20
    assert attempts(12, cart="one") == [200] * 10 + [429] * 2
    assert attempts(1) + attempts(12, client=callback) == [200] * 13
    assert machines[0].get("/rest/V1/guest-carts", method="POST", source=client).status == 200
    refusal = machines[0].get(PAYMENT.format("a"), method="POST", source=client)
    assert abs(int(refusal.headers["Retry-After"]) - (600 - time.time() % 600)) < 5


def test_bots_and_filter_pages_are_limited(guard: Guard, machines: list[Node]) -> None:
    def count(target: str, headers: dict[str, str], client: str = "") -> Counter[int]:
        return Counter(machines[0].get(target, headers, source=client or new_client()).status for _ in range(5))

    guard.limit("bots", "2/h", enforce=True)
    guard.limit("filter", "3/h", enforce=True)
    early_in_period(3600)
    bot, customer = {"User-Agent": "Mozilla/5.0 (compatible; TestBot/1.0)"}, {"Cookie": "PHPSESSID=a"}
    assert count("/cached", bot) == {200: 2, 429: 3}
    assert count("/media/a.jpg", bot) == count("/cached", {"User-Agent": "Android; CUBOT X30"}) == {200: 5}
    for target in ("/women.html?a=1&utm_source=x&b=2&c=3", "/de/catalogsearch/result/?q=a"):
        assert count(target, customer, new_client()) == {200: 3, 429: 2}, target
    for target in ("/women.html?a=1&b=2&utm_source=x&gclid=y", "/customer/section/load/?sections=cart&b=2&_=3"):
        assert count(target, customer, new_client()) == {200: 5}, target


def test_filter_requests_without_a_cookie_get_a_share_of_the_node(guard: Guard, machines: list[Node]) -> None:
    finish, results = threading.Event(), []
    SHOP.pages["/slow"] = lambda _: Page(str(finish.wait(60)))
    guard.bots(enforce=True)

    def request(number: int) -> None:
        results.append(machines[0].get(f"/slow?a=1&b=2&c={number}", source=clients[number]).status)

    clients = [new_client() for _ in range(6)]
    with ThreadPoolExecutor(6) as pool:
        for number in range(6):
            pool.submit(request, number)
            until(lambda number=number: len(results) + SHOP.made("/slow") > number, 30)
        assert machines[0].get("/cached?a=1&b=2&c=3", {"Cookie": "PHPSESSID=a"}).status == 200
        finish.set()
    assert Counter(results) == {200: PHP_WORKERS // 4, 429: 6 - PHP_WORKERS // 4}


def test_a_flood_without_cookies_is_refused_until_the_period_ends(guard: Guard, machines: list[Node]) -> None:
    guard.limit("anonymous", "1", enforce=True)
    node, page = machines[0], "/cached?a=1&b=2&c=3"

    def status_after(refusals: int) -> int:
        """Return the status of a request to the idle node, in the same period as the refusals."""
        for _ in range(6):
            finish, period, started = threading.Event(), time.time() // 5 + 1, SHOP.made("/held")
            SHOP.pages["/held"] = lambda _, finish=finish: Page(str(finish.wait(60)))
            with ThreadPoolExecutor() as pool:
                time.sleep(period * 5 - time.time())
                pool.submit(node.get, f"/held?a=1&b=2&c={uuid.uuid4().hex}")
                until(lambda started=started: SHOP.made("/held") > started, 30)
                refused = [node.get(page).status for _ in range(refusals)]
                finish.set()
            assert refused == [429] * refusals and node.get(page, {"Cookie": "PHPSESSID=a"}).status == 200
            status = node.get(page).status
            if time.time() // 5 == period:
                return status
        raise AssertionError("the requests never fitted into one period")

    assert [status_after(10), status_after(9)] == [429, 200]


def test_only_listed_networks_reach_the_admin_panel(guard: Guard, machines: list[Node]) -> None:
    with pytest.raises(InputError, match="admin path"):
        guard.admin([CLIENT])
    for node in machines[:3]:
        node.write(f"{DIRECTORY.default}/{ADMIN_FILE}", json.dumps(["* /back_office"]))
    guard.admin([CLIENT])
    with pytest.raises(InputError, match="only counts would replace it"):
        guard.admin([OTHER_CLIENT], watch=True)
    forged = {"X-Forwarded-For": CLIENT}
    for path in ("/back_office/", "/index.php/Back_Office/a", "/rest/all/V1/integration/admin/token"):
        assert statuses(machines, path, forged, source=OTHER_CLIENT) == {403}, path
        assert statuses(machines, path) == {200}, path
    assert statuses(machines, "/soap/?services=integrationAdminTokenServiceV1", source=OTHER_CLIENT) == {403}
    assert statuses(machines, "/cached", source=OTHER_CLIENT) == {200}


def basic(password: str) -> dict[str, str]:
    return {"Authorization": f"Basic {base64.b64encode(f'any:{password}'.encode()).decode()}"}


def test_a_password_covers_cached_pages_media_and_edges(guard: Guard, machines: list[Node]) -> None:
    until(lambda: {machine.get("/cached").found for machine in machines} == {"HIT"})
    guard.password(password := "pass: wörd$1", except_paths=["/pay/callback"])
    for path in (
        "/cached",
        "/media/a.jpg",
        "/pay/callback/../../cached",
        "/de/pay/callback",
        "/cached/index.php/pay/callback",
    ):
        assert statuses(machines, path) == statuses(machines, path, basic("wrong")) == {401}, path
    assert statuses(machines, "/pay/callback/1", method="POST") == {200}
    for machine in machines:
        assert machine.get("/cached").headers["WWW-Authenticate"].startswith("Basic")
        login = machine.get("/cached", basic(password))
        assert (login.status, login.found) == (200, "HIT")
        cookie = login.headers["Set-Cookie"].partition(";")[0]
        echoed = json.loads(machine.get("/rest/V1/a", {"Cookie": cookie, "Authorization": "Bearer t"}).text)
        assert echoed["authorization"] == "Bearer t"
        assert "authorization" not in json.loads(machine.get("/rest/V1/a", basic(password)).text)
        assert machine.get(f"/media/{uuid.uuid4().hex}.jpg", {"Cookie": cookie}).status == 200
    for forged in (
        cookie.replace("=", "=1"),
        cookie.partition(".")[0],
        f"{cookie.partition('.')[0]}.",
        "trivet_login=",
    ):
        assert statuses(machines, "/cached", {"Cookie": forged}) == {401}, forged
    guard.password("another password")
    assert statuses(machines, "/cached", {"Cookie": cookie}) == {401}


def test_the_maintenance_page_replaces_cached_pages(guard: Guard, machines: list[Node]) -> None:
    page = '<p>%[src] "é" $HOME\n'.ljust(MAX_PAGE_BYTES - 1, ".")
    guard.maintenance([OTHER_CLIENT], page=page)
    for machine in machines:
        answer = machine.get("/cached")
        assert (answer.status, answer.text, answer.headers["Cache-Control"]) == (
            503,
            page.replace("\n", " "),
            "no-store",
        )
        assert answer.headers["Retry-After"]
    assert statuses(machines, PAYMENT.format("m"), method="POST", source=OTHER_CLIENT) == {200}
    guard.remove("maintenance")
    assert statuses(machines, "/cached") == {200}


def test_concurrent_changes_are_all_kept(guard: Guard, machines: list[Node]) -> None:
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda number: guard.deny([f"/both{number}"]), range(3)))
    assert all(statuses(machines, f"/both{number}") == {403} for number in range(3))


def test_machines_that_were_away_take_the_rules(guard: Guard, machines: list[Node]) -> None:
    def cut_off(machine: Node) -> None:
        machine.kill(UNIT)
        machine.run("mv", "/usr/local/bin/trivet-agent", "/agent").check_returncode()

    def bring_back(machine: Node) -> None:
        machine.run("mv", "/agent", "/usr/local/bin/trivet-agent").check_returncode()

    first, second, _, edge = machines
    for machine in (first, edge):
        cut_off(machine)
    first.kill("haproxy")
    assert guard.deny(["/missed"]).problems.keys() == {first.name, edge.name}
    cut_off(second)
    with pytest.raises(RemoteError, match="majority"):
        guard.deny(["/never"])
    for machine in (first, second, edge):
        bring_back(machine)
    # As on a replacement machine.
    first.run("rm", "-r", str(DIRECTORY.default)).check_returncode()
    first.agent("guard", "sync")
    first.start_proxy()
    until(lambda: first.uses("web") == 3)
    assert first.get("/missed").status == 403
    for machine in (first, second, edge):
        machine.start(UNIT)
    until(lambda: not guard.rules().problems, 60)


def restart_with(node: Node, **settings: object) -> None:
    node.configure("haproxy", cache_enabled=True, edge_enabled=True, **settings)
    node.kill("haproxy")
    node.start_proxy()
    until(lambda: node.uses("web") == 3)


def test_behind_a_cdn_a_block_applies_to_the_client(guard: Guard, machines: list[Node]) -> None:
    restart_with(node := machines[2], haproxy_cdn_networks=[CLIENT])
    guard.block(["198.51.100.7", OTHER_CLIENT])
    blocked, customer = {"X-Forwarded-For": "198.51.100.7"}, {"X-Forwarded-For": "198.51.100.8"}
    assert [node.get("/cached", headers).status for headers in (blocked, customer)] == [403, 200]
    assert node.get("/cached", customer, source=OTHER_CLIENT).status == 403


@pytest.mark.usefixtures("guard")
def test_only_noindex_adds_the_robots_header(machines: list[Node]) -> None:
    node = machines[2]
    assert "X-Robots-Tag" not in node.get("/cached").headers
    restart_with(node, trivet_noindex=True)
    for target in ("/cached", "/media/a.jpg", "/?" + "x" * 20_000):
        assert node.get(target).headers.get_all("X-Robots-Tag") == ["noindex, nofollow"]
