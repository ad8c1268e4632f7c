# SPDX-License-Identifier: GPL-3.0-or-later
"""The files that the roles write: listen addresses, backends, health checks and secrets."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.templates.conftest import ROLES, ROOT, SECRETS, Environment
from trivet.changes.rollout.services.gateway import ANNOUNCED_SECONDS
from trivet.node.agent.alerts import Alerts
from trivet.node.agent.heal import Settings
from trivet.node.health.config import KEEPALIVED_ALIVE, NodeConfig
from trivet.node.services.gateway.facts import KEEPALIVED_TIMEOUT_SECONDS
from trivet.node.services.proxy.haproxy import BACKEND_SERVICES
from trivet.node.specs.registry import SETTINGS, terms_of

NODES = ["production-1", "production-2", "production-3"]
ADDRESSES = dict(zip(NODES, ["192.0.2.11", "192.0.2.12", "192.0.2.13"], strict=True))


@pytest.mark.parametrize("role", ROLES)
def test_no_secret_is_world_readable(role: str, production: Environment) -> None:
    readable = [file for file in production.written(role).values() if int(file.mode, 8) & 0o007]
    leaks = [(file.dest, name) for file in readable for name, value in SECRETS.items() if value in file.content]
    assert leaks == []


@pytest.mark.parametrize("role", ROLES)
def test_shell_scripts_pass_shellcheck(role: str, production: Environment) -> None:
    for name, file in production.written(role).items():
        if re.match(r"#!.*[/ ](ba)?sh\n", file.content):
            result = subprocess.run(["shellcheck", "-"], input=file.content, capture_output=True, text=True)
            assert result.returncode == 0, f"{name}: {result.stdout}"


@pytest.mark.parametrize("role", ROLES)
def test_only_root_can_write_configuration(role: str, production: Environment) -> None:
    # A daemon's own files are written only once. Erlang requires the cookie to be owned by the broker.
    owned = ("/var/lib/rabbitmq/.erlang.cookie",)
    files = [file for file in production.written(role).values() if not file.only_once and file.dest not in owned]
    assert [file.dest for file in files if file.owner != "root" or int(file.mode, 8) & 0o022] == []


@pytest.mark.parametrize("role", ROLES)
def test_every_node_writes_the_same_fully_rendered_files(role: str, production: Environment) -> None:
    written = [production.written(role, node) for node in production.nodes]
    assert written[0].keys() == written[1].keys() == written[2].keys()
    assert [file.dest for files in written for file in files.values() if "{{" in file.content] == []
    assert production.render(role, NODES[0]) == written[0], "the same input must give the same files"


# HAProxy


def haproxy(environment: Environment, node: str | None = None, **overrides: Any) -> dict[str, list[str]]:
    """Lines of each section of haproxy.cfg, by the section's kind and name."""
    sections: dict[str, list[str]] = {}
    for line in environment.written("haproxy", node, **overrides)["/etc/haproxy/haproxy.cfg"].content.splitlines():
        if line and not line.startswith((" ", "#")):
            sections[" ".join(line.split()[:2])] = lines = []
        elif line.strip() and not line.strip().startswith("#"):
            lines.append(line.strip())
    return sections


def servers(section: list[str]) -> list[list[str]]:
    return [line.split() for line in section if line.startswith("server ")]


BACKENDS: dict[str, tuple[int, str, int | None]] = {
    "web": (8080, "web", 9702),
    "search": (9200, "search", None),
    "db_writer": (3307, "database", 3305),
    "db_reader": (3307, "database", None),
    "redis_cache_primary": (6380, "redis_primary", 6369),
    "redis_cache_replica": (6380, "redis", None),
    "redis_session_primary": (6390, "redis_primary", 6368),
    "redis_session_replica": (6390, "redis", None),
}
LISTENERS = {
    "public": ["*:80", "*:443"],
    "local_db_writer": ["127.0.0.1:3306"],
    "local_db_reader": ["127.0.0.1:3304"],
    "local_redis_cache_primary": ["127.0.0.1:6370"],
    "local_redis_cache_replica": ["127.0.0.1:6371"],
    "local_redis_session_primary": ["127.0.0.1:6372"],
    "local_redis_session_replica": ["127.0.0.1:6373"],
    "local_search": ["127.0.0.1:9200"],
}


@pytest.mark.parametrize("backend", BACKENDS)
def test_haproxy_backend_lists_and_checks_every_node(backend: str, production: Environment) -> None:
    port, service, hold = BACKENDS[backend]
    assert service == BACKEND_SERVICES[backend]
    section = haproxy(production)[f"backend {backend}"]
    all_servers = servers(section)
    nodes = all_servers[: len(NODES)]
    assert [(words[1], words[2]) for words in nodes] == [(name, f"{ADDRESSES[name]}:{port}") for name in NODES]
    for words in nodes:
        text = " ".join(words)
        if service == "redis_primary":
            assert "agent-check" not in text
            continue
        assert f"agent-check agent-port 9700 agent-inter 2s agent-addr {ADDRESSES[words[1]]}" in text
        assert f'agent-send "{service}\\n"' in text
    if backend == "db_reader":
        assert [words[-2:] for words in nodes] == [["track", f"db_writer/{name}"] for name in NODES]
        assert "default-server on-marked-down shutdown-sessions" in section
    else:
        assert any(line.startswith("default-server check inter ") for line in section)
        assert any(line.startswith(("option httpchk", "option tcp-check")) for line in section)
    extra = all_servers[len(NODES) :]
    if hold is None:
        assert extra == []
    else:
        assert [words[1:3] for words in extra] == [["hold", f"127.0.0.1:{hold}"]]
        # The web hold server is not a backup: the page cache must see when no web server is up.
        assert ("weight" if backend == "web" else "backup") in extra[0]
        overload = " || { nbsrv(web) lt 1 }" if backend == "web" else ""
        action = "tcp-request content set-var(txn.held) bool(true)" if backend == "db_writer" else "use-server hold"
        assert f"{action} if !{{ srv_is_up(handover/{backend}) }}{overload}" in section


def test_haproxy_has_exactly_the_backends_of_the_specs(production: Environment) -> None:
    sections = haproxy(production)
    backends = {name.split()[1] for name in sections if name.startswith("backend ")}
    tables = {f"guard_{kind}_{number}" for kind in ("limits", "rules") for number in (1, 2, 3)}
    assert backends == {*BACKENDS, "handover", *tables}
    listeners = {
        name.split()[1]: [line.split()[1] for line in lines if line.startswith("bind ")]
        for name, lines in sections.items()
        if name.startswith("frontend ")
    }
    assert listeners == LISTENERS


def test_haproxy_keeps_one_writer_that_all_proxies_agree_on(production: Environment) -> None:
    for node in NODES:
        sections = haproxy(production, node)
        writer = sections["backend db_writer"]
        assert any(re.fullmatch(r"stick-table type integer size \S+ nopurge peers trivet", line) for line in writer)
        assert "use-server hold if { var(txn.held) -m found }" in writer
        assert "stick on int(1) unless { var(txn.held) -m found }" in writer
        assert "on-marked-down shutdown-sessions" in next(line for line in writer if line.startswith("default-server"))
        assert ["backup" in words for words in servers(writer)] == [False, True, True, True]
        assert "non-stick" in servers(writer)[-1]
        assert sections["peers trivet"] == [f"peer {name} {ADDRESSES[name]}:10000" for name in NODES]
        assert f"localpeer {node}" in sections["global"]


