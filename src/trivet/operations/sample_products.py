# SPDX-License-Identifier: GPL-3.0-or-later
"""Create sample products in a lab's empty Magento. The ``magento`` workload needs a product in stock."""

from __future__ import annotations

import json
from dataclasses import dataclass
from pathlib import Path

from trivet.errors import RemoteError
from trivet.machines.app_access.application import connect_to_application
from trivet.model import Environment
from trivet.node.common.wait import attempts

PROGRAM = Path(__file__).with_suffix(".php")
NAMES = ("Trivet Kettle", "Trivet Skillet", "Trivet Teapot")
INDEX_SECONDS, RETRY_SECONDS = 300.0, 10.0


@dataclass(frozen=True, slots=True)
class SampleProduct:
    """A simple product that has an image and is always in stock.

    Attributes:
        path: The URL path of its page.
    """

    sku: str
    name: str
    path: str


def add_sample_products(environment: Environment) -> list[SampleProduct]:
    """Create the missing sample products, and wait until the search finds all of them.

    Raises:
        RemoteError: Magento rejected a product, or did not index it.
    """
    client = connect_to_application(environment)
    program = PROGRAM.read_text(encoding="utf-8").removeprefix("<?php")
    for _ in attempts(INDEX_SECONDS, RETRY_SECONDS):
        # Magento and its modules may print notices first.
        result = json.loads(client.read(["php", "-r", program, "--", *NAMES]).splitlines()[-1])
        if result["indexed"]:
            return [SampleProduct(**product) for product in result["products"]]
    raise RemoteError(
        f"the search of {environment.name} does not find the sample products after {INDEX_SECONDS:.0f} s",
        f"trivet ssh {environment.label} -- php bin/magento indexer:status",
    )
