# SPDX-License-Identifier: GPL-3.0-or-later
"""End-to-end metrics on one node: HAProxy, nginx, PHP-FPM with Excimer, MariaDB, the recorder and its store."""

from __future__ import annotations

import base64
import gzip
import json
import time
from collections.abc import Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.templates.conftest import SECRETS
from tests.templates.edge import CLIENT, DOMAIN, RELEASE, Node, ask, machines, until
from trivet.errors import RemoteError
from trivet.metrics import demand, export, read
from trivet.metrics.read import Reader
from trivet.node.services.metrics.alert_rules import ALERT_RULES
from trivet.node.services.metrics.recorder import matching_rules
from trivet.node.services.metrics.store import Store
from trivet.node.specs.metrics import PORT, RECORDER_UNIT, STORE_UNIT
from trivet.node.specs.service_spec import SettingValues

PHP = f"php{RELEASE.php}"
PACKAGES = (
    *("haproxy", "openssl", "python3", "iproute2", "nginx", "victoria-metrics", "mariadb-server"),
    *(f"{PHP}-fpm", f"{PHP}-mysql", "php-excimer"),
)
PASSWORD = SECRETS["metrics_password"]
SET_UP = """set -e
echo 512 >/proc/sys/net/unix/max_dgram_qlen  # As systemd does at the boot.
useradd --system store
mkdir -p /run/php /run/mysqld /var/log/trivet-database /var/lib/trivet-metrics /run/trivet-metrics /var/cache/nginx
chown mysql: /run/mysqld /var/log/trivet-database
"""
TABLES = """CREATE DATABASE shop; CREATE USER shop@localhost; GRANT ALL ON shop.* TO shop@localhost;
CREATE TABLE shop.orders (mail TEXT); INSERT INTO shop.orders VALUES ('a'), ('b')"""
QUICK = 40
DAY = 86400


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    roles = ["agent", "nginx", "php_fpm", "metrics"]
    given = {"metrics_enabled": True, "php_fpm_profile_one_in": 10**9, "php_fpm_memory_limit": "32M"}
    given |= {"metrics_otlp_url": f"http://{CLIENT}:4318/v1/traces", "metrics_otlp_headers": {"api-key": "key"}}
    with machines(tmp_path_factory.mktemp("metrics"), PACKAGES, roles, 1, **given) as (node,):
        live = "/etc/mysql/mariadb.conf.d/91-trivet-live.cnf"
        node.write(live, node.files("database", **given)[live].content)
        node.write("/srv/store/pub/index.php", Path(__file__).with_name("measured.php").read_text())
        node.write("/srv/store/pub/health_check.php", "ok")
        # As magento-vars.php of the official template.
        node.write("/srv/store/vars.php", "<?php $prepended = 'prepended';")
        node.write(f"/etc/php/{RELEASE.php}/fpm/conf.d/99-z.ini", "auto_prepend_file = /srv/store/vars.php")
        node.run("sh", "-c", SET_UP).check_returncode()
        node.start("mariadb", "mariadbd --user=mysql --skip-networking --innodb-buffer-pool-size=16M")
        node.start("php", f"php-fpm{RELEASE.php} --nodaemonize")
        node.start("nginx", "nginx -g 'daemon off;'")
        node.start_proxy()
        start_store(node)
        until(lambda: node.run("mariadb", "--execute", TABLES).returncode == 0)
        until(lambda: node.uses("web") == 1)
        assert node.get("/").text == "prepended", "without a recorder"
        node.start(RECORDER_UNIT)
        until((node.root / "run/trivet-metrics/state.json").exists)
        yield node


def start_store(node: Node) -> None:
    node.start(STORE_UNIT, f"env httpAuth_password={PASSWORD} {node.command_of(STORE_UNIT)}")
    until(lambda: node.agent("metrics", "ready", "--wait", "60").get("ready"))


@pytest.fixture
def reader(node: Node, monkeypatch: pytest.MonkeyPatch) -> Reader:
    """A reader like the controller's, without SSH."""

    def agent(_node: Node, *words: str, timeout: float) -> dict[str, object]:
        if "error" in (response := node.agent(*words)):
            raise RemoteError(response["error"])
        return response

    monkeypatch.setattr(read, "list_runs", lambda *_: ())
    environment = SimpleNamespace(
        terms=SettingValues({"metrics_enabled": True}), label="shop", nodes=[node], proxies=[node]
    )
    return Reader(
        SimpleNamespace(environment=environment, agent=agent, in_parallel=lambda call, nodes: list(map(call, nodes)))
    )


@pytest.fixture(scope="module")
def visited(node: Node) -> dict[str, str]:
    """The last request ID of each page. The store is down during the requests and for one more interval."""
    node.kill(STORE_UNIT)
    paths = ["/quick/1"] * QUICK + ["/nap", "/carrier", "/orders"] * 2 + ["/pay", "/pay", "/hog", "/leave"]
    ids = {path: node.get(path, {"X-Request-Id": '"forged'}).headers["X-Request-Id"] for path in paths}
    ended, state = time.time(), node.root / "run/trivet-metrics/state.json"
    until(lambda: json.loads(state.read_text())["at"] > ended + 0.5)
    assert "refused" in json.loads(state.read_text())["store_error"]
    start_store(node)
    until(lambda: any(row["route"] == "/leave" for row in node.agent("metrics", "figures")["routes"]))
    return ids


