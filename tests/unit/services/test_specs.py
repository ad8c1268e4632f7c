# SPDX-License-Identifier: GPL-3.0-or-later
"""Service specs: unique definitions, and the values that apply in one environment."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from trivet.node.specs import database, files, redis, search, web
from trivet.node.specs.registry import BACKENDS, HOLDS, SERVICES, SPECS, drainable, open_ports, terms_of
from trivet.node.specs.service_spec import Listen, Machines, Peer, Port, ServiceSpec, SettingValues, Switch, Unit

FOLDER = Path(__file__).parents[3] / "src/trivet/node/services"
ALL_TERMS = [term for contract in SPECS for term in contract.terms]


def test_every_directory_is_named_after_its_service() -> None:
    folders = {path.parent.name for path in FOLDER.glob("*/__init__.py")}
    assert folders == {"proxy", *SERVICES}
    assert len(SERVICES) == len(SPECS)


def test_setting_names_are_unique() -> None:
    names = [term.name for term in ALL_TERMS]
    assert sorted(names) == sorted(set(names))


def test_backend_names_are_unique() -> None:
    assert len(BACKENDS) == sum(len(contract.backends) for contract in SPECS)
    assert list(HOLDS) == ["web", "db_writer", "redis_cache_primary", "redis_session_primary", "solr"]


def test_agent_checks_refer_to_a_drainable_service_or_a_primary() -> None:
    # A drained Solr switches over by itself.
    asked = {backend.asks for name, backend in BACKENDS.items() if name != "solr"}
    assert asked == {*drainable(SettingValues()), redis.PRIMARY_ROLE} - {"solr"}


@pytest.mark.parametrize("term", ALL_TERMS, ids=lambda term: term.name)
def test_every_default_is_valid_and_documented(term: Port) -> None:
    assert term.read(term.default) == term.default
    assert term.what and not term.what.endswith(".")


def test_defaults_apply_without_settings() -> None:
    terms = terms_of({"trivet_size": "12"})
    assert terms == SettingValues()
    assert terms[redis.CACHE_PORT] == 6380
    assert terms[files.MOUNT] == Path("/srv/shared")


def test_reads_a_setting_from_the_inventory() -> None:
    given = {"redis_cache_port": "7380", "files_mount": "/data/shared", "php_fpm_version": 8.4}
    terms = terms_of(given)
    assert terms[redis.CACHE_PORT] == 7380
    assert terms[files.MOUNT] == Path("/data/shared")
    assert terms[web.PHP_VERSION] == "8.4"
    assert terms[redis.SESSION_PORT] == redis.SESSION_PORT.default


def test_version_depends_on_the_engine_and_the_debian_release() -> None:
    assert terms_of({})[search.VERSION] == "3.8.0"
    assert terms_of({"base_debian_release": "bookworm"})[search.VERSION] == "2.19.4"
    assert terms_of({"search_engine": "elasticsearch"})[search.VERSION] == "7.10.2"
    given = {"search_engine": "elasticsearch", "search_version": "2.19.4"}
    assert terms_of(given)[search.VERSION] == "2.19.4"


def test_fixed_values_cannot_be_overridden() -> None:
    assert database.WRITER.local is not None
    assert terms_of({"database_writer_port": 3400})[database.WRITER.local] == 3306


@pytest.mark.parametrize(
    ("variables", "words"),
    [
        ({"database_port": 0}, "database_port is 0; it must be a port from 1 to 65535"),
        ({"database_port": 70000}, "database_port is 70000"),
        ({"database_port": True}, "database_port is True"),
        ({"database_port": "{{ base + 7 }}"}, "database_port is '{{ base"),
        ({"files_mount": "srv/shared"}, "files_mount is 'srv/shared'; it must be an absolute path"),
        ({"files_mount": "/srv/our files"}, "files_mount is '/srv/our files'"),
        ({"files_brick": "/srv/../etc"}, "it must not contain '..'"),
        ({"files_volume": "a/b"}, "files_volume is 'a/b'"),
        ({"files_volume": None}, "files_volume is None"),
        ({"search_engine": "solr"}, "search_engine is 'solr'; it must be opensearch or elasticsearch"),
        ({"php_fpm_version": "8"}, "php_fpm_version is '8'"),
    ],
)
def test_invalid_value_error_names_the_variable(variables: dict[str, object], words: str) -> None:
    with pytest.raises(ValueError) as refused:
        terms_of(variables)
    assert words in str(refused.value)


@pytest.mark.parametrize(
    ("variables", "words"),
    [
        ({"redis_cache_port": 6390}, "redis_cache_port and redis_session_port both use port 6390"),
        ({"database_port": 3306}, "database_port and database_writer_port both use port 3306"),
        ({"nginx_port": 80}, "gateway_http_port and nginx_port both use port 80"),
        ({"search_transport_port": 49200}, "search_transport_port and files_brick_ports both use port 49200"),
        ({"nginx_port": 9700}, "nginx_port and agent_port both use port 9700"),
    ],
)
def test_rejects_two_services_on_one_port(variables: dict[str, object], words: str) -> None:
    with pytest.raises(ValueError) as refused:
        terms_of(variables)
    assert words in str(refused.value)


def test_same_port_on_two_addresses_is_allowed() -> None:
    assert search.HTTP_PORT.default == 9200
    assert Listen.LOCAL not in search.HTTP_PORT.listens


def test_firewall_opens_the_ports_in_the_specs() -> None:
    terms = terms_of({"redis_cache_port": 7380, "nginx_port": 8081})
    assert open_ports(terms, Peer.PUBLIC) == ["80", "443"]
    assert open_ports(terms, Peer.WEB) == ["10000", "8081", "9700"]
    assert open_ports(terms, Peer.CLIENT) == ["10000", "3307", "7380", "6390", "9200", "24007", "49152-49251", "9700"]
    assert set(open_ports(terms, Peer.NODE)) == {
        *("3307", "4444", "4567", "4568", "7380", "6390", "8081", "9200", "9300"),
        *("9700", "9701", "9708", "10000", "24007", "26379", "49152-49251"),
    }
    assert open_ports(terms, Peer.NODE, "udp") == ["4567"]
    assert open_ports(terms, Peer.ADMIN) == ["22"]


def test_unit_name_can_come_from_a_setting() -> None:
    unit = Unit(name=search.ENGINE)
    assert terms_of({"search_engine": "elasticsearch"}).unit_name(unit) == "elasticsearch"
    assert SettingValues().unit_name(Unit(name="nginx", machines=Machines.ALL)) == "nginx"


def test_disabled_service_reserves_no_port() -> None:
    switch = Switch(name="queue_enabled", default=False, what="a queue", setting=True)
    port = replace(database.PORT, name="queue_port")
    queue = ServiceSpec(service="queue", ports=(port,), enabled=switch)
    assert SettingValues.of({}, [*SPECS, queue]).present([queue]) == ()
    with pytest.raises(ValueError, match="database_port and queue_port both use port 3307"):
        SettingValues.of({"queue_enabled": True}, [*SPECS, queue])
    with pytest.raises(ValueError, match="queue_enabled is 'yes'; it must be true or false"):
        SettingValues.of({"queue_enabled": "yes"}, [*SPECS, queue])
