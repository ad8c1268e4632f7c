# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/demo --project DIR``: the user's own Magento on three containers, resized and redeployed under load."""

from __future__ import annotations

import os
import secrets
import tempfile
from collections.abc import Mapping
from pathlib import Path

from rich.text import Text

from trivet import api
from trivet.api import load_environment
from trivet.cli.converge import converge_environment
from trivet.cli.demo_steps import deploy_shop, find_sustainable_rate, resize, wait_healthy
from trivet.cli.deploy import deploy
from trivet.cli.output import Output
from trivet.machines.lab import Lab
from trivet.model import Environment
from trivet.model.size import size_named
from trivet.operations.project_lab import build_variables, check_before_lab, lab_inventory, require_deployable
from trivet.operations.projects import inventory_settings
from trivet.operations.sample_products import add_sample_products
from trivet.operations.variables import variables_for

RATE = 3.0
"""Requests per second. An uncached request costs a Magento several hundred milliseconds of CPU."""
TRIAL_P95_MS = 4000.0
ADMINISTRATOR = {"ADMIN_EMAIL": "admin@example.com", "ADMIN_USERNAME": "admin", "ADMIN_URL": "admin"}


def run(name: str, project: Path, output: Output, *, release: str | None, size: str, rate: float) -> bool:
    """Recreate the lab with the project's Magento. Return whether no request failed and no order was lost.

    A project that cannot be deployed is rejected before anything is created or removed.
    """
    lab, credentials = Lab(name), build_variables(os.environ)
    size_named(size)
    with tempfile.TemporaryDirectory(prefix="trivet-demo-") as directory:
        settings = inventory_settings(project, release=release)
        output.event("settings", text=", ".join(f"{key}: {value}" for key, value in settings.items()))
        like = lab_inventory(Path(directory) / "shop", settings)
        require_deployable(check_before_lab(like, project, credentials), project)
        lab.down(output.task("lab"))
        lab.up(like, progress=output.task("lab"))
    converge_environment(api.Environment.load(name), output)
    # Magento requires a letter and a digit.
    password = f"a1{secrets.token_hex(8)}"
    _set_variables(name, {**credentials, "ADMIN_PASSWORD": password})
    deploy(name, str(project.absolute()), yes=True, json=output.json)
    environment = load_environment(name)
    try:
        output.task("shop")("adding sample products, and waiting until the search finds them")
        add_sample_products(environment)
        wait_healthy(environment, output)
        rate = find_sustainable_rate(environment, rate, output, TRIAL_P95_MS)
        wait_healthy(environment, output, show=False)
        resized = resize(environment, size, output, rate)
        redeployed = deploy_shop(load_environment(name), project, output, rate)
    finally:
        # The shop is live even if a later step has failed.
        show_access(environment, password, output)
    return resized.ok and redeployed.ok


def show_access(environment: Environment, password: str, output: Output) -> None:
    """Print how to open the shop and its admin panel."""
    url = f"https://{environment.domain}/"
    access = {
        "url": url,
        "hosts_line": f"{environment.public_addresses[0]} {environment.domain}",
        "admin_url": f"{url}{ADMINISTRATOR['ADMIN_URL']}/",
        "admin_user": ADMINISTRATOR["ADMIN_USERNAME"],
        "admin_password": password,
    }
    if output.json:
        output.event("shop", **access)
        return
    lines = (
        f"add to /etc/hosts: {access['hosts_line']}",
        f"shop:  {url} (self-signed certificate; search for Trivet to see the sample products)",
        f"admin: {access['admin_url']}  user {access['admin_user']}  password {password}",
        f"status: bin/trivet status {environment.label}    remove it: bin/demo --down --name {environment.label}",
    )
    output.print(Text("\n".join(lines)))


def _set_variables(name: str, sensitive: Mapping[str, str]) -> None:
    variables = variables_for(name)
    for variable, value in {**ADMINISTRATOR, **sensitive}.items():
        variables.set(variable, value, sensitive=variable in sensitive)
