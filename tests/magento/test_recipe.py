# SPDX-License-Identifier: GPL-3.0-or-later
"""The built-in recipe on one node, with the stand-in shop. The tests run in order, and each keeps its changes."""

from __future__ import annotations

import base64
import json
import re
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from tests.deploying import edit
from tests.failures.commands import on
from tests.magento.lab import ADMINISTRATOR, DOMAIN, Result, ShopLab, shop_lab, trivet, wait_for
from trivet.operations.new_inventory import EnvironmentKind

MODULE = "app/code/Acme/Shop"
INSTALL, UPGRADE, IMPORT, STATIC = "setup:install", "setup:upgrade", "app:config:import", "setup:static-content:deploy"
SECRET = "set by the installation"
BUILD_HOOK = "Executing build hook"


@pytest.fixture(scope="module")
def lab(stand_in: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ShopLab]:
    # Otherwise this machine's builds of an earlier run would be reused, and no build step would run.
    (stand_in / "test-run-id").write_text(uuid.uuid4().hex)
    with shop_lab("recipe", stand_in, EnvironmentKind.INTEGRATION, tmp_path_factory.mktemp("inventory")) as created:
        yield created


def page(lab: ShopLab, host: str = DOMAIN) -> dict[str, Any]:
    return lab.request("/", headers={"Host": host}).json()


def styles(lab: ShopLab) -> str:
    return lab.request(f"/static/version{page(lab)['static_version']}/frontend/shop.css").text


def recorded(lab: ShopLab, change: Callable[[], Result]) -> tuple[Result, list[str]]:
    """Run a change. Return its result and the expensive commands that it ran outside the build."""
    before = len(page(lab)["calls"])
    result = change()
    return result, [call for call in page(lab)["calls"][before:] if call in (INSTALL, UPGRADE, IMPORT, STATIC)]


def root_sql(lab: ShopLab, statement: str) -> list[str]:
    """Run a statement as root, which also works while no release is active."""
    node = lab.state.nodes[0].name
    query = "SELECT table_schema FROM information_schema.tables WHERE table_name = 'core_config_data'"
    return on(node, f'mariadb -N "$(mariadb -Ne "{query}")" -e "{statement}"').splitlines()


def fail_at(lab: ShopLab, command: str) -> None:
    trivet("variable", "set", lab.name, "env:STAND_IN_FAILS", command)


def configure(lab: ShopLab, **settings: object) -> None:
    file = lab.project / ".trivet.yaml"
    current = yaml.safe_load(file.read_text())["applications"]["magento"] if file.exists() else {}
    file.write_text(yaml.safe_dump({"applications": {"magento": current | settings}}))


def test_an_interrupted_installation_is_marked(lab: ShopLab) -> None:
    fail_at(lab, INSTALL)
    assert f"bin/magento {INSTALL} failed" in lab.deploy(succeeds=False).text
    assert {"trivet_installing", "sales_order"} <= set(root_sql(lab, "SHOW TABLES"))


def test_an_interrupted_installation_with_orders_is_not_wiped(lab: ShopLab) -> None:
    root_sql(lab, "INSERT INTO sales_order VALUES (7)")
    assert "sales_order has rows" in lab.deploy(succeeds=False).text
    assert root_sql(lab, "DELETE FROM sales_order RETURNING entity_id") == ["7"]


def test_an_interrupted_installation_is_wiped_and_repeated(lab: ShopLab) -> None:
    root_sql(lab, "CREATE TABLE leftover (id INT PRIMARY KEY)")
    fail_at(lab, STATIC)
    assert f"bin/magento {STATIC} failed" in lab.deploy(succeeds=False).text
    assert not {"trivet_installing", "leftover"} & set(root_sql(lab, "SHOW TABLES"))
    assert root_sql(lab, "SELECT email FROM admin_user") == [ADMINISTRATOR["ADMIN_EMAIL"]]


def test_a_filled_database_is_not_wiped_and_gets_no_generated_key(lab: ShopLab) -> None:
    """Without Trivet's flag, this is the database of another shop."""
    trivet("variable", "delete", lab.name, "env:STAND_IN_FAILS")
    root_sql(lab, "UPDATE flag SET flag_code = 'hidden' WHERE flag_code = 'trivet_key'")
    before = root_sql(lab, "SELECT * FROM core_config_data")
    try:
        assert "trivet magento key" in lab.deploy(succeeds=False).text
        assert root_sql(lab, "SELECT * FROM core_config_data") == before
    finally:
        root_sql(lab, "UPDATE flag SET flag_code = 'trivet_key' WHERE flag_code = 'hidden'")


