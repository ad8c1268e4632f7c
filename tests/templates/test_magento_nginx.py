# SPDX-License-Identifier: GPL-3.0-or-later
"""The built-in recipe in a real nginx, compared with the results of Magento 2.4.7's ``nginx.conf.sample``."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import PurePosixPath

import pytest

from tests.templates.daemons import Daemons
from tests.templates.test_application_nginx import Site, serving
from trivet.paths import collection_root
from trivet.release.project import check
from trivet.release.runtime import nginx, stores
from trivet.release.runtime.private import Protection

SENT, DENIED = "sent", "denied"
INDEX, GET, STATIC = "index.php", "get.php", "static.php"
SCRIPTS = (INDEX, GET, STATIC, "health_check.php", "errors/report.php", "errors/404.php", "errors/503.php")
EXISTING = {
    **{f"/{script}": script for script in SCRIPTS},
    "/cron.php": DENIED,
    "/info.php": DENIED,
    "/opt/magento/tool.php": DENIED,
    "/.htaccess": DENIED,
    "/.htpasswd": DENIED,
    "/.user.ini": DENIED,
    "/.git/config": DENIED,
    "/robots.txt": SENT,
    "/.well-known/security.txt": SENT,
    "/errors/processor.php": DENIED,
    "/errors/local.xml": DENIED,
    "/errors/design.xml": DENIED,
    "/errors/default/page.phtml": DENIED,
    "/errors/default/css/styles.css": SENT,
    "/media/catalog/product/a.jpg": SENT,
    "/media/wysiwyg/manual.pdf": SENT,
    "/media/sitemap.xml": SENT,
    "/media/feed.csv": SENT,
    "/media/.htaccess": DENIED,
    "/media/upload.php": DENIED,
    "/media/upload.phtml": DENIED,
    "/media/customer/passport.jpg": DENIED,
    "/media/downloadable/files/book.pdf": DENIED,
    "/media/import/prices.csv": DENIED,
    "/media/custom_options/quote/a.png": DENIED,
    "/media/theme_customization/a/layout.xml": DENIED,
    "/media/theme_customization/a/custom.css": SENT,
    "/static/frontend/a.css": SENT,
    "/static/frontend/template.html": SENT,
    "/static/frontend/js-translation.json": SENT,
    "/static/deployed_version.txt": SENT,
    "/static/.htaccess": DENIED,
}
"""Files below ``pub``, and the sample's result: sent as it is, denied, or the script that runs."""
MISSING = {
    "/": INDEX,
    "/women/dress.html": INDEX,
    "/rest/V1/guest-carts": INDEX,
    "/index.php/admin/": INDEX,
    "/composer.json": INDEX,
    "/app/etc/env.php": DENIED,
    "/missing.php": DENIED,
    "/media/catalog/product/cache/1/missing.jpg": GET,
    "/media/missing.pdf": GET,
    "/media/customer/missing.jpg": DENIED,
    "/static/frontend/missing.js": STATIC,
    "/static/version123/frontend/missing.js": STATIC,
}
STRICTER = {
    "/media/customer_address/passport.jpg": SENT,
    "/media/backup.sql": SENT,
    "/media/backup.sql.gz": SENT,
    "/media/upload.phar": SENT,
    "/media/upload.php5": SENT,
    "/tool.phar": SENT,
}
"""Files that the recipe denies deliberately, and the sample's result."""
STORES = """applications:
  magento:
    stores: {de.shop.example: german, "trade.{default}": "website:trade"}
"""


def location(path: str) -> str:
    """Return the file of a URL path, in a mount or in the release."""
    return f"shared{path}" if path.startswith(("/media/", "/static/")) else f"app/pub{path}"


def outcome(site: Site, path: str) -> str:
    response = site.ask(path)
    if response.status in (403, 404):
        return DENIED
    assert response.status == 200
    if response.script:
        return str(PurePosixPath(response.script).relative_to("/app/pub"))
    assert response.body == location(path)
    return SENT


@pytest.fixture(scope="module")
def shop(daemons: Daemons, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    repository = tmp_path_factory.mktemp("repository") / "plain"
    shutil.copytree(collection_root() / "tests/applications/plain", repository)
    (repository / ".trivet.yaml").write_text(STORES)
    project = check(repository, domains=["shop.example"])
    (application,) = project.applications
    site = Site(daemons.root)
    site.write(*map(location, {**EXISTING, **STRICTER}), "app/composer.json", "app/app/etc/env.php")
    site.write("app/setup/index.php")
    by_host = stores.directives(project.own(application.name).stores, project.routes)
    try:
        with serving(site, "\n".join([nginx.render_server(application, site.places, Protection()), *by_host])):
            yield site
    finally:
        shutil.rmtree(site.outside)


@pytest.mark.parametrize(("path", "expected"), {**EXISTING, **MISSING}.items())
def test_a_path_has_the_result_of_magentos_sample(shop: Site, path: str, expected: str) -> None:
    assert outcome(shop, path) == expected


@pytest.mark.parametrize("path", STRICTER)
def test_the_recipe_denies_more_than_the_sample(shop: Site, path: str) -> None:
    assert outcome(shop, path) == DENIED


def test_the_setup_application_is_not_reachable(shop: Site) -> None:
    """The sample serves it from outside ``pub``."""
    assert (outcome(shop, "/setup/index.php"), outcome(shop, "/setup/")) == (DENIED, INDEX)


def test_a_versioned_static_file_is_sent_and_cached(shop: Site) -> None:
    response = shop.ask("/static/version1712/frontend/a.css")
    assert (response.status, response.body) == (200, "shared/static/frontend/a.css")
    assert response.headers["Cache-Control"] == f"max-age={365 * 24 * 3600}"
    assert response.headers["X-Frame-Options"] == "SAMEORIGIN"


@pytest.mark.parametrize("version", ["", "version1712/"])
def test_static_php_gets_the_missing_file_without_its_version(shop: Site, version: str) -> None:
    assert shop.ask(f"/static/{version}frontend/b.js").parameters["QUERY_STRING"] == "resource=frontend/b.js"


def test_a_version_does_not_bypass_a_denial(shop: Site) -> None:
    assert outcome(shop, "/static/version1712/.htaccess") == DENIED


def test_get_php_gets_the_path_and_query_of_a_missing_image(shop: Site) -> None:
    target = "/media/catalog/product/cache/1/b.jpg?width=80"
    parameters = shop.ask(target).parameters
    assert (parameters["REQUEST_URI"], parameters["QUERY_STRING"]) == (target, "width=80")


@pytest.mark.parametrize("path", ["/", "/index.php", "/media/missing.jpg", "/static/version1/missing.js"])
@pytest.mark.parametrize(
    ("host", "expected"),
    [
        ("shop.example", (None, None)),
        ("de.shop.example", ("store", "german")),
        ("DE.shop.example:443", ("store", "german")),
        ("trade.shop.example", ("website", "trade")),
    ],
)
def test_the_host_selects_the_store(shop: Site, path: str, host: str, expected: tuple[str | None, ...]) -> None:
    response = shop.ask(path, Host=host)
    assert response.script
    assert (response.parameters.get("MAGE_RUN_TYPE"), response.parameters.get("MAGE_RUN_CODE")) == expected
