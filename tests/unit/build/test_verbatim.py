# SPDX-License-Identifier: GPL-3.0-or-later
"""Splicing verbatim files into an earlier build gives the same archive as a full build."""

from __future__ import annotations

import json
import subprocess
from dataclasses import replace

import pytest

from tests.unit.build.applications import read, write_project
from tests.unit.build.test_archive import pack_folder, rules
from trivet.release.build import BuildError, pack, steps, tree_of_directory, verbatim
from trivet.release.build.splice import CannotSplice, splice
from trivet.release.build.tree_id import blob_id

THEME = "app/design/frontend/Acme/look"
PAGE = f"{THEME}/Magento_Theme/templates/page.phtml"
HOOK = "set -e\ncomposer install --no-dev\nphp ./vendor/bin/ece-tools run scenario/build/generate.xml\n"


def put(folder, name, content=b"x"):
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    (folder / name).write_bytes(content)


@pytest.fixture
def built(tmp_path, monkeypatch):
    monkeypatch.setattr(pack, "AVERAGE_MEMBERS", 3)
    folder = tmp_path / "app"
    for name in (PAGE, "a/b", "a.b", "a-b", "long/" + "n" * 200, "n" * 96):
        put(folder, name)
    put(folder, "large", bytes(2 * 2**20 + 1))
    (folder / ("link" * 40)).symlink_to("long/" + "n" * 200)
    pack_folder(folder, tmp_path / "base")
    return folder


@pytest.mark.parametrize("content", [b"", b"\0" * 512, b"<p>\xff" * 300], ids=len)
def test_spliced_archive_equals_a_full_build(built, tmp_path, content):
    changed = dict.fromkeys(["0", "a/a", "a/c/d", "a+", "zz/ü \udcff\n", "long/" + "m" * 200])
    changed |= dict.fromkeys([PAGE, "n" * 96, "long/" + "n" * 200], blob_id(b"x"))
    for name in changed:
        put(built, name, content)
    (built / PAGE).chmod(0o700)
    got, whole = (
        splice(tmp_path / "base", tmp_path / "got", built, changed, rules(), ()),
        pack_folder(built, tmp_path / "w"),
    )
    assert (tmp_path / "got").read_bytes() == (tmp_path / "w").read_bytes()
    assert got == whole


@pytest.mark.parametrize(
    ("changed", "absent", "why"),
    [
        ({PAGE: blob_id(b"before a patch")}, (), "modified"),
        ({PAGE: None}, (), "modified"),
        ({"a/gone": blob_id(b"x")}, (), "removed a/gone"),
        ({"link" * 40 + "/below": None}, (), "created link"),
        ({PAGE: blob_id(b"x")}, ("large",), "created large"),
    ],
)
def test_refuses_to_splice_files_that_the_build_changed(built, tmp_path, changed, absent, why):
    with pytest.raises(CannotSplice, match=why):
        splice(tmp_path / "base", tmp_path / "got", built, changed, rules(), absent)


def test_rejects_a_spliced_file_with_a_secret(built, tmp_path):
    put(built, PAGE, b"very-secret")
    with pytest.raises(BuildError, match="value of a secret"):
        splice(tmp_path / "base", tmp_path / "got", built, {PAGE: blob_id(b"x")}, rules({"KEY": "very-secret"}), ())


@pytest.fixture
def shop(tmp_path):
    return write_project(tmp_path / "shop", **{"composer.json": "{}", "composer.lock": "{}"})


def sources(shop, hook=HOOK):
    return verbatim.collect_sources(
        tree_of_directory(shop).contents("/"), shop, replace(read(shop), hooks={"build": hook}), ""
    )


@pytest.mark.parametrize(
    ("name", "is_verbatim"),
    [
        (PAGE, True),
        ("app/code/Acme/Gift/etc/db_schema.xml", True),
        (f"{THEME}/web/css/source/_theme.less", True),
        ("app/code/Acme/Gift/view/frontend/layout/default.xml", True),
        ("app/code/Acme/Gift/view/frontend/web/Class.php", False),
        ("app/code/Acme/Gift/etc/di.xml", False),
        (f"{THEME}/theme.xml", False),
        ("m2-hotfixes/templates/a.phtml", False),
    ],
)
def test_other_files_require_a_full_build(shop, name, is_verbatim):
    before = sources(shop)
    put(shop, name)
    after = sources(shop)
    assert (after.rest == before.rest, name in after.verbatim) == (is_verbatim, is_verbatim)
    subprocess.run(["git", "init", "-q", shop], check=True)
    assert sources(shop) == after


@pytest.mark.parametrize(
    "hook", ["", "composer install", HOOK + "npm run tailwind", HOOK.rstrip() + " own.xml", HOOK.rstrip() + "; make"]
)
def test_a_hook_that_may_read_templates_always_runs(shop, hook):
    assert sources(shop, hook) is None


DESCRIBE = "php ./vendor/bin/ece-tools schema:generate || true"


@pytest.mark.parametrize(
    ("scripts", "runs"),
    [
        ({"post-install-cmd": "tailwindcss"}, True),
        ({"post-install-cmd": ["@own"], "own": [DESCRIBE, "tailwindcss"]}, True),
        ({"post-install-cmd": [f"{DESCRIBE}; tailwindcss"]}, True),
        ({"post-install-cmd": ["@composer exec tailwindcss"]}, True),
        ({"post-install-cmd": [None]}, True),
        ({"post-install-cmd": ["@own"], "post-update-cmd": "@own", "own": [DESCRIBE], "test": "phpunit"}, False),
        ({"post-install-cmd": "@own", "own": "@post-install-cmd"}, False),
    ],
)
def test_composer_scripts_require_a_full_build_except_the_cloud_template(shop, scripts, runs):
    put(shop, "composer.json", json.dumps({"scripts": scripts}).encode())
    assert (sources(shop) is None) == runs


@pytest.mark.parametrize(
    ("name", "content", "installs"),
    [
        ("app/code/Acme/Gift/Model/Card.php", b"x", False),
        (f"{THEME}/theme.xml", b"x", False),
        ("composer.lock", b'{"packages": []}', True),
        ("patches/a.patch", b"x", True),
        ("app/code/Acme/Gift/named-in-a-patches-file.patch", b"x", True),
        ("app/etc/di.xml", b"x", True),
    ],
)
def test_packages_depend_on_everything_but_the_projects_code(shop, name, content, installs):
    before = packages_key(shop)
    put(shop, name, content)
    assert before and (packages_key(shop) != before) == installs


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("composer.json", {"extra": {"patches": {"a/b": ["app/code/Acme/a.patch"]}}}),
        ("composer.lock", {"packages": [{"dist": {"type": "path", "url": "./app/code/Acme/Gift"}}]}),
    ],
)
def test_packages_are_not_cached_if_composer_reads_the_projects_code(shop, name, content):
    put(shop, name, json.dumps(content).encode())
    assert packages_key(shop) is None


def packages_key(shop):
    application = replace(read(shop), hooks={"build": HOOK})
    return steps.packages_key(application, shop, tree_of_directory(shop).contents("/").blobs, "")
