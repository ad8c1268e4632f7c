# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the test's module to a real Magento, change it, and read what the shop has of it."""

from __future__ import annotations

import re
import shutil
import uuid
from pathlib import Path

from tests.deploying import edit
from tests.magento.lab import ShopLab
from trivet.node.specs.magento import CONFIG_FILE
from trivet.operations.new_inventory import EnvironmentKind
from trivet.release.project import check

HERE = Path(__file__).parent
MODULE, TABLE = "app/code/Trivet/Acceptance", "trivet_acceptance"
GATEWAYS = range(EnvironmentKind.PRODUCTION.node_count)


def root_of(repository: Path) -> Path:
    project = check(repository)
    shops = [
        item for item in project.applications if item.name in project.packages and project.packages[item.name].product
    ]
    assert shops, f"{repository} is not a Magento"
    return repository / shops[0].root.strip("/")


def add_module(repository: Path) -> None:
    root = root_of(repository)
    shutil.copytree(HERE / "module", root / MODULE)
    if (config := root / CONFIG_FILE).is_file():
        modules = r"""['"]modules['"]\s*=>\s*(\[|array\s*\()"""
        text, count = re.subn(modules, r"\g<0>\n        'Trivet_Acceptance' => 1,", config.read_text(), count=1)
        assert count, f"{CONFIG_FILE} lists no modules"
        # It may be a link that leads out of the copy.
        config.unlink()
        config.write_text(text)


def table(lab: ShopLab) -> str:
    """Return the name of the test's table, with the shop's table prefix."""
    return lab.sql(f"SHOW TABLES LIKE '%{TABLE}'")[0]


def count(lab: ShopLab, kind: str) -> int:
    return int(lab.sql(f"SELECT COUNT(*) FROM {table(lab)} WHERE kind = '{kind}'")[0])


def add_schema_change(lab: ShopLab, number: int) -> None:
    """Add a column and a patch that fills it. They are numbered, because a kept lab has those of earlier runs."""
    module = root_of(lab.project) / MODULE
    column = f'<column xsi:type="varchar" name="note_{number}" length="64" nullable="true" comment="Note"/>'
    edit(module / "etc/db_schema.xml", "<!-- further columns -->", f"{column}\n        <!-- further columns -->")
    patch = module / f"Setup/Patch/Data/FillColumn{number}.php"
    patch.parent.mkdir(parents=True, exist_ok=True)
    patch.write_text((HERE / "FillColumn.php").read_text().replace("NUMBER", str(number)))


def change_template(lab: ShopLab) -> str:
    marker = f"trivet-marker-{uuid.uuid4().hex}"
    (root_of(lab.project) / MODULE / "view/frontend/templates/marker.phtml").write_text(f"<p>{marker}</p>\n")
    return marker


def markers(lab: ShopLab) -> set[str]:
    """Return the markers that the home page shows at the gateway addresses."""
    return {re.findall(r"trivet-marker-\w+", lab.request("/", gateway=gateway).text)[0] for gateway in GATEWAYS}