def test_every_request_is_counted_once_despite_a_store_outage(reader: Reader, visited: dict[str, str]) -> None:
    result = reader.overview(900)
    routes = {row["route"]: row for row in result["routes"]}
    assert {name: (row["requests"], row["failures"]) for name, row in routes.items()} == {
        "/quick/*": (QUICK, 0),
        **dict.fromkeys(("/nap", "/carrier", "/orders"), (2, 0)),
        "/pay": (2, 2),
        "/hog": (1, 1),
        "/leave": (1, 0),
    }
    assert 1 <= routes["/nap"]["median_seconds"] <= 5 and routes["/nap"]["cpu_seconds"] < 0.5
    assert routes["/hog"]["mean_memory_bytes"] > 25 * 2**20 and result["problems"] == []
    empty = [chart["name"] for chart in result["charts"] if not chart["lines"]]
    assert empty == ["redis", "guard"]


@pytest.mark.parametrize(("route", "cause"), [("/nap", "nap"), ("/carrier", "askCarrier"), ("/orders", "findOrders")])
def test_second_request_for_a_slow_page_is_profiled(
    reader: Reader, visited: dict[str, str], route: str, cause: str
) -> None:
    profile = reader.route(route, 900)["profile"]
    first = profile["hot_spots"][0]
    assert profile["requests"] == 1 and first["share"] > 0.8
    assert f"Shop\\{cause}" in (first["function"], first["for"])


def test_slow_statement_values_are_masked(reader: Reader, visited: dict[str, str]) -> None:
    until(lambda: sum(item["count"] for item in reader.route("/orders", 900)["statements"]) == 2)
    (statement,) = reader.overview(900)["statements"]
    assert statement["text"] == "SELECT * FROM orders WHERE mail = ? OR SLEEP(?)"
    assert (statement["full_scan"], statement["rows_examined"]) == (True, 2)
    assert reader.route("/quick/*", 900)["statements"] == []


def test_fatal_errors_are_grouped_and_have_no_arguments(reader: Reader, visited: dict[str, str]) -> None:
    memory, thrown = reader.errors(900)["errors"]
    assert memory["message"].startswith("Allowed memory size") and memory["request"] == visited["/hog"]
    assert (thrown["kind"], thrown["count"], thrown["message"]) == ("DomainException", 2, "no <b>luck</b> \ufffd")
    assert thrown["stack"][0].startswith("Shop\\pay /srv/store/pub/index.php(")
    # PHP truncates an argument to 15 characters. A much shorter prefix could occur in a timestamp.
    assert "411111111111111" not in json.dumps(thrown)


def test_a_request_is_followed_from_nginx_to_its_statement(reader: Reader, visited: dict[str, str]) -> None:
    until(lambda: (result := reader.request(visited["/orders"]))["lines"] and result["statements"])
    result = reader.request(visited["/orders"])
    assert '"GET /orders HTTP/1.1" 200' in result["lines"][0]["line"]
    assert [item["path"] for item in result["requests"]] == ["/orders"]


def test_any_page_is_profiled_on_demand_and_not_by_a_customer(
    node: Node, reader: Reader, visited: dict[str, str]
) -> None:
    asked = node.get("/quick/2", {"X-Trivet-Profile": "1"}).headers["X-Request-Id"]
    result = reader.profiled(f"https://{DOMAIN}/nap?a=b")
    # The page sleeps for 1100 ms. Samples that a busy machine delivers after its end are lost.
    assert result["status"] == 200 and 500 <= sum(result["profile"]["stacks"].values()) < 20_000
    assert reader.request(asked, logs=False)["requests"] == []


