# SPDX-License-Identifier: GPL-3.0-or-later
"""The configuration of a project's applications when they are deployed together."""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from trivet.changes.deploy.compose import DeployConfiguration, compose
from trivet.errors import InputError
from trivet.model import Environment, Node
from trivet.node.specs.registry import terms_of
from trivet.release.build import Release
from trivet.release.project import check

DOMAIN = "shop.example"
SHOP = """name: shop
type: php:8.4
relationships: {database: 'mysql:mysql', prices: 'api:http'}
mounts: {var: 'shared:files/var'}
crons: {tick: {spec: '* * * * *', cmd: 'php tick.php'}}
web: {locations: {/: {root: pub, passthru: /index.php}}}
"""
API = """name: api
type: php:8.4
relationships: {database: 'mysql:mysql'}
mounts: {var: 'shared:files/var'}
hooks: {deploy: 'php migrate.php'}
crons: {tick: {spec: '* * * * *', cmd: 'php tick.php'}}
web: {locations: {/: {root: public, passthru: /index.php}}}
"""
ROUTES = """
"https://{default}/": {type: upstream, upstream: 'shop:http'}
"https://{default}/api/": {type: upstream, upstream: 'api:http'}
"https://api.{default}/": {type: upstream, upstream: 'api:http'}
"https://admin.{default}/": {type: upstream, upstream: 'shop:http'}
"""
FILES = {
    ".magento.app.yaml": SHOP,
    "api/.magento.app.yaml": API,
    ".magento/routes.yaml": ROUTES,
    ".magento/services.yaml": "mysql: {type: 'mysql:10.6', disk: 512}\n",
}


def environment() -> Environment:
    return Environment(
        name="test",
        inventory=Path("test"),
        nodes=(Node("node-1", 1, "10.0.0.11"),),
        gateways=(),
        size="6",
        domains=(DOMAIN,),
        variables={
            "trivet_secrets": {"application_key": "x", "redis_password": "y"},
            "trivet_application": {"user": "shop", "name": "shop", "health_page": "/health_check.php"},
        },
    )


def release(name: str) -> Release:
    return Release(f"{name}-0123456789ab", name, "t" * 40, None, Path("/"), {}, Path("/none"), "0" * 64, 1)


@pytest.fixture
def together(tmp_path: Path) -> DeployConfiguration:
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text, encoding="utf-8")
    project = check(tmp_path, environment="test", domains=[DOMAIN])
    assert project.errors == ()
    applications = {item.name: item for item in project.applications}
    beside = [(applications["api"], release("api"))]
    return compose(environment(), project, applications["shop"], release("shop"), tmp_path, {}, beside=beside)


def relationships(variables: Mapping[str, str]) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(base64.b64decode(variables["MAGENTO_CLOUD_RELATIONSHIPS"]))
    return found


def test_each_application_has_its_own_instance(together: DeployConfiguration) -> None:
    shop, api = together.instance.together
    assert (shop.application, api.application) == ("shop", "api")
    assert shop.address != api.address and shop.name != api.name and shop.release != api.release
    assert {mount.source for mount in shop.mounts}.isdisjoint(mount.source for mount in api.mounts)
    assert {account.user for account in together.accounts} == {"shop", "api"} or len(together.accounts) == 2
    assert [cron.name for cron in together.instance.all_crons] == ["tick", "api-tick"]
    assert [together.instance.owner(cron) for cron in together.instance.all_crons] == [shop, api]
    assert (shop.domain, api.domain) == (DOMAIN, f"api.{DOMAIN}")
    assert "pm = ondemand" in api.files["php-fpm.conf"] and "pm = " not in shop.files["php-fpm.conf"]


def test_application_can_reach_the_other_one(together: DeployConfiguration) -> None:
    shop, api = together.instance.together
    found = relationships(shop.environment)["prices"][0]
    assert (found["host"], found["scheme"], found["service"]) == (api.address, "http", "api")


def test_routes_lead_to_their_application(together: DeployConfiguration) -> None:
    sites = together.instance.sites
    assert set(sites) == {DOMAIN, f"api.{DOMAIN}"}
    own = sites[DOMAIN]
    assert own.index("http://trivet_api;") < own.index("http://trivet_shop;"), "the longer path comes first"
    assert "http://trivet_shop;" not in sites[f"api.{DOMAIN}"]


