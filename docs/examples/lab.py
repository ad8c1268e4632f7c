# SPDX-License-Identifier: GPL-3.0-or-later
"""Take a lab through deploy, backup, resize and restore. As root: python lab.py demo/store."""

import sys

from trivet.api import Lab, measured
from trivet.api.types import RestoreRequest, State

shop = Lab("example").up("production", grid_machines=1)  # the grid machine stores the backups
shop.converge()
shop.deploy(sys.argv[1], listener=print)
next(report for report in shop.watch() if report.state is State.HEALTHY)

shop.db.query("CREATE TABLE notes (id INT PRIMARY KEY); INSERT INTO notes VALUES (1), (2)")
backup = shop.backup(keep="before-resize")

# Resize while the probe sends five read-only requests per second.
probe, _ = measured(shop.description, 5, lambda listener: shop.upscale("12", listener=listener), contract="pages")
print(f"{probe.total.failures} of {probe.total.requests} requests failed")

shop.db.query("DELETE FROM notes")
shop.restore(RestoreRequest(backup=backup.id, database=shop.db.name))
print("restored rows:", shop.db.query("SELECT COUNT(*) FROM notes"))
