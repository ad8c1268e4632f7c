# SPDX-License-Identifier: GPL-3.0-or-later
"""Examples never place orders in production, and prompts warn before the probe does."""

import re
from dataclasses import replace

import pytest

from tests.unit.environments import environment
from trivet.api import Environment
from trivet.cli.probe import ProbeOptions
from trivet.model.application import Application
from trivet.paths import collection_root


def test_no_example_places_orders_in_production():
    root = collection_root()
    files = [root / "README.md", *(root / "docs").rglob("*.md"), *(root / "src/trivet/cli").glob("*.py")]
    examples = [line for file in files for line in re.findall(r"trivet .*production.* --probe .*", file.read_text())]
    assert examples and [line for line in examples if "--workload pages" not in line] == []


@pytest.mark.parametrize(
    ("probe", "default", "warns"),
    [
        (ProbeOptions(5), "magento", True),
        (ProbeOptions(5), None, True),
        (ProbeOptions(5, "magento"), "pages", True),
        (ProbeOptions(5, "pages"), "magento", False),
        (ProbeOptions(5), "pages", False),
        (ProbeOptions(), "magento", False),
    ],
)
def test_prompt_warns_if_the_probe_places_orders(probe, default, warns):
    target = replace(environment(), application=Application("magento", "/health_check.php", probe=default))
    assert ("will place real orders" in probe.with_order_warning(Environment(target), "Proceed?")) is warns
