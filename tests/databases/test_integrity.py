# SPDX-License-Identifier: GPL-3.0-or-later
"""The queries of the integrity check, on a real server."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.databases.conftest import Server, servers
from tests.watched_tables import create_tables
from trivet.node.common.errors import AgentError
from trivet.node.services.application.sql import Database
from trivet.node.services.guard import watched_tables
from trivet.node.services.guard.baseline import Baseline

ROWS = """
INSERT INTO m_admin_user VALUES (1, 'anna', 'anna@example.org', 1);
INSERT INTO m_authorization_role VALUES (1, 0, 'G', 0, '2', 'All'), (2, 0, 'G', 0, '2', 'Editors'),
    (3, 2, 'U', 1, '2', 'A');
INSERT INTO m_authorization_rule VALUES (1, 'all', 'allow'), (2, 'all', 'deny');
INSERT INTO m_core_config_data VALUES (1, 'default', 0, 'design/head/includes', NULL);
INSERT INTO m_cms_block VALUES (1, 'footer', 'Text <script>\\nknown()</script>');
INSERT INTO m_cms_page VALUES (1, 'home', 'Text', NULL, NULL);
CREATE TABLE price_cl (entity_id INT);
"""
TAG = '<script src="https://marker.example/a.js"></script>'
TRIGGER = "CREATE TRIGGER trg_m_cms_page_after_update AFTER UPDATE ON m_cms_page FOR EACH ROW"
STEPS = {
    "UPDATE m_cms_block SET content = CONCAT('Größe\\t\\\\\\0\\r\\n', content, REPEAT('<p>Text</p>', 50000))": "",
    "UPDATE m_authorization_role SET role_id = 4 WHERE role_id = 3": "",
    f"{TRIGGER} INSERT IGNORE INTO `price_cl` (`entity_id`) VALUES (NEW.`page_id`)": "",
    f"{TRIGGER.replace('CREATE', 'CREATE OR REPLACE')} SET @marker = 1": (
        "new trigger trg_m_cms_page_after_update on m_cms_page: checksum"
    ),
    "INSERT INTO m_admin_user VALUES (2, 'b\\t\\n`ü', NULL, 1);"
    "INSERT INTO m_authorization_role VALUES (5, 1, 'U', 2, '2', 'B')": (
        r"new administrator b\t\n`ü (m_admin_user 2): active, name b\t\n`ü, role 1"
    ),
    "UPDATE m_admin_user SET email = 'marker@example.org' WHERE user_id = 1": (
        "changed administrator anna (m_admin_user 1): e-mail marker@example.org"
    ),
    "UPDATE m_authorization_role SET parent_id = 1 WHERE role_id = 4": (
        "changed administrator anna (m_admin_user 1): role 1"
    ),
    "UPDATE m_authorization_rule SET permission = 'allow'": (
        "changed role Editors (m_authorization_role 2): permission all"
    ),
    "INSERT INTO m_integration VALUES (1, 'erp', 'https://marker.example/?secret', 0, NULL);"
    "INSERT INTO m_authorization_role VALUES (6, 0, 'U', 1, '1', 'I');"
    "INSERT INTO m_authorization_rule VALUES (6, 'all', 'allow')": (
        "new integration erp (m_integration 1): endpoint https://marker.example/, name erp, permission all"
    ),
    f"UPDATE m_core_config_data SET value = '{TAG}'": (
        "new script in m_core_config_data 1 (design/head/includes): host marker.example, checksum"
    ),
    f"UPDATE m_cms_block SET content = CONCAT(content, '{TAG}')": (
        "changed script in m_cms_block 1 (footer): host marker.example, checksum"
    ),
    "UPDATE m_cms_page SET content = '&lt;script&gt;marker()&lt;/script&gt;'": (
        "new script in m_cms_page 1 (home): checksum"
    ),
}


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with servers(tmp_path_factory.mktemp("integrity")) as begin:
        yield begin("server")


def create(server: Server, name: str, statements: str) -> Database:
    """Create a database, and a user who has only that one."""
    server.ask(f"CREATE USER {name}@localhost; GRANT ALL ON {name}.* TO {name}@localhost")
    server.ask(f"CREATE DATABASE {name}; USE {name}; {statements}")
    return Database(name, "", f"[client]\nuser={name}\nsocket={server.socket}\n")


@pytest.mark.parametrize("prefix", ["", "m_"])
def test_each_step_is_one_change_or_none(server: Server, prefix: str) -> None:
    def prefixed(text: str) -> str:
        return re.sub(r"\bm_", prefix, text)

    database, state = create(server, f"{prefix}shop", create_tables(prefix) + prefixed(ROWS)), Baseline()

    def changes() -> list[str]:
        items = watched_tables.scan(database)
        assert items
        found = state.compare("shop", items, 0.0, is_first=not state.seen)
        return [re.sub(r"(?<=checksum) \w+", "", change["description"]) for change in found]

    assert changes() == []
    for statements, expected in STEPS.items():
        server.ask(f"USE {database.name}; {prefixed(statements)}")
        assert changes() == ([prefixed(expected)] if expected else []), statements


def test_other_applications_are_skipped(server: Server) -> None:
    assert watched_tables.scan(create(server, "other", "CREATE TABLE admin_user (id INT)")) is None


def test_a_failed_query_is_an_error(server: Server) -> None:
    with pytest.raises(AgentError, match="cms_page"):
        watched_tables.scan(create(server, "broken", create_tables("") + "DROP TABLE cms_page"))