def test_a_first_deploy_that_failed_after_the_installation_succeeds_with_the_same_key(lab: ShopLab) -> None:
    encrypted = root_sql(lab, "SELECT value FROM core_config_data WHERE path = 'payment/secret'")
    lab.deploy()
    assert lab.sql("SELECT value FROM core_config_data WHERE path = 'payment/secret'") == encrypted
    assert page(lab)["secret"] == SECRET
    assert page(lab)["calls"].count(INSTALL) == 2


def test_the_installed_shop_has_its_services_and_settings(lab: ShopLab) -> None:
    shop = page(lab)
    assert shop["base_url"] == f"https://{DOMAIN}/"
    assert shop["compiled"] and page(lab)["views"] > shop["views"]
    assert lab.run("php", "bin/magento", "stand-in:search") == "1"
    env = shop["env"]
    assert (env["MAGE_MODE"], env["backend"]["frontName"]) == ("production", ADMINISTRATOR["ADMIN_URL"])
    assert env["install"]["date"] and env["queue"]["amqp"]["password"] and env["cron_consumers_runner"]["cron_run"]
    # Magento creates this folder itself, so it must be in a writable mount.
    lab.run("mkdir", "--parents", env["lock"]["config"]["path"])
    assert styles(lab).startswith("/* deploy */")


def test_a_template_change_runs_no_build_hook_upgrade_or_static_content(lab: ShopLab) -> None:
    (lab.project / MODULE / "view/frontend/templates/page.phtml").write_text("second\n")
    result, calls = recorded(lab, lab.deploy)
    assert page(lab)["template"] == "second"
    assert calls == [IMPORT] and BUILD_HOOK not in result.text
    assert result.event("done")["held_seconds"] is None
    assert styles(lab).startswith("/* deploy */")


def test_a_class_that_static_content_does_not_use_only_compiles(lab: ShopLab) -> None:
    (lab.project / MODULE / "Price.php").write_text("<?php\n")
    result, calls = recorded(lab, lab.deploy)
    assert calls == [IMPORT] and "Reusing the Composer packages" in result.text
    again = lab.deploy().event("done")
    assert not again["changed"] and again.keys() == result.event("done").keys()


def test_a_data_patch_runs_the_upgrade_once(lab: ShopLab) -> None:
    patch = lab.project / MODULE / "Setup/Patch/Data/AddPage.php"
    patch.parent.mkdir(parents=True)
    patch.write_text("<?php\n")
    assert recorded(lab, lab.deploy)[1] == [UPGRADE]
    assert page(lab)["patches"] == [patch.name]


def test_a_redeploy_runs_no_upgrade_and_keeps_key_and_installation_date(lab: ShopLab) -> None:
    before = page(lab)["env"]
    assert recorded(lab, lambda: lab.change("redeploy"))[1] == [IMPORT]
    after = page(lab)["env"]
    assert after["cache"] != before["cache"], "each instance has its own cache prefix"
    assert after | {"cache": None} == before | {"cache": None}


def test_the_used_classes_are_preloaded_also_after_a_boot(lab: ShopLab) -> None:
    assert page(lab)["preloaded"]
    on(lab.state.nodes[0].name, "trivet-agent release stop && trivet-agent release sync")
    # If a health check failed in between, HAProxy rejects requests until two checks have passed.
    wait_for(lambda: lab.request("/", headers={"Host": DOMAIN}).status != 503, 10, "HAProxy to use the server again")
    assert page(lab)["preloaded"]


def test_a_release_that_fails_with_preloading_runs_without_it(lab: ShopLab) -> None:
    index = lab.project / "pub/index.php"
    original = index.read_text()
    edit(index, "$shop = new", "$preloaded && exit;\n$shop = new")
    assert "OPcache preloading is off for this release: / failed with it" in lab.deploy().text
    assert not page(lab)["preloaded"]
    index.write_text(original)
    lab.deploy()
    assert page(lab)["preloaded"]


def test_a_php_setting_turns_preloading_off(lab: ShopLab) -> None:
    (lab.project / "php.ini").write_text("opcache.preload =\n")
    lab.deploy()
    assert not page(lab)["preloaded"]


def test_the_admin_list_follows_a_changed_admin_path(lab: ShopLab) -> None:
    trivet("guard", "admin", lab.name, "--allow", "198.51.100.7", "--yes")
    assert lab.request(f"/{page(lab)['env']['backend']['frontName']}/").status == 403
    trivet("variable", "set", lab.name, "ADMIN_URL", "back_office")
    lab.change("redeploy")
    assert lab.request("/back_office/").status == 403
    trivet("guard", "remove", lab.name, "admin")
    assert lab.request("/back_office/").status == 200


