# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the Magento in TRIVET_MAGENTO on three nodes. It is built twice: to install it, and for the data patch."""

from __future__ import annotations

import html
import json
import re
import struct
import subprocess
import uuid
from pathlib import Path
from urllib.parse import urlencode

import pytest

from tests.magento.changes import GATEWAYS, TABLE, add_schema_change, change_template, count, markers, table
from tests.magento.lab import ADMINISTRATOR, DOMAIN, ShopLab, trivet, wait_for
from trivet.api import load_environment
from trivet.operations.sample_products import SampleProduct
from trivet.probe.workloads.magento import ADDRESS
from trivet.release.build.verbatim import _has_scripts
from trivet.release.project import check
from trivet.release.project.nodejs import uses_nodejs

ADMIN_PAGE = f"/{ADMINISTRATOR['ADMIN_URL']}/"
OPERATION_COMPLETE, OPERATION_OPEN = 1, 4
ADMIN_TOKEN = r"""
require 'app/bootstrap.php';
$objects = Magento\Framework\App\Bootstrap::create(BP, $_SERVER)->getObjectManager();
$objects->get(Magento\Framework\App\State::class)->setAreaCode('webapi_rest');
$tokens = $objects->get(Magento\Integration\Model\AdminTokenService::class);
// The login sends a cookie, so nothing may be printed before.
echo "\n" . $tokens->createAdminAccessToken($argv[1], $argv[2]);
"""
"""Logs in with the password. The REST endpoint for this may require a second factor."""


@pytest.fixture(scope="module")
def admin(lab: ShopLab) -> dict[str, str]:
    """The header of an administrator's REST request."""
    output = lab.run("php", "-r", ADMIN_TOKEN, ADMINISTRATOR["ADMIN_USERNAME"], ADMINISTRATOR["ADMIN_PASSWORD"])
    return {"Authorization": f"Bearer {output.splitlines()[-1]}"}


def search(lab: ShopLab, text: str) -> str:
    return html.unescape(lab.request(f"/catalogsearch/result/?{urlencode({'q': text})}").text)


def place_order(lab: ShopLab, sku: str) -> int:
    """Order as a guest, and return the order's id."""
    cart = lab.request("/rest/V1/guest-carts", {}).json()
    base = f"/rest/V1/guest-carts/{cart}"
    regions = lab.request("/rest/V1/directory/countries/US").json()["available_regions"]
    region = next(int(region["id"]) for region in regions if region["code"] == "TX")
    address = {**ADDRESS, "country_id": "US", "region_id": region, "email": "guest@example.com"}
    item = {"quote_id": cart, "sku": sku, "qty": 1}
    assert lab.request(f"{base}/items", {"cartItem": item}, gateway=1).json()["sku"] == sku
    method = lab.request(f"{base}/estimate-shipping-methods", {"address": address}, gateway=2).json()[0]
    shipping = {
        "shipping_address": address,
        "billing_address": address,
        "shipping_carrier_code": method["carrier_code"],
        "shipping_method_code": method["method_code"],
    }
    payments = lab.request(f"{base}/shipping-information", {"addressInformation": shipping}).json()["payment_methods"]
    codes = [payment["code"] for payment in payments]
    payment = {"method": "checkmo" if "checkmo" in codes else codes[0]}
    body = {"email": address["email"], "paymentMethod": payment, "billingAddress": address}
    return int(lab.request(f"{base}/payment-information", body, gateway=1).json())


def test_the_shop_is_installed(lab: ShopLab) -> None:
    assert len(markers(lab)) == 1
    assert "login[username]" in lab.request(ADMIN_PAGE).text


def test_products_have_pages_and_the_search_finds_them(lab: ShopLab, products: list[SampleProduct]) -> None:
    results = search(lab, "Trivet")
    assert products
    for gateway, product in zip(GATEWAYS, products, strict=True):
        assert product.path in results
        assert product.name in lab.request(product.path, gateway=gateway).text


