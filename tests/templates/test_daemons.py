# SPDX-License-Identifier: GPL-3.0-or-later
"""The daemons accept what the roles write: each file's own `validate` command, run in a Debian root."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.templates.conftest import SECRETS, Environment, Written
from tests.templates.daemons import Daemons
from trivet.node.services.proxy.hold import REQUEST_SECONDS

CHECKED = {
    "base": {"/etc/nftables.conf"},
    "gateway": {
        "/etc/keepalived/keepalived.conf",
        "/usr/local/lib/trivet/gateway-addresses",
        "/usr/local/lib/trivet/gateway-settle",
    },
    "haproxy": {"/etc/haproxy/haproxy.cfg", "/usr/local/lib/trivet/haproxy-wait-idle"},
    "database": {"/etc/mysql/mariadb.conf.d/90-trivet.cnf", "/etc/mysql/mariadb.conf.d/91-trivet-live.cnf"},
    "nginx": {"/etc/nginx/nginx.conf"},
    "php_fpm": {"/etc/php/8.2/fpm/php-fpm.conf", "/etc/trivet/php-fpm/measure.php"},
}
CERTIFICATE = (
    "mkdir -p /etc/haproxy/certs && cd /etc/haproxy/certs && openssl req -x509 -newkey ec -nodes -days 1 "
    "-pkeyopt ec_paramgen_curve:P-256 -subj /CN=shop.example -keyout key.pem -out public.pem 2>/dev/null && "
    "cat key.pem >> public.pem"
)
# Prerequisites from other roles: the pool user, and directories that packages or systemd create at run time.
NODE = (
    "mkdir -p /run/haproxy /run/php /run/mysqld /run/trivet/gateway /srv/store/pub /etc/nftables.d && "
    "(id store >/dev/null 2>&1 || useradd --system --no-create-home store)"
)


@pytest.fixture(scope="session")
def prepared(daemons: Daemons) -> Daemons:
    return as_node(daemons)


def as_node(daemons: Daemons) -> Daemons:
    """Add a node's prerequisites to the root, and return it."""
    with daemons.locked():
        result = daemons.check(f"{NODE} && {CERTIFICATE}", "192.0.2.11")
    assert result.returncode == 0, result.stderr
    return daemons


@pytest.fixture
def root(prepared: Daemons) -> Iterator[Daemons]:
    """The root, locked for one test."""
    with prepared.locked():
        yield prepared


def refusals(root: Daemons, files: dict[str, Written], address: str) -> dict[str, str]:
    """Return the output of each failed validation command, by file."""
    root.write({name: file.content for name, file in files.items()})
    errors = {}
    for name, file in files.items():
        if file.validate is not None:
            result = root.check(file.validate.replace("%s", name), address)
            if result.returncode != 0:
                errors[name] = result.stdout[-2000:] + result.stderr[-2000:]
    return errors


@pytest.mark.parametrize("role", CHECKED)
def test_the_daemon_accepts_the_configuration(
    role: str, root: Daemons, production: Environment, integration: Environment
) -> None:
    for environment in (production, integration):
        node = environment.nodes[0]
        files = environment.written(role, node)
        assert {name for name, file in files.items() if file.validate} == CHECKED[role]
        assert refusals(root, files, environment.address(node)) == {}


@pytest.mark.parametrize("role", CHECKED)
def test_the_daemon_of_debian_13_accepts_the_configuration(
    role: str, daemons_of_trixie: Daemons, on_trixie: Environment
) -> None:
    node = on_trixie.nodes[0]
    with as_node(daemons_of_trixie).locked():
        assert refusals(daemons_of_trixie, on_trixie.written(role, node), on_trixie.address(node)) == {}


HELD = """
defaults
  mode http
  timeout connect 1s
  timeout client 1s
  timeout server 1s
  timeout tarpit 3s
frontend late
  bind 127.0.0.1:8082
  http-request tarpit deny_status 200
frontend shop
  bind 127.0.0.1:8081
  default_backend web
backend web
  http-request set-timeout server 20s if { path /held }
  server late 127.0.0.1:8082
"""


def test_held_request_has_a_longer_timeout(root: Daemons, daemons_of_trixie: Daemons, production: Environment) -> None:
    """Otherwise HAProxy's server or client timeout would end it before the agent responds."""
    proxy = production.written("haproxy")["/etc/haproxy/haproxy.cfg"].content
    timeout = re.search(r"set-timeout server (\d+)s if is_held !is_admin", proxy)
    assert timeout is not None and int(timeout[1]) > REQUEST_SECONDS
    ask = "exec 3<>/dev/tcp/127.0.0.1/8081 && printf 'GET %s HTTP/1.0\\r\\n\\r\\n' >&3 && head -n 1 <&3"
    command = (
        f'haproxy -D -f /tmp/held.cfg && for path in /held /other; do bash -c "{ask.replace("%s", "$path")}"; done'
    )
    for machine in (root, daemons_of_trixie):
        machine.write({"/tmp/held.cfg": HELD})
        result = machine.check(command, "192.0.2.11")
        assert [line.split()[1] for line in result.stdout.splitlines()] == ["200", "504"], result.stderr