def test_haproxy_retries_only_idempotent_requests(production: Environment) -> None:
    sections = haproxy(production)
    never = "http-request disable-l7-retry unless { method GET HEAD OPTIONS }"
    assert never in sections["backend search"]
    keyed = "{ req.hdr(Idempotency-Key) -m found }"
    assert f"{never} || {keyed}" in sections["backend web"]
    # HAProxy can retry only a fully buffered request.
    assert f"http-request wait-for-body time 10s if {keyed}" in sections["backend web"]


def test_haproxy_of_one_node(integration: Environment) -> None:
    sections = haproxy(integration)
    for backend, (port, _service, hold) in BACKENDS.items():
        actual = [words[1:3] for words in servers(sections[f"backend {backend}"])]
        expected = [["integration-1", f"203.0.113.11:{port}"]]
        assert actual == expected + ([["hold", f"127.0.0.1:{hold}"]] if hold else [])
    # A lone primary has no replica to wait for.
    assert not any("connected_slaves" in line for lines in sections.values() for line in lines)


def test_haproxy_uses_primaries_with_a_replica_only(production: Environment) -> None:
    for instance in ("cache", "session"):
        primary = haproxy(production)[f"backend redis_{instance}_primary"]
        assert "tcp-check expect min-recv 1 rstring connected_slaves:[1-9]" in primary


def test_haproxy_checks_redis_in_one_round_trip(production: Environment) -> None:
    for role, ping in (("primary", r"PING\r\n"), ("replica", "")):
        section = haproxy(production)[f"backend redis_cache_{role}"]
        [sent] = [line for line in section if line.startswith("tcp-check send")]
        assert sent.endswith(rf"'\r\n{ping}info\ replication\r\nQUIT\r\n")


@pytest.mark.parametrize("backend", ["search", "redis_cache_replica", "redis_session_replica"])
def test_failed_connections_make_up_for_rare_checks(backend: str, production: Environment) -> None:
    [defaults] = [line for line in haproxy(production)[f"backend {backend}"] if line.startswith("default-server")]
    assert "inter 3s fastinter 500ms" in defaults and "observe layer4 error-limit 1 on-error fail-check" in defaults


REDIRECT = "http-request redirect scheme https code 301 unless { ssl_fc }"


@pytest.mark.parametrize(
    ("given", "redirected", "remembered"),
    [
        ({}, False, None),
        ({"haproxy_certificate": "PEM"}, True, 31536000),
        ({"haproxy_redirect_to_https": True}, True, None),
        ({"haproxy_certificate": "PEM", "haproxy_redirect_to_https": False, "haproxy_hsts_seconds": 60}, False, 60),
    ],
)
def test_redirects_to_https_with_a_trusted_certificate(
    given: dict[str, Any], redirected: bool, remembered: int | None, production: Environment
) -> None:
    frontend = haproxy(production, **given)["frontend public"]
    assert (REDIRECT in frontend) is redirected
    ages = [re.findall(r"max-age=(\d+) if \{ ssl_fc \}", line) for line in frontend if "Strict-Transport" in line]
    assert ages == ([] if remembered is None else [[str(remembered)]])


@pytest.mark.parametrize(("allowed", "rules"), [(False, 2), (True, 0)])
def test_cross_site_compression_is_configurable(allowed: bool, rules: int, production: Environment) -> None:
    frontend = haproxy(production, haproxy_compress_for_other_sites=allowed)["frontend public"]
    assert len([line for line in frontend if line.startswith("http-request del-header Accept-Encoding")]) == rules


def test_only_root_can_read_the_certificate() -> None:
    folder = ROOT / "roles/haproxy/tasks"
    tasks = [
        task
        for name in ("certificate.yml", "share_certificate.yml")
        for task in yaml.safe_load((folder / name).read_text())
    ]
    written = [task["trivet.commerce.files"] for task in tasks if "trivet.commerce.files" in task]
    assert len(written) == 3
    assert all(file["mode"] == "0600" for files in written for file in files["files"])
    assert all(folder["mode"] == "0700" for files in written for folder in files["directories"])


# Hardening

SSH_SEEN = {"stdout": "ssh 22\n", "stdout_lines": ["ssh 22"]}
HARDENING_OFF: dict[str, Any] = {
    "base_hardening_ssh": {},
    "base_hardening_modules": [],
    "base_hardening_sysctl": {},
    "base_hardening_units": False,
    "base_core_dumps": True,
    "base_login_umask": "",
    "base_login_idle_minutes": 0,
}


def test_hardening_does_not_restrict_ssh_login(production: Environment) -> None:
    settings = production.written("base", __base_look=SSH_SEEN)["/etc/ssh/sshd_config.d/trivet.conf"].lines
    # A wrong value for any of these would lock an operator out.
    ways_in = (
        "Permit",
        "Auth",
        "Allow",
        "Deny",
        "Password",
        "Pubkey",
        "Port",
        "Listen",
        "Max",
        "Match",
        "UsePAM",
        "Kex",
    )
    about = [line for line in settings if line.startswith(ways_in)]
    assert about == ["AllowAgentForwarding no", "AllowTcpForwarding local"]


def test_hardening_can_be_switched_off(production: Environment) -> None:
    on = production.written("base", __base_look=SSH_SEEN)
    off = production.written("base", __base_look=SSH_SEEN, **HARDENING_OFF)
    removed = production.value("base", NODES[0], "__base_hardening_absent", __base_look=SSH_SEEN, **HARDENING_OFF)
    assert sorted(on.keys() - off.keys()) == sorted(removed) != []
    assert off["/etc/systemd/system/trivet-.service.d/hardening.conf"].lines == []
    assert not any(line.startswith("-") for line in off["/etc/sysctl.d/60-trivet.conf"].lines)


def test_every_unit_of_a_service_is_hardened(production: Environment) -> None:
    links = {item["path"]: item["target"] for item in production.value("base", NODES[0], "__base_links")}
    for unit in ("glusterd", "haproxy", "keepalived", "mariadb", "nginx", "php8.2-fpm", "redis-cache", "opensearch"):
        assert links[f"/etc/systemd/system/{unit}.service.d/hardening.conf"].endswith(
            "/trivet-.service.d/hardening.conf"
        )


# MariaDB

CNF = "/etc/mysql/mariadb.conf.d/90-trivet.cnf"
LIVE_CNF = "/etc/mysql/mariadb.conf.d/91-trivet-live.cnf"


@pytest.mark.parametrize(("number", "node"), [*enumerate(NODES, 1)])
def test_mariadb_of_a_member(number: int, node: str, production: Environment) -> None:
    settings = production.written("database", node)[CNF].settings
    address = ADDRESSES[node]
    assert settings["auto_increment_offset"] == str(number)
    assert settings["auto_increment_increment"] == "3"
    assert settings["wsrep_auto_increment_control"] == "OFF"
    assert settings["innodb_autoinc_lock_mode"] == "2"
    assert settings["binlog_format"] == "ROW"
    assert settings["bind_address"] == f"127.0.0.1,{address}"
    assert settings["port"] == "3307"
    assert settings["wsrep_on"] == "ON"
    assert settings["wsrep_node_name"] == node
    assert settings["wsrep_node_address"] == address
    assert settings["wsrep_cluster_name"] == "trivet-production"
    assert settings["wsrep_cluster_address"] == "gcomm://192.0.2.11,192.0.2.12,192.0.2.13"
    options = dict(item.split("=", 1) for item in settings["wsrep_provider_options"].strip('"').split(";"))
    assert options["gmcast.listen_addr"] == f"tcp://{address}:4567"
    assert options["gcache.recover"] == options["pc.recovery"] == "yes"


