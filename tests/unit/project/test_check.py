# SPDX-License-Identifier: GPL-3.0-or-later
"""Project validation and the output of `trivet project check`."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from typer.testing import CliRunner

from trivet.cli.main import app
from trivet.release.project import check, cron
from trivet.release.project.routes import Cache

APPLICATION = """name: shop
type: php:8.2
relationships:
  database: mysql:mysql
disk: 512
crons:
  c: {spec: '* * * * *', cmd: run}
"""
SERVICES = "mysql:\n  type: mysql:10.6\n  disk: 512\n"
ROUTES = "'https://{default}/': {type: upstream, upstream: 'shop:http'}\n"
FILES = {".magento.app.yaml": APPLICATION, ".magento/services.yaml": SERVICES, ".magento/routes.yaml": ROUTES}


def write(folder: Path, files: Mapping[str, str]) -> Path:
    for name, content in files.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content, encoding="utf-8")
    return folder


def errors(folder: Path, **changed: str) -> list[str]:
    names = {"app": ".magento.app.yaml", "services": ".magento/services.yaml", "routes": ".magento/routes.yaml"}
    names["env"] = ".magento.env.yaml"
    project = check(write(folder, {**FILES, **{names[key]: text for key, text in changed.items()}}))
    return [f"{item.key}: {item.message}" for item in project.errors]


def test_a_small_project_is_accepted(tmp_path: Path) -> None:
    assert errors(tmp_path) == []


@pytest.mark.parametrize(
    ("changed", "wanted"),
    [
        ({"app": APPLICATION + "mounts:\n  var: {source: lokal}\n"}, "did you mean `local`?"),
        ({"app": APPLICATION + "mounts:\n  /: shared:files/x\n"}, "must be inside the application"),
        ({"app": APPLICATION + "timezone: Europe/Berln\n"}, "did you mean `Europe/Berlin`?"),
        ({"app": APPLICATION + "mounts:\n  a: shared:files/a\n  a/b: {source: local}\n"}, "inside the mount `a`"),
        ({"app": APPLICATION + "mounts:\n  a: {source: local, source_path: ../../etc}\n"}, "inside the mount's source"),
        ({"app": APPLICATION + "mounts:\n  a: shared:files/../../etc\n"}, "inside the mount's source"),
        ({"app": APPLICATION + "web:\n  locations:\n    /: {root: pub/../../etc}\n"}, "inside the application"),
        ({"app": APPLICATION + "web:\n  locations:\n    /: {passthru: /a/$x}\n"}, "`$x` is not a capture group"),
        (
            {"app": APPLICATION + "web:\n  locations:\n    /: {rules: {'^/(?<a>.)(.)': {passthru: '/$a$2$3'}}}\n"},
            "`$3` is not a capture group",
        ),
        ({"app": APPLICATION + "web:\n  locations:\n    /: {headers: {X-A: a$b}}\n"}, "must not contain `$`"),
        ({"app": APPLICATION.replace("* * * * *", "61 * * * *")}, "`61` is not a valid minute"),
        ({"app": APPLICATION.replace(", cmd: run", "")}, "`cmd` (or `commands.start`) is missing"),
        ({"app": APPLICATION.replace("name: shop\n", "")}, "`name` is missing"),
        ({"app": APPLICATION.replace("php:8.2", "java:17")}, "not supported"),
        ({"app": APPLICATION.replace("disk: 512", "disk: lots")}, "must be an integer, not `lots`"),
        ({"app": APPLICATION + "web:\n  locations:\n    media: {}\n"}, "must start with a slash"),
        ({"app": APPLICATION + "web:\n  locations:\n    /: {expires: 3 weeks}\n"}, "not a valid duration"),
        ({"app": APPLICATION + "workers:\n  queue: {}\n"}, "`commands.start` is missing"),
        ({"services": "mysql:\n  type: mysqk:10.6\n"}, "did you mean `mysql`?"),
        ({"services": SERVICES + "  configuration:\n    properties: {max_allowed_packet: 500}\n"}, "between 1 and 100"),
        (
            {"services": SERVICES + "  configuration:\n    endpoints: {mysql: {privileges: {main: all}}}\n"},
            "not a valid privilege",
        ),
        ({"services": "mysql:\n  disk: 512\n"}, "`type` is missing"),
        ({"routes": "'{default}/': {type: upstream}\n"}, "must start with http:// or https://"),
        ({"routes": ROUTES.replace("shop:http", "shopp:http")}, "did you mean `shop`?"),
        ({"routes": ROUTES.replace("'}", "', cache: {headers: [Cookie]}}")}, "use `cookies`"),
        ({"routes": ROUTES.replace("'}", "', cache: {headers: [TE]}}")}, "`TE` cannot be part of the cache key"),
        ({"routes": ROUTES.replace("'}", "', cache: {default_ttl: -1}}")}, "must be 0 or more seconds"),
        ({"routes": ROUTES.replace("'}", "', cache: 'yes'}")}, "must be a mapping"),
        ({"routes": "'https://{default}/': {type: redirect, to: 'https://a.example/'}\n"}, "every route is a redirect"),
        ({"routes": ROUTES + "'https://x.{default}/': {type: redirect}\n"}, "needs a target URL in `to`"),
        (
            {"routes": ROUTES.replace("'}", "', redirects: {paths: {/a: {to: '/b$1'}}}}")},
            "`$1` is not a capture group of the path's pattern",
        ),
        ({"env": "stage:\n  deploy:\n    SCD_STRATEGI: quick\n"}, "did you mean `SCD_STRATEGY`?"),
        (
            {"env": "stage:\n  build:\n    UPDATE_URLS: true\n"},
            "Move it to one of the possible stages: global, deploy.",
        ),
        ({"env": "stage:\n  build:\n    SCD_COMPRESSION_LEVEL: 11\n"}, "Use a value from 0 to 9."),
    ],
)
def test_a_mistake_is_one_error(tmp_path: Path, changed: dict[str, str], wanted: str) -> None:
    found = errors(tmp_path, **changed)
    assert len(found) == 1 and wanted in found[0]


def test_detects_a_redirect_loop(tmp_path: Path) -> None:
    looping = (
        "'https://{default}/':\n  type: upstream\n  upstream: 'shop:http'\n  redirects:\n    paths:\n"
        "      /sale: {to: 'https://sale.example.com/'}\n"
        "'https://sale.example.com/': {type: redirect, to: 'https://{default}/sale/now'}\n"
    )
    found = errors(tmp_path, routes=looping)
    assert len(found) == 1 and found[0].endswith("a loop")


@pytest.mark.parametrize(
    ("written", "read"),
    [
        ("", None),
        (", cache: false", None),
        (", cache: {enabled: false, default_ttl: 5}", None),
        (", cache: {enabled: true}", Cache()),
        (", cache: {default_ttl: 5, cookies: [], headers: [X-A]}", Cache(5, (), ("X-A",))),
    ],
)
def test_parses_route_cache_settings(tmp_path: Path, written: str, read: Cache | None) -> None:
    write(tmp_path, {**FILES, ".magento/routes.yaml": ROUTES.replace("'}", f"'{written}}}")})
    project = check(tmp_path)
    (route,) = (item for item in project.routes if item.type == "upstream")
    assert (project.errors, route.cache) == ((), read)


def test_rejects_a_directory_without_an_application(tmp_path: Path) -> None:
    assert "no application found" in check(tmp_path).errors[0].message


def test_rejects_duplicate_application_names(tmp_path: Path) -> None:
    write(tmp_path, {**FILES, "other/.magento.app.yaml": "name: shop\ntype: php:8.2\n"})
    assert "already used by the application in .magento.app.yaml" in check(tmp_path).errors[0].message


def test_skips_third_party_directories(tmp_path: Path) -> None:
    write(tmp_path, {**FILES, "vendor/x/y/.magento.app.yaml": "name: [", ".magento/local/project.yaml": "\t"})
    assert check(tmp_path).ok


def test_warns_about_unknown_and_unsupported_keys(tmp_path: Path) -> None:
    write(
        tmp_path,
        {**FILES, ".magento.app.yaml": APPLICATION + "realtionships: {}\npreflight: {enabled: false}\n.common: 1\n"},
    )
    messages = {item.key: item.message for item in check(tmp_path).warnings}
    assert "did you mean `relationships`?" in messages["realtionships"]
    assert "not supported" in messages["preflight"] and len(messages) == 2


@pytest.mark.parametrize(
    "spec", ["* * * * *", "*/5 * * * *", "0/5 * * * *", "1,15 7-16 * * Sat", "H 3 * jan-mar 1-5/2"]
)
def test_accepts_real_world_cron_expressions(spec: str) -> None:
    assert cron.find_error(spec) is None


@pytest.mark.parametrize("spec", ["", "* * * *", "* * * * * *", "60 * * * *", "*/0 * * * *", "5-1 * * * *", "@daily"])
def test_rejects_cron_expressions_that_never_run(spec: str) -> None:
    assert cron.find_error(spec) is not None


@given(st.dictionaries(st.sampled_from(sorted(FILES)), st.text(alphabet="nametype:php8 -[]{}'\"\n*&", max_size=60)))
def test_never_raises_on_arbitrary_files(tmp_path_factory: pytest.TempPathFactory, files: dict[str, str]) -> None:
    # must not raise
    check(write(tmp_path_factory.mktemp("project"), {**FILES, **files}))


def run(*words: str) -> tuple[int, str]:
    result = CliRunner().invoke(app, ["project", "check", *words])
    return result.exit_code, result.output


def test_command_prints_the_result_last(tmp_path: Path) -> None:
    code, output = run(str(write(tmp_path, FILES)))
    assert code == 0 and output.strip().endswith("accepted") and "mysql:10.6" in output
    write(tmp_path, {".magento.app.yaml": APPLICATION.replace("512", "64")})
    code, output = run(str(tmp_path))
    assert code == 2 and "error: .magento.app.yaml:5: disk: 64 is below" in output
    assert "rejected: 1 error; nothing was changed" in output


def test_json_output_has_the_documented_keys(tmp_path: Path) -> None:
    code, output = run(str(write(tmp_path, FILES)), "--json", "--domain", "shop.example")
    data: dict[str, Any] = json.loads(output)
    assert code == 0 and data["ok"] is True
    assert set(data) == {"ok", "errors", "warnings", "notes", "applications", "services", "routes", "requirements"}
    assert {route["url"] for route in data["routes"]} == {"http://shop.example/", "https://shop.example/"}