def test_held_requests_are_not_limited_by_web_server_maxconn(
    root: Daemons, daemons_of_trixie: Daemons, production
) -> None:
    proxy = production.written("haproxy", haproxy_web_server_maxconn=2)["/etc/haproxy/haproxy.cfg"].content
    own = re.findall(r"^  (?:default-server|server hold) .*\n", proxy.partition("\nbackend web ")[2], re.MULTILINE)[:2]
    servers = "  timeout queue 1s\n  use-server hold if TRUE\n" + re.sub(r":\d+", ":8082", "".join(own))
    ask = "exec 3<>/dev/tcp/127.0.0.1/8081 && printf 'GET /held HTTP/1.0\\r\\n\\r\\n' >&3 && head -n 1 <&3"
    command = f'haproxy -D -f /tmp/held.cfg && for one in 1 2 3 4; do bash -c "{ask}" & done; wait'
    for machine in (root, daemons_of_trixie):
        machine.write({"/tmp/held.cfg": HELD.replace("  server late 127.0.0.1:8082\n", servers)})
        result = machine.check(command, "192.0.2.11")
        assert [line.split()[1] for line in result.stdout.splitlines()] == ["200"] * 4, result.stderr


@pytest.mark.parametrize("node", ["production-1", "production-serving", "production-joining"])
@pytest.mark.parametrize("role", ["base", "haproxy", "nginx", "php_fpm"])
def test_the_daemon_accepts_web_nodes(role: str, node: str, root: Daemons, scaled_out: Environment) -> None:
    assert refusals(root, scaled_out.written(role, node), scaled_out.address(node)) == {}


@pytest.mark.parametrize(
    ("role", "name", "good", "bad"),
    [
        ("base", "/etc/nftables.conf", "policy drop", "policy dorp"),
        ("gateway", "/etc/keepalived/keepalived.conf", "virtual_router_id 51", "virtual_router_id 512"),
        ("haproxy", "/etc/haproxy/haproxy.cfg", "default_backend web", "default_backend wob"),
        ("database", "/etc/mysql/mariadb.conf.d/90-trivet.cnf", "skip_name_resolve", "skip_name_resolved"),
        ("nginx", "/etc/nginx/nginx.conf", "try_files", "try_flies"),
        ("php_fpm", "/etc/php/8.2/fpm/php-fpm.conf", "pm.max_children", "pm.max_childs"),
    ],
)
def test_daemon_rejects_an_invalid_configuration(
    role: str, name: str, good: str, bad: str, root: Daemons, production: Environment
) -> None:
    files = production.written(role)
    invalid = Written(**{**vars(files[name]), "content": files[name].content.replace(good, bad)})
    assert invalid.content != files[name].content
    assert list(refusals(root, {name: invalid}, production.address(production.nodes[0]))) == [name]


def test_redis_and_sentinel_start_with_their_settings(root: Daemons, production: Environment) -> None:
    # Redis has no command that checks a configuration, so it is started; on node 1, which begins as the primary.
    files = production.written("redis")
    root.write({name: file.content for name, file in files.items()})
    etc, state = "/etc/redis/trivet", "/var/lib/redis"
    servers = [
        f"redis-server {state}/{name}/redis.conf --include {etc}/{name}.conf --include {etc}/{name}-live.conf"
        for name in ("cache", "session")
    ]
    servers.append(f"redis-sentinel {state}/sentinel/sentinel.conf")
    starts = " ".join(f'{server} --daemonize no & started="$started $!";' for server in servers)
    asked = {6380: "CONFIG GET maxmemory-policy", 6390: "CONFIG GET maxmemory-policy", 26379: "SENTINEL masters"}
    questions = "".join(
        f" until redis-cli -h 192.0.2.11 -p {port} {question}; do sleep 0.1; done;" for port, question in asked.items()
    )
    secret = SECRETS["redis_password"]
    command = f"{starts} export REDISCLI_AUTH={secret};{questions} kill $started; wait"
    result = root.check(command, production.address(production.nodes[0]))
    answers = result.stdout.splitlines()
    assert {"allkeys-lru", "noeviction"} <= set(answers), result.stdout + result.stderr
    # Sentinel lists its masters in the order of a hash that is seeded anew at each start.
    assert {answers[index + 1] for index, line in enumerate(answers) if line == "name"} == {"cache", "session"}


def test_both_versions_of_mariadb_make_the_same_table(
    prepared: Daemons, production: Environment, daemons_of_trixie: Daemons, on_trixie: Environment
) -> None:
    """During an upgrade the members run different versions, and each replicates the other's CREATE TABLE."""
    files, data = "/etc/mysql/mariadb.conf.d/9*.cnf", "/tmp/collation"
    alone = f"--wsrep-on=OFF --skip-networking --datadir={data} --socket={data}.sock --innodb-buffer-pool-size=32M"
    ask = f"mariadb --no-defaults --socket={data}.sock --skip-column-names --execute"
    command = (
        f"cat {files} >{data}.cnf && install -d -o mysql {data} && "
        f"mariadb-install-db --no-defaults --user=mysql --datadir={data} >/dev/null 2>&1 && "
        f"{{ mariadbd --defaults-file={data}.cnf --user=mysql {alone} 2>{data}.log & }} && "
        f"until {ask} 'SELECT 1' >/dev/null 2>&1; do kill -0 $! || {{ cat {data}.log; exit 1; }}; sleep 0.1; done; "
        f"{ask} 'CREATE TABLE test.x (a INT, b TEXT) CHARSET=utf8mb4; SHOW CREATE TABLE test.x'; "
        f"kill $!; wait; rm -r {data} {data}.*"
    )
    tables = []
    for root, environment in ((prepared, production), (as_node(daemons_of_trixie), on_trixie)):
        node = environment.nodes[0]
        with root.locked():
            root.write({name: file.content for name, file in environment.written("database", node).items()})
            tables.append(root.check(command, environment.address(node)).stdout)
    assert tables[0] == tables[1]
    assert "COLLATE=utf8mb4_general_ci" in tables[0]
