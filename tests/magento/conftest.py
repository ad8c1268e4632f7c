# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/test magento``: the built-in recipe with a stand-in shop, or the acceptance test of a real Magento.

TRIVET_MAGENTO names a Magento repository, which is copied. COMPOSER_AUTH is passed to its build.
TRIVET_MAGENTO_LAB names a lab to reuse and keep, so that ``pytest tests/magento -k NAME`` can repeat a step.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Generator
from pathlib import Path

import pytest

from trivet.paths import collection_root

pytest.register_assert_rewrite("tests.magento.lab")
collect_ignore = [
    path.name
    for path in Path(__file__).parent.glob("test_*.py")
    if (path.name == "test_acceptance.py") != bool(os.environ.get("TRIVET_MAGENTO"))
]


@pytest.fixture(scope="module")
def stand_in(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the stand-in shop."""
    source = collection_root() / "tests/applications/plain"
    return Path(shutil.copytree(source, tmp_path_factory.mktemp("project") / "plain"))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Function) -> Generator[None, None, None]:
    """Add the shop's logs to the output of a failed test."""
    try:
        return (yield)
    except Exception:
        if (lab := item.funcargs.get("lab")) is not None:
            lab.print_logs()
        raise
