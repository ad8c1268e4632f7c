# SPDX-License-Identifier: GPL-3.0-or-later
"""The columns of Magento's tables that the integrity check reads, and harmless signs of a break-in on a lab."""

from __future__ import annotations

import json
import uuid
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tests.failures.commands import incus, on
from trivet.node.services.application.instance import Instance
from trivet.node.services.guard.watched_tables import databases_of

CHECK = "trivet-agent integrity check"

COLUMNS = {
    "admin_user": "user_id INT PRIMARY KEY, username VARCHAR(40), email VARCHAR(128), is_active SMALLINT",
    "authorization_role": "role_id INT PRIMARY KEY, parent_id INT, role_type VARCHAR(1), user_id INT,"
    " user_type VARCHAR(16), role_name VARCHAR(50)",
    "authorization_rule": "role_id INT, resource_id VARCHAR(255), permission VARCHAR(10),"
    " PRIMARY KEY (role_id, resource_id)",
    "integration": "integration_id INT PRIMARY KEY, name VARCHAR(255), endpoint VARCHAR(255), status SMALLINT,"
    " consumer_id INT",
    "core_config_data": "config_id INT PRIMARY KEY, scope VARCHAR(8), scope_id INT, path VARCHAR(255), value TEXT",
    "cms_block": "block_id SMALLINT PRIMARY KEY, identifier VARCHAR(255), content MEDIUMTEXT",
    "cms_page": "page_id SMALLINT PRIMARY KEY, identifier VARCHAR(100), content MEDIUMTEXT, layout_update_xml TEXT,"
    " custom_layout_update_xml TEXT",
}


def create_tables(prefix: str) -> str:
    return "".join(f"CREATE TABLE {prefix}{name} ({columns}) CHARSET utf8mb3;" for name, columns in COLUMNS.items())


@contextmanager
def watched_shop(node: str) -> Iterator[Callable[[], str]]:
    """Give the demo shop Magento's tables, and take the baseline.

    Yield a function that adds an administrator, a script tag and a script file, and returns the marker in their names.
    """
    prefix, marker = "watched_", f"marker-{uuid.uuid4().hex[:8]}"
    file = f"/srv/shared/pub/media/{marker}.php"
    instance = Instance.from_dict(json.loads(on(node, "cat /etc/trivet/application/current/instance.json")))

    def sql(statements: str) -> None:
        incus("exec", node, "--", "mariadb", databases_of(instance)[0].name, "--execute", statements)

    def add_markers() -> str:
        sql(
            f"INSERT INTO {prefix}admin_user VALUES (1, '{marker}', NULL, 1);"
            f"INSERT INTO {prefix}cms_block VALUES (1, 'footer', '<script src=\"//{marker}.example/a.js\"></script>')"
        )
        on(node, f"echo marker >{file}")
        return marker

    try:
        sql(create_tables(prefix))
        on(node, f"{CHECK} && trivet-agent integrity accept --all")
        yield add_markers
    finally:
        sql(f"DROP TABLE IF EXISTS {', '.join(prefix + name for name in COLUMNS)}")
        on(node, f"rm --force {file} && trivet-agent integrity accept --all")