def test_changing_one_application_creates_a_new_main_instance(together: DeployConfiguration, tmp_path: Path) -> None:
    (tmp_path / "api/.magento.app.yaml").write_text(API.replace("tick.php", "tock.php"), encoding="utf-8")
    project = check(tmp_path, environment="test", domains=[DOMAIN])
    applications = {item.name: item for item in project.applications}
    beside = [(applications["api"], release("api"))]
    other = compose(environment(), project, applications["shop"], release("shop"), tmp_path, {}, beside=beside)
    assert other.instance.name != together.instance.name
    assert other.instance.beside[0].name != together.instance.beside[0].name


def test_hooks_get_a_stable_secret_and_the_mail_server(together: DeployConfiguration, tmp_path: Path) -> None:
    project = check(tmp_path, environment="test", domains=[DOMAIN])
    here = environment()

    def given(**variables: Any) -> Mapping[str, str]:
        there = replace(here, variables={**here.variables, **variables})
        return compose(there, project, project.applications[0], release("shop"), tmp_path, {}).instance.environment

    quiet, sending = given(), given(base_mail_relay_host="mail.example.com")
    assert (quiet["PLATFORM_SMTP_HOST"], sending["PLATFORM_SMTP_HOST"]) == ("", "127.0.0.1")
    entropy = quiet["PLATFORM_PROJECT_ENTROPY"]
    assert len(entropy) > 40 and sending["PLATFORM_PROJECT_ENTROPY"] == entropy
    assert given(trivet_secrets={"application_key": "z", "redis_password": "y"})["PLATFORM_PROJECT_ENTROPY"] != entropy


def test_magento_purges_only_when_the_cache_is_enabled(together: DeployConfiguration, tmp_path: Path) -> None:
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/magento").touch()
    project = check(tmp_path, environment="test", domains=[DOMAIN])
    shop, api = sorted(project.applications, key=lambda item: item.name, reverse=True)
    kind, override = "CONFIG__DEFAULT__SYSTEM__FULL_PAGE_CACHE__CACHING_APPLICATION", "MAGENTO_DC__OVERRIDE"

    def composed(enabled: bool, custom: Mapping[str, str]) -> DeployConfiguration:
        there = replace(environment(), terms=terms_of({"cache_enabled": enabled}))
        return compose(there, project, shop, release("shop"), tmp_path, custom, beside=[(api, release("api"))])

    on = composed(True, {f"env:{override}": '{"own": 1, "http_cache_hosts": []}'}).instance
    assert json.loads(on.environment[override]) == {
        "own": 1,
        "http_cache_hosts": [{"host": "127.0.0.1", "port": "9703"}],
    }
    assert kind not in on.beside[0].environment
    assert all(f"X-Trivet-Instance {one.name} " in one.nginx for one in on.together)
    off = composed(False, {}).instance
    for word in (kind, "X-Trivet", "proxy_no_cache"):
        assert word in str(on) and word not in str(off)
    for name, value in ((kind, "42"), (override, "[1]"), (override, "{")):
        with pytest.raises(InputError, match=name):
            composed(True, {f"env:{name}": value})


def test_only_magento_gets_its_variables_in_env(together: DeployConfiguration, tmp_path: Path) -> None:
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/magento").touch()
    project = check(tmp_path, environment="test", domains=[DOMAIN])
    for application in project.applications:
        files = compose(environment(), project, application, release(application.name), tmp_path, {}).instance.files
        assert ("variables_order = EGPCS" in files["php/99-application.ini"]) is (application.name == "shop")


def test_fingerprint_changes_only_with_the_inputs(together: DeployConfiguration, tmp_path: Path) -> None:
    project = check(tmp_path, environment="test", domains=[DOMAIN])
    shop, api = sorted(project.applications, key=lambda item: item.name, reverse=True)

    def composed(variables: dict[str, str], other: Release) -> DeployConfiguration:
        return compose(environment(), project, shop, release("shop"), tmp_path, variables, beside=[(api, other)])

    again = composed({}, release("api"))
    assert again.fingerprint == together.fingerprint and again.instance.name != together.instance.name
    assert composed({"env:A": "1"}, release("api")).fingerprint != together.fingerprint
    assert composed({}, replace(release("api"), name="api-ba9876543210")).fingerprint != together.fingerprint
