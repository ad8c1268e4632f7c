# SPDX-License-Identifier: GPL-3.0-or-later
"""A Magento's private files in a real nginx, with ``web.locations`` that allow everything."""

from __future__ import annotations

import shutil
from collections.abc import Iterator

import pytest

from tests.templates.daemons import Daemons
from tests.templates.test_application_nginx import Site, serving
from trivet.release.project import check
from trivet.release.runtime import nginx
from trivet.release.runtime.private import Protection

APPLICATION = r"""
name: shop
type: php:8.4
disk: 512
mounts: {pub/media: "shared:files/media", pub/static: "shared:files/static", pub/blog: "shared:files/blog"}
web:
  locations:
    /: {root: pub, passthru: /index.php, allow: true, scripts: true}
    /media: {root: pub/media, allow: true, scripts: true, passthru: /get.php}
    /files: {root: pub/media, allow: true, headers: {X-Content-Type-Options: nosniff}}
    /books: {root: pub/media/downloadable/files, allow: true}
    /old: {root: pub, allow: true, rules: {'^/old/list/(?<name>.*)': {passthru: /media/import/$name}}}
"""
OWN = "applications: {shop: {public: [/media/import/feeds/, /blog/]}}"
PRIVATE = (
    *("customer/a.jpg", "customer_address/a.jpg", "custom_options/quote/a.png", "downloadable/files/a.pdf"),
    *("import/a.csv", "theme_customization/a/layout.xml", "dump.sql", "dump.sql.gz", "wysiwyg/SHOP.SQL.tar.zst"),
    *("a.php", "a.PHP", "a.php7", "a.phtml", "a.phar"),
)
PUBLIC = ("catalog/product/a.jpg", "customers.html", "wysiwyg/customer/logo.svg", "mysql.png", "import/feeds/a.csv")


@pytest.fixture(scope="module")
def shop(daemons: Daemons, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    repository = tmp_path_factory.mktemp("repository")
    (repository / ".magento.app.yaml").write_text(APPLICATION)
    (repository / ".trivet.yaml").write_text(OWN)
    project = check(repository, domains=["shop.example"])
    site = Site(daemons.root)
    site.write(*(f"shared/media/{name}" for name in (*PRIVATE, *PUBLIC)), "shared/static/a.html", "shared/static/a.sql")
    site.write("app/pub/index.php", "app/pub/get.php", "shared/blog/index.php")
    try:
        protection = Protection(project.own("shop").public)
        with serving(site, nginx.render_server(project.applications[0], site.places, protection)):
            yield site
    finally:
        shutil.rmtree(site.outside)


@pytest.mark.parametrize("prefix", ["/media", "/files", "/old/media", "/get.php/media"])
@pytest.mark.parametrize("name", PRIVATE)
def test_a_private_file_is_denied_under_every_prefix(shop: Site, prefix: str, name: str) -> None:
    assert shop.ask(f"{prefix}/{name}").status == 403


@pytest.mark.parametrize(
    "target",
    [
        *("/books/a.pdf", "/old/list/a.csv", "/static/a.sql", "/media/a.php/b.jpg", "/media//customer/a.jpg"),
        *("/media/%63ustomer/a.jpg", "/media/Custom_Options/a.png", "/media/import/feeds/../a.csv"),
        # get.php removes the dots.
        *("/media/custom_options/../quote/a.png", "/media/custom.._options/a.png"),
    ],
)
def test_alternative_paths_to_private_files_are_denied(shop: Site, target: str) -> None:
    assert shop.ask(target).status == 403


@pytest.mark.parametrize("name", PUBLIC)
def test_other_media_are_sent(shop: Site, name: str) -> None:
    assert shop.ask(f"/media/{name}").body == f"shared/media/{name}"


@pytest.mark.parametrize("target", ["/media/missing.jpg?a=..", "/downloadable/download/link/", "/blog/index.php"])
def test_scripts_still_run(shop: Site, target: str) -> None:
    assert shop.ask(target).script


@pytest.mark.parametrize(
    ("target", "nosniff", "policy"),
    [
        ("/media/catalog/product/a.jpg", "nosniff", None),
        ("/media/customers.html", "nosniff", "sandbox"),
        ("/files/wysiwyg/customer/logo.svg", "nosniff", "sandbox"),
        ("/static/a.html", None, None),
    ],
)
def test_uploads_cannot_run_scripts_in_a_browser(shop: Site, target, nosniff, policy) -> None:
    headers = shop.ask(target).headers
    assert (headers.get("X-Content-Type-Options"), headers.get("Content-Security-Policy")) == (nosniff, policy)
