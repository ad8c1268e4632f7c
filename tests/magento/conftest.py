# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/test magento``: the built-in recipe with a stand-in shop, or the acceptance test of a real Magento.

TRIVET_MAGENTO names a Magento repository, which is copied. COMPOSER_AUTH is passed to its build.
TRIVET_MAGENTO_LAB names a lab to reuse and keep, so that ``pytest tests/magento -k NAME`` can repeat a step.
TRIVET_SOAK_MINUTES runs the soak test instead of the acceptance test.
"""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

pytest.register_assert_rewrite("tests.magento.changes", "tests.magento.lab")

from tests.magento.changes import add_module, add_schema_change, count
from tests.magento.lab import ShopLab, shop_lab, trivet
from trivet.api import load_environment
from trivet.operations.new_inventory import EnvironmentKind
from trivet.operations.sample_products import SampleProduct, add_sample_products
from trivet.paths import collection_root
from trivet.release.project import check

ACCEPTANCE, SOAK = "test_acceptance.py", "test_soak.py"
FILES = {path.name for path in Path(__file__).parent.glob("test_*.py")}
if not os.environ.get("TRIVET_MAGENTO"):
    collect_ignore = [ACCEPTANCE, SOAK]
else:
    collect_ignore = sorted(FILES - {SOAK if os.environ.get("TRIVET_SOAK_MINUTES") else ACCEPTANCE})


@pytest.fixture(scope="module")
def stand_in(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the stand-in shop."""
    source = collection_root() / "tests/applications/plain"
    return Path(shutil.copytree(source, tmp_path_factory.mktemp("project") / "plain"))


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A copy of the repository in TRIVET_MAGENTO, with the test's module."""
    source, copy = Path(os.environ["TRIVET_MAGENTO"]).resolve(), tmp_path_factory.mktemp("project") / "shop"
    trivet("project", "check", source)
    subprocess.run(["cp", "--archive", "--reflink=auto", source, copy], check=True)
    add_module(copy)
    yield copy
    shutil.rmtree(copy)


@pytest.fixture(scope="module")
def lab(project: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ShopLab]:
    """Yield a lab with the shop installed."""
    with shop_lab("magento", project, EnvironmentKind.PRODUCTION, tmp_path_factory.mktemp("inventory")) as lab:
        if lab.is_live():
            for number in range(1, count(lab, "patch") + 1):
                add_schema_change(lab, number)
        else:
            if not check(project).generated:
                # ece-tools starts no consumers by default.
                trivet("variable", "set", lab.name, "CRON_CONSUMERS_RUNNER", '{"cron_run": true}')
            trivet("project", "check", project, "--environment", lab.name)
            lab.deploy()
        yield lab


@pytest.fixture(scope="module")
def products(lab: ShopLab) -> list[SampleProduct]:
    return add_sample_products(load_environment(lab.name))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Function) -> Generator[None, None, None]:
    """Add the shop's logs to the output of a failed test."""
    try:
        return (yield)
    except Exception:
        if (lab := item.funcargs.get("lab")) is not None:
            lab.print_logs()
        raise
