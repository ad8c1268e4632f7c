# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the Magento in an archive supports the environment's MariaDB."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.unit.runtime.test_magento import LISTED, MODULE, OLD, di, written
from trivet.changes.deploy.database_compatibility import check_database
from trivet.errors import InputError
from trivet.node.specs.registry import terms_of
from trivet.release.build import Release


def release(folder: Path, files: dict[str, str]) -> Release:
    """Return a release whose archive has these files, and a package symlinked from the repository."""
    code = written(folder / "app", files)
    (code / "vendor/acme").mkdir(parents=True, exist_ok=True)
    (code / "vendor/acme/module-database").symlink_to("../../packages/database")
    archive = folder / "archive.tar.zst"
    subprocess.run(["tar", "--create", "--zstd", "--file", archive, "--directory", folder, "app"], check=True)
    return Release("shop-1", "shop", "t", None, folder, {}, archive, "", 0)


SHOP = {"init/app/etc/di.xml": di(OLD), "vendor/composer/autoload_files.php": LISTED, "pub/index.php": "<?php"}


def test_checks_the_archive(tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"production has MariaDB 11\.8"):
        check_database(release(tmp_path, SHOP), terms_of({}), "production")


def test_a_module_within_the_repository_adds_a_pattern(tmp_path: Path) -> None:
    module = {
        "packages/database/etc/di.xml": di({"MariaDB-11.8": r"^11\.8\."}),
        "packages/database/etc/module.xml": MODULE,
    }
    check_database(release(tmp_path, {**SHOP, **module}), terms_of({}), "production")


def test_another_application_passes(tmp_path: Path) -> None:
    check_database(release(tmp_path, {"pub/index.php": "<?php"}), terms_of({}), "production")


@pytest.mark.parametrize(
    ("name", "script"),
    [("zstd", "echo 'zstd: not found' >&2; exit 127"), ("tar", "trap '' XFSZ; ulimit -f 0; exec {} \"$@\"")],
    ids=["no zstd", "writes fail"],
)
def test_an_archive_that_cannot_be_extracted_does_not_pass(tmp_path, monkeypatch, name, script):
    built = release(tmp_path, SHOP)
    (program := tmp_path / name).write_text(f"#!/bin/sh\n{script.format(shutil.which(name))}\n")
    program.chmod(0o755)
    with monkeypatch.context() as patch, pytest.raises(InputError, match="cannot read release shop-1"):
        patch.setenv("PATH", str(tmp_path), prepend=":")
        check_database(built, terms_of({}), "production")
    with pytest.raises(InputError, match=r"production has MariaDB 11\.8"):
        check_database(built, terms_of({}), "production")
