# SPDX-License-Identifier: GPL-3.0-or-later
"""The built-in Magento recipe: its env.php, and how the agent recognizes its hooks."""

import base64
import json
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.magento import commands, env_php
from trivet.node.magento.inputs import Inputs
from trivet.node.services.application import recipes


def endpoint(port, **more):
    return [{"host": "127.0.0.1", "port": port, "username": "user", "password": "secret", "path": "shop", **more}]


def route(original, primary=False):
    return {"upstream": "magento", "original_url": original, "primary": primary}


def inputs(*services, variables=None, env=None, entropy="entropy"):
    encoded = {
        "RELATIONSHIPS": {name: endpoint(port) for port, name in enumerate(("database", *services), 1)},
        "VARIABLES": variables or {},
        "ROUTES": {
            "http://a.example/": route("http://{all}/"),
            "http://shop.example/": route("http://{default}/", primary=True),
            "http://www.shop.example/": {"original_url": "http://www.{default}/", "primary": False, "to": "x"},
        },
    }
    platform = {name: base64.b64encode(json.dumps(value).encode()).decode() for name, value in encoded.items()}
    platform |= {"PROJECT_ENTROPY": entropy, "LOCKS_DIR": "/app/var/locks", "APPLICATION_NAME": "magento"}
    settings = {"TRIVET_MAGENTO_SETTINGS": json.dumps({"env": env or {}})}
    return Inputs({**{f"MAGENTO_CLOUD_{name}": value for name, value in platform.items()}, **settings})


def computed(given, previous=None):
    return env_php.compute_values(given, previous or {}, key="key", table_prefix="m_", cache_prefix="t1_", search={})


def test_services_come_from_the_relationships():
    values = computed(inputs("redis", "redis-session", "rabbitmq"))
    assert values["db"]["connection"]["default"]["host"] == "127.0.0.1:1" and values["db"]["table_prefix"] == "m_"
    caches = [item["backend_options"] for item in values["cache"]["frontend"].values()]
    assert [(item["port"], item["database"]) for item in caches] == [(2, 1), (2, 2)]
    assert (values["session"]["redis"]["port"], values["queue"]["amqp"]["port"]) == (3, 4)
    assert values["lock"] == {"provider": "file", "config": {"path": "/app/var/locks"}}


def test_the_default_port_is_left_out():
    assert env_php._connection(endpoint(3306)[0])["host"] == "127.0.0.1"


@pytest.mark.parametrize(
    ("script", "error"),
    [
        ("echo 'a/b 1/9 ==> 11% 1 sec Compilation from source /a.less failed'", "failed: Compilation from source /a"),
        ("echo 'Error happened during deploy process: why'", "deploy process: why"),
        ("echo \"Module 'Acme_A':\"; exit 3", "exit code 3 after reaching Module 'Acme_A'"),
    ],
)
def test_reports_a_failure_regardless_of_the_exit_code(script, error):
    with pytest.raises(AgentError, match=error):
        commands.run("sh", "-c", script, label="static", failure=commands.STATIC_FAILURE)


def test_progress_lines_are_left_out(capsys):
    commands.run("printf", "[Progress: 1 / 9]\nA... 1/9 [=>--]  11%% 1 sec\nDone\n", label="x")
    assert capsys.readouterr().out == "Running x\nDone\n"


def test_falls_back_to_the_database_without_a_service():
    values = computed(inputs("redis"))
    assert values["session"] == {"save": "db"} and "amqp" not in values["queue"]


def test_state_is_kept_and_a_removed_override_disappears():
    previous = computed(inputs(env={"x-frame-options": "DENY", "custom": 1}))
    previous |= {"install": {"date": "then"}, "cache_types": {"full_page": 0}}
    values = computed(inputs(entropy="rotated"), previous)
    assert (values["install"], values["cache_types"]) == ({"date": "then"}, {"full_page": 0})
    assert values["backend"] == previous["backend"] != computed(inputs(entropy="rotated"))["backend"]
    assert values["x-frame-options"] == "SAMEORIGIN" and "custom" not in values


def test_merges_project_values_last():
    env = {"session": {"redis": {"disable_locking": 0}}, "cron_consumers_runner": None, "queue": ["a"]}
    values = computed(inputs("redis-session", env=env))
    assert values["session"]["redis"]["disable_locking"] == 0 and values["session"]["redis"]["port"] == 2
    assert "cron_consumers_runner" not in values and values["queue"] == ["a"]


def test_admin_url_sets_the_admin_path():
    assert computed(inputs(variables={"ADMIN_URL": "/office/"}))["backend"] == {"frontName": "office"}
    with pytest.raises(AgentError, match="ADMIN_URL"):
        computed(inputs(variables={"ADMIN_URL": "https://admin.example/"}))


def test_the_primary_host_comes_first():
    assert list(inputs().hosts.items()) == [("{default}", "shop.example"), ("{all}", "a.example")]


def test_escapes_strings_for_php():
    assert env_php.literal({"a'": ["\\", "${x}", None, True, 1.5]}).split() == (
        ["[", "'a\\''", "=>", "[", "'\\\\',", "'${x}',", "null,", "true,", "1.5,", "],", "]"]
    )


@pytest.mark.parametrize(
    ("server", "modules", "engine"),
    [
        ({"distribution": "opensearch", "number": "2.19.4"}, ["Magento_OpenSearch"], "opensearch"),
        ({"distribution": "opensearch", "number": "2.19.4"}, ["Magento_Elasticsearch7"], "elasticsearch7"),
        ({"number": "7.17.9"}, ["Magento_OpenSearch"], "elasticsearch7"),
        ({"number": "8.11.0"}, ["Magento_OpenSearch"], "elasticsearch8"),
        ({"distribution": "opensearch"}, ["Magento_OpenSearch", "Smile_ElasticsuiteCore"], "elasticsuite"),
    ],
)
def test_selects_the_search_engine_by_server_and_modules(server, modules, engine):
    assert env_php.search_settings(endpoint(9200)[0], server, modules)["catalog"]["search"]["engine"] == engine


@pytest.mark.parametrize(
    ("hook", "in_parts", "whole"),
    [
        ("trivet-magento deploy", True, True),
        ("set -e\n# comment\ntrivet-magento deploy\n", True, True),
        ("trivet-magento deploy\nphp bin/magento cache:flush", True, False),
        ("trivet-magento deploy && php bin/magento setup:upgrade", False, False),
        ("# trivet-magento deploy\ntrue", False, False),
        ("my-trivet-magento deploy", False, False),
    ],
)
def test_detects_hooks_whose_steps_can_run_separately(hook, in_parts, whole):
    recipe = recipes.of(SimpleNamespace(hooks={"deploy": hook}))
    assert (recipe is not None, recipe is not None and recipe.is_whole_hook()) == (in_parts, whole)


@pytest.mark.parametrize("fails", [False, True])
@pytest.mark.parametrize("before", [{"old.css"}, {".previous/old.css", "partial.css"}])
def test_static_content_is_replaced_only_if_its_generation_succeeds(tmp_path, monkeypatch, before, fails):
    def magento(*_arguments, **_options):
        assert [path.name for path in folder.iterdir()] == [".previous"]
        (folder / "new.css").touch()
        if fails:
            raise AgentError("failed")

    folder = tmp_path / commands.STATIC_DIRECTORY
    for name in before:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).touch()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(commands, "magento", magento)
    with pytest.raises(AgentError) if fails else nullcontext():
        commands.generate_static_content()
    assert [path.name for path in folder.iterdir()] == ["old.css" if fails else "new.css"]