def test_recorded_request_is_exported_once_the_collector_is_up(node: Node, visited: dict[str, str]) -> None:
    got = []

    class Collector(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            got.append((self.headers["api-key"], json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
            self.send_response_only(200)
            self.end_headers()

    assert "dropping spans" in json.loads((node.root / "run/trivet-metrics/state.json").read_text())["export_error"]
    with HTTPServer((CLIENT, 4318), Collector) as collector:
        collector.timeout, request = 60, node.get("/nap").headers["X-Request-Id"]
        collector.handle_request()
    ((key, sent),) = got
    span = sent["resourceSpans"][0]["scopeSpans"][0]["spans"][-1]
    assert (key, span["traceId"], span["name"]) == ("key", request.replace("-", ""), "/nap")
    assert int(span["endTimeUnixNano"]) - int(span["startTimeUnixNano"]) > 1e9


def test_recorder_survives_invalid_datagrams(node: Node, reader: Reader, visited: dict[str, str]) -> None:
    program = """import socket
for data in (b"", b"[]", b"[" * 100000, b'{"seconds": NaN}', bytes(range(256))):
    socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(data, "/run/trivet-metrics/php.sock")"""
    node.run("python3", "-c", program).check_returncode()
    assert reader.profiled(f"https://{DOMAIN}/")["requests"][0]["route"] == "/"


def test_store_requires_a_password_and_reports_query_errors(node: Node, reader: Reader) -> None:
    for path in ("/api/v1/query?query=1", "/federate?match[]=trivet_cpus"):
        assert ask(HTTPConnection(node.address, PORT.default), "GET", path, {}).status == 401
    with pytest.raises(RemoteError, match=r"returned 4\d\d: .*(cannot|unexpected|unparsed)"):
        reader.values({"query": "sum("})


def history(store: Store, begin: int, seconds: int, step: int = 15, **series: object) -> None:
    """Write series to the store. Each is a function of the seconds since ``begin``."""
    lines = [
        f"trivet_{name} {value(passed)} {(begin + passed) * 1000}\n"
        for name, value in series.items()
        for passed in range(0, seconds + 1, step)
    ]
    store.send(gzip.compress("".join(lines).encode()))
    login = {"Authorization": "Basic " + base64.b64encode(f"trivet:{PASSWORD}".encode()).decode()}
    ask(HTTPConnection(store.address, PORT.default), "GET", "/internal/force_flush", login)
    until(lambda: all(store.values(f"trivet_{name}", begin + seconds) for name in series))


def answers_in(seconds: str) -> dict[str, object]:
    """Return series for one request per second with the given maximum duration."""
    buckets = {
        f'php_seconds_bucket{{instance="past",le="{bound}"}}': lambda at, bound=bound: (
            at * (float(bound) >= float(seconds))
        )
        for bound in ("0.5", "1.0", "2.5", "5.0", "+Inf")
    }
    return {**buckets, 'php_seconds_count{instance="past"}': lambda at: at}


def test_each_rule_matches_only_its_condition(node: Node) -> None:
    """Each case uses different days in the past."""
    store, today = Store(node.address, PASSWORD), int(time.time()) // DAY * DAY

    def case(days_ago: int, seconds: int = 900, **series: object) -> dict[str, str] | None:
        history(store, today - days_ago * DAY, seconds, **series)
        return matching_rules(store, (), today - days_ago * DAY + seconds)

    def requests(failing: float) -> dict[str, object]:
        return {
            'requests_total{status="2xx"}': lambda at: at * 10,
            'requests_total{status="5xx"}': lambda at: at * failing,
        }

    def disk(free: float) -> dict[str, object]:
        labels = '{instance="past",path="/var"}'
        return {f"disk_free_bytes{labels}": lambda at: 1e10 - at * 1e5, f"disk_free_ratio{labels}": lambda _: free}

    busy = {"workers": lambda _: 8, "requests_in_flight": lambda _: 12}
    assert case(20, **requests(0.05), workers=lambda _: 8, requests_in_flight=lambda _: 7) == {}
    assert case(21, **requests(0.5)) == {"errors": "4.8% of requests are failing"}
    maintenance = {'guard_refused_total{rule="maintenance"}': lambda at: at}
    assert case(25, **requests(1), **maintenance) == {}
    assert case(26, **requests(1.5), **maintenance) == {"errors": "4.3% of requests are failing"}
    assert case(22, **busy) == {"workers": "all PHP workers are busy: 1.5 requests per worker"}
    assert matching_rules(store, ["workers"], today - 22 * DAY + 900) == {}
    assert case(23, **busy, change=lambda at: int(at < 850)) is None
    assert case(47, **answers_in("1.0")) == case(57, **answers_in("2.5")) == {}
    assert list(case(40, **answers_in("2.5"))) == ["slow"] and case(50, **answers_in("2.5")) == {}
    assert case(60, 7 * 3600, **disk(0.3)) == {
        "disk": "/var on past has 30% free and will be full within three days at this rate"
    }
    assert case(63, 7 * 3600, **disk(0.8)) == case(66, 3600, **disk(0.3)) == {}
    rules = export.prometheus_rules("shop")["groups"][0]["rules"]
    assert [store.values(rule["expr"], today - 21 * DAY + 900) for rule in rules] == [[]] * len(ALERT_RULES)


def test_predicts_a_weekly_load_peak(node: Node) -> None:
    store, nine = Store(node.address, PASSWORD), int(time.time()) // DAY * DAY - 100 * DAY
    machine = {"workers": lambda _: 10, "cpus": lambda _: 2, "php_cpu_seconds_total": lambda at: at / 10}
    for weeks, sale in ((2, 30), (1, 36), (0, 1)):
        load = {"requests_in_flight": lambda at, sale=sale: sale if at >= 3600 else 1}
        history(store, nine - weeks * 7 * DAY - 3600, 5400, **machine, **load)
    limits = demand.Limits(max=9)

    def wanted(minutes_before: int) -> int:
        result = {
            name: store.values(query, nine - minutes_before * 60) for name, query in demand.queries(limits).items()
        }
        return demand.decide(
            limits, demand.Demand(**{name: one[0][1] for name, one in result.items() if one}), 3, 0
        ).wanted

    assert (wanted(40), wanted(20)) == (0, 2)