def test_galera_uses_short_membership_intervals(production: Environment) -> None:
    def beats(**overrides: str) -> tuple[str, str, str]:
        line = production.written("database", **overrides)[CNF].settings["wsrep_provider_options"]
        options = dict(item.split("=", 1) for item in line.strip('"').split(";"))
        return (
            options["evs.keepalive_period"],
            options["evs.inactive_check_period"],
            options["evs.join_retrans_period"],
        )

    # Writes wait for these while a member joins or leaves.
    assert beats() == ("PT0.1S", "PT0.1S", "PT0.1S")
    own = {"database_keepalive_period": "PT0.4S", "database_join_retransmit_period": "PT0.6S"}
    assert beats(**own) == ("PT0.4S", "PT0.4S", "PT0.6S")


def test_mariadb_of_one_node_forms_its_own_cluster(integration: Environment) -> None:
    settings = integration.written("database")[CNF].settings
    assert settings["wsrep_cluster_address"] == "gcomm://"
    # As for three nodes, so that IDs stay unique if the cluster grows.
    assert settings["auto_increment_increment"] == "3"
    assert settings["wsrep_cluster_name"] == "trivet-integration"


def test_tables_get_the_same_collation_from_every_version_of_mariadb(
    production: Environment, on_trixie: Environment
) -> None:
    name = "character_set_collations"
    assert name not in production.written("database")[LIVE_CNF].settings
    assert on_trixie.written("database")[LIVE_CNF].settings[name] == "''"
    asked = "utf8mb4=utf8mb4_uca1400_ai_ci"
    own = on_trixie.written("database", database_extra_settings={name: asked})
    assert own[LIVE_CNF].settings[name] == f"'{asked}'"


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({}, ["idle: 2", "interval: 1", "count: 8"]),
        ({"search_fault_detection_timeout": "500ms"}, ["idle: 2", "interval: 1", "count: 8"]),
        ({"search_fault_detection_timeout": "1m"}, ["idle: 24", "interval: 12", "count: 8"]),
        ({"search_fault_detection_timeout": "1h"}, ["idle: 300", "interval: 150", "count: 8"]),
        ({"search_extra_settings": {"transport.tcp.keep_idle": 60}}, ["idle: 60"]),
    ],
)
def test_search_keepalive_follows_fault_detection(production: Environment, variables: dict, expected: list) -> None:
    text = production.written("search", **variables)["/etc/opensearch/opensearch.yml"].content
    assert re.findall(r"(?m)^transport.tcp.keep_(.*)", text) == expected


def test_bootstrap_flag_is_removed_after_start(production: Environment) -> None:
    """MariaDB versions differ in which flag file they read, and in whether they remove it."""
    lines = production.written("database")["/etc/systemd/system/mariadb.service.d/trivet.conf"].lines
    removed = " ".join(line for line in lines if line.startswith("ExecStartPost=+-/bin/rm"))
    assert {"/run/mariadb-wsrep-new-cluster", "/run/mysqld/wsrep-new-cluster"} <= set(removed.split())


@pytest.mark.parametrize(("cpus", "memory", "pool"), [(2, 3840, 960), (16, 30720, 7680)])
def test_mariadb_scales_with_node_size(
    cpus: int, memory: int, pool: int, sized: Callable[[int, int], Environment]
) -> None:
    settings = sized(cpus, memory).written("database")[LIVE_CNF].settings
    assert settings["innodb_buffer_pool_size"] == str(pool * 2**20)
    assert settings["wsrep_slave_threads"] == str(max(4, cpus * 2))


# Redis


def redis_settings(environment: Environment, instance: str, node: str | None = None) -> dict[str, str]:
    files = environment.written("redis", node)
    lines = files[f"/etc/redis/trivet/{instance}.conf"].lines + files[f"/etc/redis/trivet/{instance}-live.conf"].lines
    return dict(line.split(" ", 1) for line in lines)


@pytest.mark.parametrize(
    ("instance", "port", "policy", "append_only"),
    [("cache", "6380", "allkeys-lru", "no"), ("session", "6390", "noeviction", "yes")],
)
@pytest.mark.parametrize("node", NODES)
def test_redis_instance(
    instance: str, port: str, policy: str, append_only: str, node: str, production: Environment
) -> None:
    settings = redis_settings(production, instance, node)
    assert settings["port"] == settings["replica-announce-port"] == port
    assert settings["bind"] == f"127.0.0.1 {ADDRESSES[node]}"
    assert settings["replica-announce-ip"] == ADDRESSES[node]
    assert settings["maxmemory-policy"] == policy
    assert settings["appendonly"] == append_only
    assert settings["requirepass"] == settings["masterauth"] == f'"{SECRETS["redis_password"]}"'


@pytest.mark.parametrize("instance", ["cache", "session"])
def test_redis_begins_with_one_primary(instance: str, production: Environment) -> None:
    path = f"/var/lib/redis/{instance}/redis.conf"
    owned = [production.written("redis", node)[path] for node in NODES]
    port = {"cache": 6380, "session": 6390}[instance]
    replica = [f"replicaof 192.0.2.11 {port}"]
    assert [file.lines for file in owned] == [[], replica, replica]
    # Sentinel rewrites this file; a later run must not revert it.
    assert all(file.only_once and file.owner == "redis" and file.mode == "0600" for file in owned)


def test_sentinel_watches_both_instances_with_a_majority(production: Environment, integration: Environment) -> None:
    path = "/var/lib/redis/sentinel/sentinel.conf"
    assert production.written("redis")[path].only_once
    for environment, address, quorum in ((production, "192.0.2.11", 2), (integration, "203.0.113.11", 1)):
        for node in environment.nodes:
            lines = environment.written("redis", node)[path].lines
            assert f"sentinel monitor cache {address} 6380 {quorum}" in lines
            assert f"sentinel monitor session {address} 6390 {quorum}" in lines
            assert f"bind {environment.address(node)}" in lines


# Firewall

CLUSTER_PORTS = {3307, 4444, 4567, 4568, 6380, 6390, 9200, 9300, 24007, 26379, *range(49152, 49252)}
NODE_PORTS = CLUSTER_PORTS | {8080, 9700, 9701, 9708, 10000}


def ports(text: str) -> set[int]:
    """Ports of an nftables set or of one port."""
    numbers: set[int] = set()
    for part in text.strip("{} ").split(","):
        first, _dash, last = part.strip().partition("-")
        numbers.update(range(int(first), int(last or first) + 1))
    return numbers