def test_a_guest_orders(lab: ShopLab, products: list[SampleProduct], admin: dict[str, str]) -> None:
    order = lab.request(f"/rest/V1/orders/{place_order(lab, products[0].sku)}", headers=admin).json()
    assert [item["sku"] for item in order["items"]] == [products[0].sku]


def test_a_consumer_that_the_cron_starts_processes_a_message(lab: ShopLab, admin: dict[str, str]) -> None:
    block = {"identifier": f"trivet-{uuid.uuid4().hex}", "title": "Queued", "content": "by a consumer"}
    bulk = lab.request("/rest/async/V1/cmsBlock", {"block": block}, headers=admin)
    assert bulk.status in (200, 202), bulk.body
    target = f"/rest/V1/bulk/{json.loads(bulk.body)['bulk_uuid']}/status"

    def statuses() -> list[int]:
        return [int(item["status"]) for item in lab.request(target, headers=admin).json()["operations_list"]]

    wait_for(lambda: statuses() not in ([], [OPERATION_OPEN]), 420, "a consumer")
    assert statuses() == [OPERATION_COMPLETE], lab.request(target, headers=admin).text
    assert lab.request(f"/rest/V1/cmsBlock/{block['identifier']}", headers=admin).json()["content"] == block["content"]


def assert_static_files_are_served(lab: ShopLab) -> None:
    for target in ("/", ADMIN_PAGE):
        pattern = rf'(?:href|src)="https://{re.escape(DOMAIN)}(/static/[^"]+\.(?:css|js))"'
        paths = re.findall(pattern, lab.request(target).text)
        assert paths, f"{target} links no static file"
        for path in paths:
            for gateway in GATEWAYS:
                response = lab.request(path, gateway=gateway)
                assert response.status == 200 and re.search("css|javascript", response.headers["Content-Type"]), path


def test_static_files_are_served(lab: ShopLab) -> None:
    assert_static_files_are_served(lab)


def test_a_missing_product_image_is_resized_on_request(lab: ShopLab, products: list[SampleProduct]) -> None:
    path = re.findall(rf"/media/catalog/product/cache/[\w/]+/{products[0].sku}\w*\.png", search(lab, "Trivet"))[0]
    lab.run("rm", "--force", f"pub{path}")
    # The query string bypasses the page cache.
    image = lab.request(f"{path}?{uuid.uuid4().hex}")
    # Magento responds to a failure with its placeholder, which is a JPEG.
    assert image.status == 200 and image.body.startswith(b"\x89PNG"), image.body[:100]
    assert 0 < struct.unpack(">I", image.body[16:20])[0] < 1200
    lab.run("test", "-s", f"pub{path}")


def test_private_media_are_not_served(lab: ShopLab) -> None:
    private = ("customer", "customer_address", "downloadable", "import", "custom_options")
    script = 'for name; do mkdir -p "pub/media/$name" && echo confidential >"pub/media/$name/trivet.jpg"; done'
    lab.run("sh", "-ec", script, "sh", "wysiwyg", *private)
    assert "confidential" in lab.request("/media/wysiwyg/trivet.jpg").text
    by_get_php = ("/get.php/media/custom_options/trivet.jpg", "/media/custom.._options/trivet.jpg")
    for path in (*(f"/media/{folder}/trivet.jpg" for folder in private), *by_get_php, "/app/etc/env.php"):
        response = lab.request(path)
        assert response.status in (403, 404) and b"confidential" not in response.body, path


def test_a_template_change_is_deployed_without_a_build_or_a_wait(lab: ShopLab) -> None:
    upgrades, marker = count(lab, "upgrade"), change_template(lab)
    result = lab.deploy()
    assert markers(lab) == {marker}
    assert result.event("done")["held_seconds"] is None
    assert count(lab, "upgrade") == upgrades
    project = check(lab.project)
    # A hook of the project's own, npm or a Composer script may read templates, so the build must run.
    if project.generated and not uses_nodejs(project.applications[0]):
        is_locked = (lab.project / "composer.lock").is_file()
        assert ("Executing build hook" in result.text) == (not is_locked or _has_scripts(lab.project / "composer.json"))


