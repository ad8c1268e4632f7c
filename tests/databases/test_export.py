# SPDX-License-Identifier: GPL-3.0-or-later
"""The SQL of an export, from a real server and imported by an account without special privileges."""

from __future__ import annotations

import io

import pytest

from tests.databases.conftest import Begin, Scratch
from tests.scratch.test_sync import PRODUCTION, RULES, SHOP
from trivet.changes.sync.export import write_database
from trivet.errors import InputError
from trivet.release.project.cleaning import FILE, preset, read_cleaning
from trivet.release.project.findings import Report
from trivet.release.project.reader import read

SECRETS = """
INSERT INTO core_config_data (path, value) VALUES ('erp/api/login', '0:3:SEEDEDAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=='),
 ('erp/api/pwd', 'SEEDED'), ('erp/api/pass', 'SEEDED'), ('erp/api/api_key_sandbox', 'SEEDED'),
 ('erp/api/client_secret', 'SEEDED'), ('payment/bank/iban', 'SEEDED'), ('admin/security/use_form_key', '0');
CREATE TABLE flag (flag_code VARCHAR(99), flag_data TEXT);
INSERT INTO flag VALUES ('system_config_snapshot', 'SEEDED');
CREATE TABLE authorization_role (role_type CHAR(1), role_name VARCHAR(99));
INSERT INTO authorization_role VALUES ('G', 'Administrators'), ('U', 'SEEDED');
CREATE TABLE erp_login (token VARCHAR(99)); INSERT INTO erp_login VALUES ('SEEDED');
"""


def test_export_has_no_addresses_secrets_or_definers(begin: Begin) -> None:
    server, sql, report = Scratch(begin("server")), io.BytesIO(), Report()
    server.sql("CREATE DATABASE data CHARACTER SET utf8mb4; CREATE DATABASE laptop")
    server.sql(SHOP + PRODUCTION + SECRETS + "DROP TRIGGER count_notes", "data")
    with pytest.raises(InputError, match="still contains e-mail addresses"):
        write_database(server, "", preset("magento"), sql, print)
    assert sql.getvalue() == b""
    server.sql(SECRETS.partition("CREATE")[0].replace(", ('admin/security/use_form_key', '0')", ""), "data")
    rules = read_cleaning(read(f"{RULES}  keep: {{erp_login: all}}\n".encode(), FILE, report), report)
    assert rules is not None and not report.errors
    trigger = "CREATE TRIGGER noted AFTER INSERT ON shop_note FOR EACH ROW SET @notes = 1;\n"
    write_database(server, f"ALTER DATABASE `gone` CHARACTER SET latin1 ;\n{trigger}", rules, sql, print)
    text = sql.getvalue().decode()
    assert [word for word in ("SEEDED", "kunden.de", "@shop.de", "Müller", "DEFINER=") if word in text] == []
    server.sql("CREATE USER developer@localhost; GRANT ALL ON laptop.* TO developer@localhost")
    server.run(["mariadb", "--user=developer", "laptop"], stdin=text)
    assert server.sql("SELECT COUNT(*) FROM customers; SELECT role_name FROM authorization_role", "laptop").split() == [
        "2000",
        "Administrators",
    ]
    assert server.sql("SELECT path FROM core_config_data ORDER BY path", "laptop").split() == [
        "admin/security/use_form_key",
        "general/store/name",
    ]
    assert server.sql("SHOW TRIGGERS", "laptop").startswith("noted\t")