def test_firewall_opens_only_the_ports_of_the_specs(production: Environment) -> None:
    lines = production.written("base")["/etc/nftables.conf"].lines
    assert "type filter hook input priority filter; policy drop;" in lines
    assert "type filter hook forward priority filter; policy drop;" in lines
    assert "elements = { 192.0.2.11, 192.0.2.12, 192.0.2.13 }" in lines
    assert [line.partition(" comment ")[0] for line in lines if "trivet-build" in line] == [
        'iifname "trivet-build" meta l4proto { tcp, udp } th dport 53 accept',
        'iifname "trivet-build" accept',
        'oifname "trivet-build" ct state established,related accept',
    ]
    lines = [line for line in lines if "trivet-build" not in line]
    opened = [re.search(r"(.*?)\b(tcp|udp) dport (\{[^}]*\}|\d+) accept$", line) for line in lines]
    rules = [(match[1].strip(), match[2], ports(match[3])) for match in opened if match]
    assert rules == [
        ("", "tcp", {80, 443}),
        ("ip saddr @nodes", "tcp", NODE_PORTS),
        ("ip saddr @nodes", "udp", {4567}),
        ("ip saddr 0.0.0.0/0", "tcp", {22}),
        ("ip6 saddr ::/0", "tcp", {22}),
    ]
    # The other rules open no port: lo, the switchover mark, VRRP of the nodes, established connections, ICMP.
    others = [line for line in lines if "accept" in line and " dport " not in line]
    assert all(re.match(r'iif "lo"|meta mark|ip saddr @nodes|ct state established|icmp', line) for line in others)
    assert not {3304, 3306, *range(6370, 6374), 3305, 6368, 6369} & NODE_PORTS


def test_the_firewall_takes_ssh_from_the_admin_networks_only(production: Environment) -> None:
    files = production.written("base", trivet_admin_networks=["198.51.100.0/24", "2001:db8::/32"])
    lines = [line for line in files["/etc/nftables.conf"].lines if line.endswith("dport { 22 } accept")]
    assert lines == [
        "ip saddr 198.51.100.0/24 tcp dport { 22 } accept",
        "ip6 saddr 2001:db8::/32 tcp dport { 22 } accept",
    ]


def test_firewall_opens_the_actual_ssh_ports(production: Environment) -> None:
    look = {"stdout": "clock\nssh 2222\nssh 22\n", "stdout_lines": ["clock", "ssh 2222", "ssh 22"]}
    lines = production.written("base", __base_look=look)["/etc/nftables.conf"].lines
    assert "ip saddr 0.0.0.0/0 tcp dport { 22, 2222 } accept" in lines


def test_the_firewall_replaces_its_own_table_only(production: Environment) -> None:
    lines = production.written("base")["/etc/nftables.conf"].lines
    assert not any(line.startswith("flush") for line in lines)
    assert [line for line in lines if line.startswith("delete")] == ["delete table inet trivet"]


# keepalived


def instances(environment: Environment, node: str) -> list[dict[str, Any]]:
    """Return the VRRP instances in the node's keepalived.conf."""
    text = "\n".join(environment.written("gateway", node)["/etc/keepalived/keepalived.conf"].lines)
    entries = []
    for block in re.findall(r"^vrrp_instance .*?(?=^vrrp_instance |\Z)", text, re.MULTILINE | re.DOTALL):
        peers = re.search(r"unicast_peer \{(.*?)\}", block, re.DOTALL)
        address = re.search(r"virtual_ipaddress \{\s*(\S+)", block)
        router = re.search(r"virtual_router_id (\d+)", block)
        priority = re.search(r"priority (\d+)", block)
        assert peers and address and router and priority
        entries.append(
            {
                "address": address[1],
                "router": int(router[1]),
                "priority": int(priority[1]),
                "peers": peers[1].split(),
                "nopreempt": "nopreempt" in block.split(),
                "settling": "settling" in block.split(),
            }
        )
    return entries


def test_keepalived_gives_each_address_a_home_and_a_ring_of_successors(production: Environment) -> None:
    by_node = {node: instances(production, node) for node in NODES}
    for number, address in enumerate(["192.0.2.21/32", "192.0.2.22/32", "192.0.2.23/32"]):
        here = [by_node[node][number] for node in NODES]
        assert {entry["address"] for entry in here} == {address}
        assert len({entry["router"] for entry in here}) == 1
        ring = NODES[number:] + NODES[:number]
        assert sorted(NODES, key=lambda node: -by_node[node][number]["priority"]) == ring
        assert len({entry["priority"] for entry in here}) == 3
        # Only the home node takes the address immediately; the others wait until they have settled.
        assert [node for node in NODES if not by_node[node][number]["settling"]] == ring[:1]


@pytest.mark.parametrize("node", NODES)
def test_keepalived_of_a_node(node: str, production: Environment) -> None:
    entries = instances(production, node)
    assert len({entry["router"] for entry in entries}) == 3
    assert all(entry["nopreempt"] for entry in entries)
    peers = [address for name, address in ADDRESSES.items() if name != node]
    assert all(entry["peers"] == peers for entry in entries)
    lines = production.written("gateway", node)["/etc/keepalived/keepalived.conf"].lines
    assert lines.count(f"unicast_src_ip {ADDRESSES[node]}") == 3


def test_keepalived_repeats_garp_before_forwarding_ends(production: Environment) -> None:
    lines = production.written("gateway", NODES[0])["/etc/keepalived/keepalived.conf"].lines
    delays = {line.split()[1] for line in lines if line.startswith("vrrp_garp_master_delay")}
    assert {float(delay) + 0.5 for delay in delays} == {ANNOUNCED_SECONDS}


def test_single_node_keepalived_has_no_peers(integration: Environment) -> None:
    assert [entry["peers"] for entry in instances(integration, "integration-1")] == [["127.0.0.1"]]


def test_keepalived_touches_the_liveness_file(production: Environment) -> None:
    text = production.written("gateway", NODES[0])["/etc/keepalived/keepalived.conf"].content
    script = re.search(r"vrrp_script alive \{\s+script \"/usr/bin/touch (\S+)\"\s+interval (\d+)", text)
    assert script and script[1] == str(KEEPALIVED_ALIVE)
    assert 3 * int(script[2]) < KEEPALIVED_TIMEOUT_SECONDS
    # keepalived runs only tracked scripts.
    assert len(re.findall(r"track_script \{[^}]*\balive\b", text)) == 1


def test_every_node_has_all_gateway_addresses_on_lo(production: Environment) -> None:
    files = production.written("gateway", NODES[2])
    assert 'wanted="192.0.2.21 192.0.2.22 192.0.2.23"' in files["/usr/local/lib/trivet/gateway-addresses"].lines
    sysctl = files["/etc/sysctl.d/60-trivet-gateway.conf"].settings
    # Only the holder may answer ARP for an address that every node has.
    assert sysctl["net.ipv4.conf.all.arp_ignore"] == "1"
    assert sysctl["net.ipv4.conf.eth0.arp_announce"] == "2"


# PHP-FPM and nginx


@pytest.mark.parametrize(("cpus", "memory"), [(1, 1920), (2, 3840), (32, 61440)])
def test_php_fpm_scales_with_node_size(cpus: int, memory: int, sized: Callable[[int, int], Environment]) -> None:
    environment = sized(cpus, memory)
    node = environment.nodes[0]
    files = environment.written("php_fpm", node)
    pool = files["/etc/php/8.2/fpm/php-fpm.conf"].settings
    children = environment.value("php_fpm", node, "trivet_sizing.php_fpm_max_children")
    assert pool["pm.max_children"] == str(children)
    # PHP-FPM refuses to start otherwise.
    least, start, most = (int(pool[f"pm.{n}"]) for n in ("min_spare_servers", "start_servers", "max_spare_servers"))
    assert 1 <= least <= start <= most <= children
    opcache = environment.value("php_fpm", node, "trivet_sizing.opcache_mib")
    assert files["/etc/php/8.2/fpm/conf.d/99-trivet.ini"].settings["opcache.memory_consumption"] == str(opcache)


