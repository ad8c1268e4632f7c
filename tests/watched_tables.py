# SPDX-License-Identifier: GPL-3.0-or-later
"""The columns of Magento's tables that the integrity check reads."""

from __future__ import annotations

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