def test_a_schema_change_with_a_data_patch_runs_the_upgrade_once(lab: ShopLab) -> None:
    upgrades, number = count(lab, "upgrade"), count(lab, "patch") + 1
    add_schema_change(lab, number)
    lab.deploy()
    assert lab.sql(f"SELECT kind FROM {table(lab)} WHERE note_{number} = 'filled'") == ["patch"]
    assert count(lab, "upgrade") == upgrades + 1
    assert_static_files_are_served(lab)


def test_the_next_deploy_runs_no_upgrade_and_is_rolled_back(lab: ShopLab, products: list[SampleProduct]) -> None:
    before, upgrades, marker = markers(lab), count(lab, "upgrade"), change_template(lab)
    lab.deploy()
    assert markers(lab) == {marker} and count(lab, "upgrade") == upgrades
    lab.change("rollback")
    assert markers(lab) == before
    assert_static_files_are_served(lab)
    place_order(lab, products[1].sku)


def test_a_backup_is_verified_and_restored(lab: ShopLab, products: list[SampleProduct], admin: dict[str, str]) -> None:
    saved = place_order(lab, products[0].sku)
    backup = lab.back_up()
    later = place_order(lab, products[0].sku)
    result = json.loads(trivet("backup", "verify", lab.name, backup, "--json").stdout.splitlines()[-1])
    assert result["good"] and result["page"]
    lab.change("restore", "--backup", backup, "--database", lab.sql("SELECT DATABASE()")[0])
    assert [lab.request(f"/rest/V1/orders/{order}", headers=admin).status for order in (saved, later)] == [200, 404]
    place_order(lab, products[2].sku)
    # The replaced database is kept, so the server now has more tables than a process may open by default.
    trivet("backup", "verify", lab.name, lab.back_up())


def test_a_dump_with_default_options_is_loaded(lab: ShopLab, products: list[SampleProduct], tmp_path: Path) -> None:
    orders, triggers = f"SELECT COUNT(*) FROM {table(lab).removesuffix(TABLE)}sales_order", "SHOW TRIGGERS"
    before = (lab.sql(orders), len(lab.sql(triggers)))
    # Without table locks on the source. The dump itself has those of the default options.
    command = ["mariadb-dump", "--skip-lock-tables", lab.sql("SELECT DATABASE()")[0]]
    dump = subprocess.run(["incus", "exec", lab.state.nodes[2].name, "--", *command], capture_output=True, check=False)
    assert dump.returncode == 0 and b"LOCK TABLES" in dump.stdout, dump.stderr
    (tmp_path / "shop.sql").write_bytes(dump.stdout)
    place_order(lab, products[0].sku)
    trivet("db", "load", lab.name, tmp_path / "shop.sql", "--replace", "--yes")
    assert (lab.sql(orders), len(lab.sql(triggers))) == before
    place_order(lab, products[1].sku)
    trivet("db", "previous", lab.name, "--remove", "--yes")


@pytest.mark.usefixtures("products")
def test_an_upscale_fails_no_request_and_loses_no_order(lab: ShopLab) -> None:
    wait_for(lambda: trivet("status", lab.name, "--fresh", succeeds=None).code == 0, 300, "a healthy cluster")
    if load_environment(lab.name).size != "6":
        lab.change("upscale", "--size", "6")
    options = ("--size", "12", "--probe", "3", "--workload", "magento", "--yes", "--json")
    result = trivet("upscale", lab.name, *options, succeeds=None)
    assert '"probe report"' in result.stdout, result.stderr
    report = result.event("probe report")
    print({name: report[name] for name in ("total", "orders")})
    assert report["total"]["failures"] == 0, report["failures"]
    assert report["orders"]["verified"] and report["orders"]["found"] == report["orders"]["acknowledged"] > 0
    assert result.code == 0, result.stderr