def test_php_fpm_runs_as_the_shop_and_only_nginx_may_talk_to_it(production: Environment) -> None:
    pool = production.written("php_fpm")["/etc/php/8.2/fpm/php-fpm.conf"].settings
    assert (pool["user"], pool["group"]) == ("store", "store")
    assert pool["listen"] == "/run/php/store.sock"
    assert (pool["listen.group"], pool["listen.mode"]) == ("www-data", "0660")


BLOG: dict[str, Any] = {
    "name": "blog",
    "user": "writer",
    "uid": 991,
    "gid": 992,
    "home": "/opt/blog",
    "document_root": "/opt/blog/public",
    "socket": "/run/php/blog.sock",
    "front_controller": "app",
    "entry_points": ["app", "up"],
    "health_page": "/up.php",
    "locations": [{"path": "/files/", "fallback": "/app.php"}],
    "denied": ["/files/private/"],
    "mounts": ["data/uploads"],
}


def test_another_application_leaves_nothing_of_the_demo_behind(production: Environment) -> None:
    own = {"trivet_application": BLOG, "trivet_domains": ["blog.example", "www.blog.example"]}
    roles = ["base", "agent", "files", "php_fpm", "nginx", "haproxy"]
    written = {dest: file for role in roles for dest, file in production.written(role, **own).items()}
    # HAProxy has the words `no-store` and `stick-table … store`.
    demo = r"(?<!no-)\bstore\b(?! (?:http_req_cnt|gpc0))|/srv/store"
    leftovers = {dest: line for dest, file in written.items() for line in file.lines if re.search(demo, line)}
    assert leftovers == {}
    assert written["/etc/sysusers.d/trivet.conf"].lines[-1].startswith("u writer 991:992 ")
    pool = written["/etc/php/8.2/fpm/php-fpm.conf"]
    assert "[blog]" in pool.lines and pool.settings["user"] == "writer"
    assert pool.settings["listen"] == "/run/php/blog.sock"
    nginx = written["/etc/nginx/nginx.conf"].lines
    assert {"server unix:/run/php/blog.sock;", "root /opt/blog/public;", "location /files/ {"} <= set(nginx)
    assert "location ~ ^/files/private/ { return 403; }" in nginx
    assert not any("/media/" in line or "/static/" in line for line in nginx)
    proxy = written["/etc/haproxy/haproxy.cfg"].content
    assert "GET uri /up.php ver HTTP/1.1 hdr Host blog.example" in proxy
    node = NodeConfig.from_mapping(json.loads(written["/etc/trivet/node.json"].content))
    assert (node.health_page, node.domain, node.log_directory) == ("/up.php", "blog.example", None)
    (first, second) = production.value("files", NODES[0], "__files_directories", **own)
    assert (first["path"], second["path"], second["owner"]) == (
        "/srv/shared/data",
        "/srv/shared/data/uploads",
        "writer",
    )


@pytest.mark.parametrize(
    ("changes", "words"),
    [
        ({"user": None}, "is missing user"),
        ({"name": "My Shop"}, "simple lowercase names"),
        ({"uid": 0}, "positive integers"),
        ({"health_page": "up.php"}, "not valid absolute paths: up.php"),
        ({"locations": [{"path": "/a/", "fallback": "x; }"}]}, "not valid absolute paths: x; }"),
        ({"entry_points": ["app", "../x"]}, "without .php"),
        ({"front_controller": "index"}, "must be one of the entry_points"),
        ({"mounts": ["../etc"]}, "relative to the shared volume"),
        ({"mounts": ["/etc"]}, "relative to the shared volume"),
        ({"secrets": ["blog_key"]}, "listed in trivet_application.secrets: blog_key"),
    ],
)
def test_rejects_an_invalid_application(changes: dict[str, Any], words: str, production: Environment) -> None:
    application = {name: value for name, value in {**BLOG, **changes}.items() if value is not None}
    problems = production.value("base", NODES[0], "__base_problems", trivet_application=application)
    assert any(words in problem for problem in problems), problems


def test_demo_and_test_applications_are_valid(production: Environment) -> None:
    for own in ({}, {"trivet_application": BLOG}):
        problems = production.value("base", NODES[0], "__base_problems", **own)
        assert not any("trivet_application" in problem for problem in problems), problems


def test_nginx_executes_the_two_entry_points_and_no_other_file(production: Environment) -> None:
    text = production.written("nginx")["/etc/nginx/nginx.conf"].content
    locations = dict(re.findall(r"^ {8}location (.*?) \{(.*?)^ {8}\}", text, re.MULTILINE | re.DOTALL))
    to_php = [pattern for pattern, body in locations.items() if "fastcgi_pass" in body]
    assert to_php == [r"~ ^/(?:index|health_check)\.php$", "~ ^/fpm-(?:status|ping)$"]
    assert "$server_addr != 127.0.0.1" in locations["~ ^/fpm-(?:status|ping)$"]
    assert re.search(r"location ~\* \\\.php\(\?:/\|\$\) \{ return 404; \}", text)
    # The first pattern that matches wins: the entry points come before the refusal.
    assert text.index("(?:index|health_check)") < text.index(r"~* \.php")


def test_only_the_proxies_checks_share_the_health_page(production: Environment) -> None:
    sections = haproxy(production)
    [check] = [line for line in sections["backend web"] if line.startswith("http-check send")]
    assert check.endswith("hdr X-Trivet-Check 1") and "X-Forwarded-Proto" not in check
    assert "http-request set-header X-Forwarded-Proto http" in sections["frontend public"]
    lines = production.written("nginx")["/etc/nginx/nginx.conf"].lines
    start = lines.index('map "$http_x_trivet_check:$http_x_forwarded_proto" $trivet_checks {')
    assert lines[start + 1 : start + 5] == ["default off;", '"1:" checks;', "}", "fastcgi_cache $trivet_checks;"]
    assert [line for line in lines if line.startswith("fastcgi_cache_valid")] == ["fastcgi_cache_valid 200 1s;"]


@pytest.mark.parametrize("node", NODES)
def test_nginx_listens_on_the_node_and_trusts_only_the_proxies(node: str, production: Environment) -> None:
    lines = production.written("nginx", node)["/etc/nginx/nginx.conf"].lines
    listening = [line.split()[1].rstrip(";") for line in lines if line.startswith("listen ")]
    assert listening == [f"{ADDRESSES[node]}:8080", "127.0.0.1:8080"]
    believed = [line.split()[1].rstrip(";") for line in lines if line.startswith("set_real_ip_from")]
    assert believed == ["127.0.0.1", *ADDRESSES.values()]


# Search


def search(environment: Environment, node: str | None = None, **overrides: Any) -> dict[str, Any]:
    engine = overrides.get("search_engine", "opensearch")
    loaded = yaml.safe_load(environment.written("search", node, **overrides)[f"/etc/{engine}/{engine}.yml"].content)
    assert isinstance(loaded, dict)
    return loaded


@pytest.mark.parametrize(
    ("engine", "setting"),
    [("opensearch", "cluster.initial_cluster_manager_nodes"), ("elasticsearch", "cluster.initial_master_nodes")],
)
@pytest.mark.parametrize("node", NODES)
def test_search_lists_initial_nodes_only_during_bootstrap(
    engine: str, setting: str, node: str, production: Environment
) -> None:
    settings = search(production, node, search_engine=engine)
    # The list comes from a file in /run that only the bootstrap writes; empty means unset.
    assert settings[setting] == "${TRIVET_INITIAL_NODES:}"
    unit = production.written("search", node, search_engine=engine)
    formation = f"/etc/systemd/system/{engine}.service.d/trivet.conf"
    assert "EnvironmentFile=-/run/trivet-search.env" in unit[formation].lines
    assert settings["discovery.seed_hosts"] == [f"{address}:9300" for address in ADDRESSES.values()]
    assert settings["gateway.recover_after_data_nodes"] == 2
    assert settings["network.host"] == ADDRESSES[node]
    assert settings["node.name"] == node