def test_the_cron_runs(lab: ShopLab) -> None:
    wait_for(lambda: "cron:run" in page(lab)["calls"], 150, "cron:run")


def test_env_is_merged_last(lab: ShopLab) -> None:
    text = "it's \\ $plain"
    configure(
        lab,
        env={"custom": {"text": text}, "cron_consumers_runner": {"max_messages": 5}},
        stores={"de.{default}": "german", "trade.{default}": "website:trade"},
    )
    lab.deploy()
    env = page(lab)["env"]
    assert env["custom"] == {"text": text}
    assert env["cron_consumers_runner"] == {"cron_run": True, "max_messages": 5, "consumers": []}


def test_the_host_selects_the_store(lab: ShopLab) -> None:
    stores = [page(lab, f"{prefix}{DOMAIN}")["store"] for prefix in ("", "de.", "trade.")]
    assert stores == [[None, None], ["store", "german"], ["website", "trade"]]


def test_project_init_changes_neither_the_check_nor_what_is_deployed(lab: ShopLab) -> None:
    def snapshot() -> list[object]:
        checked = json.loads(trivet("project", "check", lab.project, "--environment", lab.name, "--json").stdout)
        shop = page(lab, f"de.{DOMAIN}")
        described = lab.run("printenv", "MAGENTO_CLOUD_APPLICATION", "MAGENTO_CLOUD_ROUTES")
        return [checked, described, shop["store"], shop["env"] | {"cache": None}, styles(lab)]

    before = snapshot()
    trivet("project", "init", lab.project, "--environment", lab.name)
    assert (lab.project / ".magento.app.yaml").is_file()
    assert UPGRADE not in recorded(lab, lab.deploy)[1]
    assert snapshot() == before


def test_with_scopes_the_build_generates_static_content(lab: ShopLab) -> None:
    edit(lab.project / "app/etc/config.php", "return [", "return [\n    'scopes' => [],\n    'themes' => [],")
    assert STATIC not in recorded(lab, lab.deploy)[1]
    assert styles(lab).startswith("/* build */")


def test_static_deploy_generates_it_with_the_database_despite_scopes(lab: ShopLab) -> None:
    configure(lab, static="deploy")
    result, calls = recorded(lab, lab.deploy)
    assert calls == [STATIC, IMPORT] and result.event("done")["held_seconds"] is None
    assert styles(lab).startswith("/* deploy */")


def test_a_backup_is_verified_with_the_health_page(lab: ShopLab) -> None:
    result = json.loads(trivet("backup", "verify", lab.name, lab.back_up(), "--json").stdout.splitlines()[-1])
    assert (result["good"], result["page"]) == (True, "/health_check.php")


def test_a_shop_with_its_own_key_domain_and_table_prefix_moves_in(lab: ShopLab, tmp_path: Path) -> None:
    key, nonce = "0123456789abcdef" * 2, bytes(12)
    sealed = nonce + ChaCha20Poly1305(key.encode()).encrypt(nonce, b"of the old shop", nonce)
    dump = trivet("db", "dump", lab.name, "--file", "-").stdout
    for table in lab.sql("SHOW TABLES"):
        dump = dump.replace(f"`{table}`", f"`old_{table}`")
    dump = re.sub(r"'0:3:[^']+'", f"'0:3:{base64.b64encode(sealed).decode()}'", dump)
    (tmp_path / "old.sql").write_text(dump.replace(DOMAIN, "old.test").replace("'trivet_", "'old_"))
    (tmp_path / "env.php").write_text(f"<?php\nreturn ['crypt' => ['key' => '{key}']];\n")
    installations = page(lab)["calls"].count(INSTALL)

    trivet("db", "load", lab.name, tmp_path / "old.sql", "--replace", "--yes")
    trivet("magento", "key", lab.name, tmp_path / "env.php", "--yes")
    trivet("magento", "domains", lab.name, f"old.test={DOMAIN}", "--yes")
    assert f"bin/magento {UPGRADE}" in lab.change("redeploy").text

    shop = page(lab)
    assert (shop["secret"], shop["base_url"]) == ("of the old shop", f"https://{DOMAIN}/")
    assert shop["env"]["db"]["table_prefix"] == "old_" and shop["calls"].count(INSTALL) == installations
    assert recorded(lab, lambda: lab.change("redeploy"))[1] == [IMPORT]