@pytest.mark.parametrize(("engine", "variable"), [("opensearch", "OPENSEARCH_TMPDIR"), ("elasticsearch", "ES_TMPDIR")])
def test_search_uses_an_executable_temporary_directory(engine: str, variable: str, production: Environment) -> None:
    unit = production.written("search", search_engine=engine)[f"/etc/systemd/system/{engine}.service.d/trivet.conf"]
    assert f"Environment={variable}=/var/cache/{engine}" in unit.lines and f"CacheDirectory={engine}" in unit.lines


def test_search_of_one_node(integration: Environment) -> None:
    settings = search(integration)
    assert settings["discovery.type"] == "single-node"
    assert not [name for name in settings if "initial" in name or "seed" in name]


def test_search_of_a_direct_node_accepts_members_without_a_restart(integration: Environment) -> None:
    direct = {"trivet_gateway_mode": "direct", "trivet_gateway_addresses": []}
    settings = search(integration, **direct)
    assert "discovery.type" not in settings and len(settings["discovery.seed_hosts"]) == 1
    assert settings["gateway.expected_data_nodes"] == settings["gateway.recover_after_data_nodes"] == 1
    assert int(integration.value("search", integration.nodes[0], "__search_copies", **direct)) == 0


def test_search_without_its_kernel_limit_uses_no_mmap(production: Environment) -> None:
    assert search(production)["node.store.allow_mmap"] is True
    seen = {"stdout": "map_count 65530", "stdout_lines": ["map_count 65530"]}
    environment = {"__search_look": seen}
    assert search(production, **environment)["node.store.allow_mmap"] is False


# GlusterFS


@pytest.mark.parametrize("node", NODES)
def test_the_shared_volume_is_mounted_from_this_node_first(node: str, production: Environment) -> None:
    files = production.written("files", node)
    assert f"option transport.socket.bind-address {ADDRESSES[node]}" in files["/etc/glusterfs/glusterd.vol"].lines
    unit = files["/etc/systemd/system/trivet-shared.service"]
    asked = re.findall(r"--volfile-server=(\S+)", unit.content)
    assert asked[0] == ADDRESSES[node]
    assert sorted(asked) == sorted(ADDRESSES.values())
    wait = files["/usr/local/lib/trivet/glusterfs-wait-for-mount"]
    assert f"shared-client-{NODES.index(node)}/private" in wait.content
    assert "-ge 2 ]" in wait.content
    after = next(line for line in unit.lines if line.startswith("After="))
    assert "glusterd.service" in after
    assert unit.settings["Restart"] == "always"


def test_the_volume_refuses_writes_without_a_majority(production: Environment, integration: Environment) -> None:
    options = production.value("files", NODES[0], "__files_options")
    assert options["cluster.quorum-type"] == "auto"
    assert options["auth.allow"] == ",".join(ADDRESSES.values())
    assert "cluster.quorum-type" not in integration.value("files", "integration-1", "__files_options")


# Agent


@pytest.mark.parametrize("node", NODES)
def test_the_agent_knows_the_whole_environment(node: str, production: Environment) -> None:
    file = production.written("agent", node)["/etc/trivet/node.json"]
    assert (file.owner, file.mode) == ("root", "0600")
    known = json.loads(file.content)
    assert (known["name"], known["id"], known["address"]) == (node, NODES.index(node) + 1, ADDRESSES[node])
    assert [(peer["name"], peer["address"]) for peer in known["nodes"]] == list(ADDRESSES.items())
    assert known["gateways"] == ["192.0.2.21", "192.0.2.22", "192.0.2.23"]
    assert known["redis_password"] == SECRETS["redis_password"]


@pytest.mark.parametrize("node", NODES)
def test_the_agents_share_a_secret_that_only_root_can_read(node: str, production: Environment) -> None:
    file = production.written("agent", node)["/etc/trivet/heal.json"]
    assert (file.owner, file.mode) == ("root", "0600")
    settings = json.loads(file.content)
    assert settings["secret"] == SECRETS["agent_channel_secret"]
    assert Settings.from_mapping(settings) == Settings(SECRETS["agent_channel_secret"], 5.0, 60.0, Alerts())


def test_healer_has_a_watchdog_and_a_memory_limit(production: Environment) -> None:
    unit = production.written("agent")["/etc/systemd/system/trivet-heal.service"].settings
    assert unit["ExecStart"] == "/usr/local/bin/trivet-agent heal"
    assert (unit["Type"], unit["WatchdogSec"], unit["MemoryMax"]) == ("notify", "60", "128M")
    assert unit["Restart"] == "always"
    # It must see the shared volume being mounted and unmounted, so it has no private mount namespace.
    assert not {
        name for name in unit if name.startswith(("ProtectSystem", "PrivateTmp", "ProtectHome", "ReadWritePaths"))
    }


def test_only_service_nodes_heal(production: Environment, integration: Environment, scaled_out: Environment) -> None:
    assert all(production.value("agent", node, "__agent_heals") for node in NODES)
    assert integration.value("agent", "integration-1", "__agent_heals")
    assert not scaled_out.value("agent", "production-serving", "__agent_heals")
    assert not production.value("agent", NODES[0], "__agent_heals", agent_heal=False)


def test_node_config_records_whether_healing_is_enabled(production: Environment, scaled_out: Environment) -> None:
    """The health status must not report a missing healer where healing is disabled or unavailable."""
    for environment, node, heals, settings in (
        (production, NODES[0], True, {}),
        (production, NODES[0], False, {"agent_heal": False}),
        (scaled_out, "production-serving", False, {}),
    ):
        file = environment.written("agent", node, **settings)["/etc/trivet/node.json"]
        assert json.loads(file.content)["heals"] is heals
        assert ("trivet-heal" in NodeConfig.from_mapping(json.loads(file.content)).units) is heals


# Web nodes

WEB_ADDRESSES = {
    f"production-{progress}": f"192.0.2.{30 + n}"
    for n, progress in enumerate(["joining", "entering", "serving", "draining", "leaving"], 1)
}
IN_SERVICE = ["production-draining", "production-entering", "production-serving"]
WEB_ROLES = ["base", "agent", "haproxy", "files", "store", "php_fpm", "nginx"]


def test_the_proxies_use_web_nodes_that_are_in_service_only(scaled_out: Environment) -> None:
    for node in NODES:
        sections = haproxy(scaled_out, node)
        assert [words[1] for words in servers(sections["backend web"])] == [*NODES, *IN_SERVICE, "hold"]
        assert {line.split()[1] for line in sections["peers trivet"]} == {*NODES, *IN_SERVICE}
        for backend in BACKENDS.keys() - {"web"}:
            assert {words[1] for words in servers(sections[f"backend {backend}"])} <= {*NODES, "hold"}


@pytest.mark.parametrize("node", ["production-serving", "production-joining"])
def test_the_proxy_of_a_web_node_has_the_local_frontends_and_no_other(node: str, scaled_out: Environment) -> None:
    sections, member = haproxy(scaled_out, node), haproxy(scaled_out)
    listeners = {
        name.split()[1]: [line.split()[1] for line in lines if line.startswith("bind ")]
        for name, lines in sections.items()
        if name.startswith("frontend ")
    }
    assert listeners == {name: binds for name, binds in LISTENERS.items() if name != "public"}
    assert "backend web" not in sections
    for backend in BACKENDS.keys() - {"web"}:
        assert sections[f"backend {backend}"] == member[f"backend {backend}"]
    switches = [words[1] for words in servers(member["backend handover"])]
    assert [words[1] for words in servers(sections["backend handover"])] == [name for name in switches if name != "web"]
    # HAProxy turns a peers section off that does not name itself.
    assert f"peer {node} {WEB_ADDRESSES[node]}:10000" in sections["peers trivet"]
    assert f"localpeer {node}" in sections["global"]


def firewall(environment: Environment, node: str) -> list[tuple[str, str, set[int]]]:
    lines = environment.written("base", node)["/etc/nftables.conf"].lines
    opened = [re.search(r"(.*?)\b(tcp|udp) dport (\{[^}]*\}|\d+) accept$", line) for line in lines]
    return [(match[1].strip(), match[2], ports(match[3])) for match in opened if match]


def test_web_nodes_reach_the_services_and_no_port_of_a_cluster(scaled_out: Environment) -> None:
    lines = scaled_out.written("base")["/etc/nftables.conf"].lines
    assert "elements = { 192.0.2.11, 192.0.2.12, 192.0.2.13 }" in lines
    allowed = [WEB_ADDRESSES[f"production-{state}"] for state in ("draining", "entering", "joining", "serving")]
    assert f"elements = {{ {', '.join(allowed)} }}" in lines
    opened = {source: found for source, _protocol, found in firewall(scaled_out, NODES[0])}
    clients = {3307, 6380, 6390, 9200, 9700, 10000, 24007, *range(49152, 49252)}
    assert opened["ip saddr @web"] == clients
    assert not clients & {4444, 4567, 4568, 9300, 26379, 8080}


def test_a_web_node_is_open_to_the_nodes_only(scaled_out: Environment) -> None:
    assert firewall(scaled_out, "production-serving") == [
        ("ip saddr @nodes", "tcp", {8080, 9700, 10000}),
        ("ip saddr @web", "tcp", {8080, 9700, 10000}),
        ("ip saddr 0.0.0.0/0", "tcp", {22}),
        ("ip6 saddr ::/0", "tcp", {22}),
    ]
    lines = scaled_out.written("base", "production-serving")["/etc/nftables.conf"].lines
    assert not any("112" in line for line in lines), "no VRRP"
    assert not any("trivet-build" in line for line in lines)


def test_an_environment_without_web_nodes_names_none(production: Environment) -> None:
    assert "@web" not in production.written("base")["/etc/nftables.conf"].content
    assert "web" not in production.value("files", NODES[0], "__files_options['auth.allow']")


def test_leaving_web_node_loses_access(scaled_out: Environment) -> None:
    gone, others = (
        WEB_ADDRESSES["production-leaving"],
        set(WEB_ADDRESSES.values()) - {WEB_ADDRESSES["production-leaving"]},
    )
    names = scaled_out.written("base")["/etc/hosts"].lines
    assert not any(line.startswith(gone) for line in names)
    assert {line.split()[0] for line in names} >= others | set(ADDRESSES.values())
    allowed = set(scaled_out.value("files", NODES[0], "__files_options['auth.allow']").split(","))
    assert allowed == others | set(ADDRESSES.values())
    accounts = set(scaled_out.value("database", NODES[0], "__database_client_hosts"))
    assert accounts == others | set(ADDRESSES.values()) | {"localhost", "127.0.0.1"}


def test_glusterd_starts_after_every_mount_that_can_hold_the_brick(production: Environment) -> None:
    files = production.written("files", files_brick="/mnt/second-disk/brick")
    unit = files["/etc/systemd/system/glusterd.service.d/trivet.conf"].content
    assert re.findall(r"^After=(.*)\.mount$", unit, re.MULTILINE) == [
        "mnt",
        r"mnt-second\x2ddisk",
        r"mnt-second\x2ddisk-brick",
    ]


def test_a_web_node_mounts_the_volume_and_has_no_brick(scaled_out: Environment) -> None:
    files = scaled_out.written("files", "production-serving")
    assert set(files) == {
        "/etc/systemd/system/trivet-shared.service",
        "/usr/local/lib/trivet/glusterfs-wait-for-mount",
    }
    unit = files["/etc/systemd/system/trivet-shared.service"].content
    assert "glusterd.service" not in unit
    assert re.findall(r"--volfile-server=(\S+)", unit) == list(ADDRESSES.values())
    wait = files["/usr/local/lib/trivet/glusterfs-wait-for-mount"].content
    assert "$own" not in wait
    assert "glusterd" not in wait
    assert "-ge 2 ]" in wait
    assert scaled_out.value("files", "production-serving", "files_packages") == ["glusterfs-client"]
    assert "glusterfs-server" in scaled_out.value("files", NODES[0], "files_packages")


def test_the_agent_of_a_web_node_knows_the_members(scaled_out: Environment) -> None:
    config = json.loads(scaled_out.written("agent", "production-serving")["/etc/trivet/node.json"].content)
    assert (config["name"], config["id"], config["address"]) == ("production-serving", 13, "192.0.2.33")
    assert [node["name"] for node in config["nodes"]] == NODES
    # Web nodes come and go without a restart of the members' agents.
    member = json.loads(scaled_out.written("agent", NODES[0])["/etc/trivet/node.json"].content)
    assert [node["name"] for node in member["nodes"]] == NODES


def test_php_has_the_memory_of_a_web_node_to_itself(scaled_out: Environment) -> None:
    web = int(scaled_out.value("php_fpm", "production-serving", "php_fpm_max_children"))
    assert web > int(scaled_out.value("php_fpm", NODES[0], "php_fpm_max_children"))


@pytest.mark.parametrize("role", WEB_ROLES)
def test_web_node_files_are_fully_rendered_and_leak_no_secrets(role: str, scaled_out: Environment) -> None:
    files = scaled_out.written(role, "production-serving").values()
    assert [file.dest for file in files if "{{" in file.content or "{%" in file.content] == []
    readable = [file for file in files if int(file.mode, 8) & 0o007]
    assert [file.dest for file in readable for value in SECRETS.values() if value in file.content] == []


# Each setting is defined once

MOVED: dict[str, Any] = {
    "base_debian_release": "trixie",
    "redis_engine": "redis",
    "haproxy_certificate_renewal_days": 45,
    "trivet_http_max_body_mib": 200,
    "trivet_http_timeout_seconds": 90,
    "trivet_http_admin_timeout_seconds": 1800,
    "nginx_port": 8181,
    "database_port": 3407,
    "database_series": "11.8",
    "redis_cache_port": 7380,
    "redis_session_port": 7390,
    "redis_sentinel_port": 27379,
    "search_http_port": 9210,
    "search_transport_port": 9310,
    "search_engine": "elasticsearch",
    "search_version": "8.15.0",
    "solr_enabled": True,
    "solr_version": "9.9.0",
    "rabbitmq_enabled": True,
    "rabbitmq_port": 5772,
    "rabbitmq_virtual_host": "orders",
    "rabbitmq_user": "clerk",
    "files_volume": "pool",
    "files_mount": "/data/pool",
    "files_brick": "/data/bricks/pool/copy",
    "php_fpm_version": "8.4",
    "backup_enabled": True,
    "mesh_enabled": True,
    "acme_enabled": True,
    "cache_enabled": True,
    "edge_enabled": True,
    "trivet_noindex": True,
    "metrics_enabled": True,
    "dns_enabled": True,
    "dns_publisher": "command",
}
# 9200 and 5672 are also where the local HAProxy has search and RabbitMQ, which is fixed.
GONE = (
    "8080",
    "3307",
    "6380",
    "6390",
    "26379",
    "9300",
    "/srv/shared",
    "/srv/glusterfs",
    "opensearch",
    "php8.2",
    "php/8.2",
)


def test_every_setting_is_overridden() -> None:
    assert MOVED.keys() == SETTINGS.keys() - {"trivet_gateway_mode"}, "the other mode has test_balancer.py"


@pytest.mark.parametrize("role", ROLES)
def test_overridden_settings_leave_no_default_in_files(role: str, production: Environment) -> None:
    files = production.written(role, search_package_files=[], **MOVED)
    left = [
        (file.dest, word, line)
        for file in files.values()
        for line in file.lines
        for word in GONE
        if re.search(rf"(?<![\w.]){re.escape(word)}(?!\w)", line)
    ]
    assert left == []


def test_agent_receives_the_settings(on_trixie: Environment) -> None:
    text = on_trixie.written("agent", **MOVED)["/etc/trivet/node.json"].content
    assert NodeConfig.from_mapping(json.loads(text)).terms == terms_of(MOVED)


# Inventories in INI


def switches() -> list[tuple[str, str]]:
    """Return every boolean option of the node roles."""
    options = []
    for path in (ROOT / "roles" / role / "meta" / "argument_specs.yml" for role in ROLES):
        for entry in yaml.safe_load(path.read_text(encoding="utf-8"))["argument_specs"].values():
            options += [(path.parts[-3], name) for name, option in entry["options"].items() if option["type"] == "bool"]
    return sorted(set(options))


@pytest.mark.parametrize(("role", "name"), switches())
def test_ini_strings_are_treated_as_booleans(role: str, name: str, production: Environment) -> None:
    """In INI, `false` is a string, which is truthy unless it is converted."""
    around = {"base_mail_relay_host": "mail.example"}

    def render_with(value: object) -> dict[str, str]:
        return {dest: file.content for dest, file in production.written(role, **{**around, name: value}).items()}

    assert render_with("false") == render_with(False)
    assert render_with("true") == render_with(True)


# The shop's own domains


def shop_lines(environment: Environment, node: str, **overrides: Any) -> list[str]:
    """Lines of /etc/hosts that name the shop."""
    hosts = environment.written("base", node, **overrides)["/etc/hosts"]
    return [line for line in hosts.lines if "shop.example" in line]


def test_a_machine_finds_its_shop_without_dns(scaled_out: Environment) -> None:
    names = {"trivet_domains": ["shop.example", "www.shop.example", "*.shop.example"]}
    assert shop_lines(scaled_out, NODES[1], **names) == [f"{ADDRESSES[NODES[1]]} shop.example www.shop.example"]
    gateway = scaled_out.value("base", NODES[0], "trivet_gateway_addresses | first")
    assert shop_lines(scaled_out, "production-serving", **names) == [f"{gateway} shop.example www.shop.example"]


def test_extra_hosts_override_the_shop_domain(production: Environment) -> None:
    given = {"trivet_domains": ["shop.example"], "base_hosts_extra": ["198.51.100.7 shop.example"]}
    assert shop_lines(production, NODES[0], **given) == ["198.51.100.7 shop.example"]


# Mail

RELAY = {
    "base_mail_relay_host": "mail.example.com",
    "base_mail_relay_user": "shop",
    "base_mail_relay_password": "s3:cret",
}
MAIL_FILES = {"/etc/msmtprc", "/etc/postfix/main.cf", "/etc/postfix/master.cf", "/etc/postfix/trivet-relay"}


def test_mail_is_not_configured_without_a_relay(production: Environment) -> None:
    assert not MAIL_FILES & production.written("base").keys()
    assert production.value("base", NODES[0], "__base_mail_packages") == []


def test_mail_is_queued_locally_and_relayed_with_tls(production: Environment) -> None:
    written = production.written("base", **RELAY)
    assert written.keys() >= MAIL_FILES
    settings = written["/etc/postfix/main.cf"].content
    assert "\nrelayhost = [mail.example.com]:587\n" in settings and "\nsmtp_tls_security_level = secure\n" in settings
    assert "\n[mail.example.com]:587 shop:s3:cret\n" in written["/etc/postfix/trivet-relay"].content
    assert [name for name, file in written.items() if "s3:cret" in file.content] == ["/etc/postfix/trivet-relay"]
    by_address = production.written("base", base_mail_relay_host="2001:db8::25")["/etc/postfix/main.cf"].content
    assert "\nrelayhost = [2001:db8::25]:587\n" in by_address
    listening = [line.split()[0] for line in written["/etc/postfix/master.cf"].lines if " inet " in line]
    assert listening == ["127.0.0.1:25"]
    assert "\nsmtputf8_enable = no\n" in by_address
    assert "\nhost 127.0.0.1\n" in written["/etc/msmtprc"].content


@pytest.mark.parametrize("host", ["localhost", "127.0.0.1", "::1"])
def test_local_relay_needs_no_queue(host: str, production: Environment) -> None:
    written = production.written("base", base_mail_relay_host=host, base_mail_relay_tls=False)
    assert MAIL_FILES & written.keys() == {"/etc/msmtprc"}
    assert f"\nhost {host}\nport 587\n" in written["/etc/msmtprc"].content


def test_a_new_machine_gets_its_mail_settings_before_it_has_the_applications_group(production: Environment) -> None:
    assert production.value("base", NODES[0], "__base_msmtp_file")["group"].isdecimal()


@pytest.mark.parametrize(("chosen", "synced"), [(None, ("1", "1")), (1, ("1", "1")), (2, ("2", "0")), (0, ("0", "0"))])
def test_commits_are_synced_unless_an_inventory_chose_otherwise(
    chosen: int | None, synced: tuple[str, str], tmp_path: Path
) -> None:
    environment = Environment("integration", tmp_path)
    if chosen is not None:
        environment.hosts[environment.nodes[0]].set_variable("database_flush_log_at_commit", chosen)
    settings = environment.written("database")["/etc/mysql/mariadb.conf.d/91-trivet-live.cnf"].settings
    assert (settings["innodb_flush_log_at_trx_commit"], settings["sync_binlog"]) == synced


def test_lab_agents_use_the_lab_name(production: Environment) -> None:
    for given, label in (({}, "production"), ({"trivet_lab": "demo"}, "demo")):
        written = production.written("agent", **given)["/etc/trivet/node.json"]
        assert NodeConfig.from_mapping(json.loads(written.content)).label == label


def test_the_default_http_limits_are_those_of_earlier_releases(production: Environment) -> None:
    def text(role: str) -> str:
        return "\n".join(file.content for file in production.written(role).values())

    assert "timeout server 120s" in text("haproxy")
    assert "client_max_body_size 64m;" in text("nginx") and "fastcgi_read_timeout 600s;" in text("nginx")
    assert re.search(r"upload_max_filesize ?= ?\"?64M", text("php_fpm"))
