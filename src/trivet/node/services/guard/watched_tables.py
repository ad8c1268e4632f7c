# SPDX-License-Identifier: GPL-3.0-or-later
"""Read Magento's administrators, roles, integrations, triggers and embedded scripts."""

from __future__ import annotations

import html
import os
import re
import subprocess
import tempfile
from collections.abc import Iterator

from trivet.node.common.atomic import PRIVATE
from trivet.node.common.errors import AgentError
from trivet.node.common.memory_file import memory_file
from trivet.node.health.external import describe_exit
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.shell import client_options, relationships
from trivet.node.services.application.sql import Database
from trivet.node.services.guard.baseline import Item, digest, printable

QUERY_SECONDS = 60
MAX_DETAILS = 100_000
TRIGGER, SCRIPT = "trigger", "script"
TABLES = "SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = DATABASE()"
TRIGGERS = f"""
SELECT '{TRIGGER}', TRIGGER_NAME, CONCAT(TRIGGER_NAME, ' on ', EVENT_OBJECT_TABLE), ACTION_STATEMENT
  FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = DATABASE();
"""
# Each row has a kind, a key, a name, and then details or texts. The user_type of an integration is 1, that of an
# administrator 2. Magento recreates a user's row in authorization_role on every save, so that row's ID is not used.
ROWS = """
SELECT 'administrator', CONCAT('{prefix}', u.user_id),
       CONCAT(IFNULL(u.username, ''), ' ({prefix}admin_user ', u.user_id, ')'),
       CONCAT('name ', u.username), CONCAT('e-mail ', u.email), IF(u.is_active, 'active', NULL),
       CONCAT('role ', r.parent_id), CONCAT('permission ', p.resource_id)
  FROM `{prefix}admin_user` u
  LEFT JOIN `{prefix}authorization_role` r ON r.user_id = u.user_id AND r.user_type = '2'
  LEFT JOIN `{prefix}authorization_rule` p ON p.role_id = r.role_id AND p.permission = 'allow';
SELECT 'role', CONCAT('{prefix}', r.role_id),
       CONCAT(IFNULL(r.role_name, ''), ' ({prefix}authorization_role ', r.role_id, ')'),
       CONCAT('name ', r.role_name), CONCAT('parent ', NULLIF(r.parent_id, 0)), CONCAT('permission ', p.resource_id)
  FROM `{prefix}authorization_role` r
  LEFT JOIN `{prefix}authorization_rule` p ON p.role_id = r.role_id AND p.permission = 'allow'
 WHERE r.role_type <> 'U';
SELECT 'integration', CONCAT('{prefix}', i.integration_id),
       CONCAT(i.name, ' ({prefix}integration ', i.integration_id, ')'),
       CONCAT('name ', i.name), CONCAT('consumer ', i.consumer_id), IF(i.status = 1, 'active', NULL),
       CONCAT('endpoint ', NULLIF(SUBSTRING_INDEX(i.endpoint, '?', 1), '')),
       CONCAT('role ', NULLIF(r.parent_id, 0)), CONCAT('permission ', p.resource_id)
  FROM `{prefix}integration` i
  LEFT JOIN `{prefix}authorization_role` r ON r.user_id = i.integration_id AND r.user_type = '1'
  LEFT JOIN `{prefix}authorization_rule` p ON p.role_id = r.role_id AND p.permission = 'allow';
SELECT '{script}', CONCAT_WS(' ', '{prefix}config', scope, scope_id, path),
       CONCAT('in {prefix}core_config_data ', config_id, ' (', path, ')'), value
  FROM `{prefix}core_config_data` WHERE value <> '';
SELECT '{script}', CONCAT('{prefix}block ', block_id),
       CONCAT('in {prefix}cms_block ', block_id, ' (', identifier, ')'), content
  FROM `{prefix}cms_block`;
SELECT '{script}', CONCAT('{prefix}page ', page_id),
       CONCAT('in {prefix}cms_page ', page_id, ' (', IFNULL(identifier, ''), ')'),
       content, layout_update_xml, custom_layout_update_xml
  FROM `{prefix}cms_page`;
"""
_SCRIPTS = re.compile(
    r"""<script\b(?!\ type="application/ld\+json">) .*? (?:</script[\s/>]|\Z)
    | (?<=[\s/"']) on(?!line\b)[a-z]{3,30} \s*=\s* (?:"[^"]*|'[^']*|(?!&quot;)[^\s>]+)
    | (?<=") \s{0,9} javascript:(?!void\(0\);?") [^"]*
    | (?<=') \s{0,9} javascript: [^']*
    | (?<==) javascript: [^\s>]*""",
    re.IGNORECASE | re.DOTALL | re.VERBOSE,
)
_HOSTS = re.compile(r"""[:"'`=(](?:\\?/){2}(?:[^/\s"'@]{0,200}@)?([\w-]{1,63}\.[\w.-]{1,200})""")
_INDEXER_TOKENS = re.compile(
    r"""INSERT\ IGNORE\ INTO\ `\w+_cl` | (?:SET\ )?@entity_id\b | `\w+`(?!\s*\() | '\w*' | [\s\d();,.<=>!]+
    | \b(?:BEGIN|END|IF|THEN|NOT|AND|OR|NEW|OLD|VALUES|SELECT|FROM|WHERE|UNIX_TIMESTAMP|created_in|updated_in)\b""",
    re.IGNORECASE | re.VERBOSE,
)
_ENTITIES = re.compile(r"&(?:lt|gt|quot|amp|#0?39);")
_ESCAPES = {"n": "\n", "t": "\t", "0": "\0"}


def databases_of(active: Instance) -> list[Database]:
    """Return the applications' databases with their own logins. As root, a query could run a view's code."""
    endpoints = (item for app in active.together for item in relationships(app).values())
    writable = {item["path"]: item for item in endpoints if item["scheme"] == "mysql" and item["query"]["is_master"]}
    return [Database(name, "", client_options(item)) for name, item in writable.items()]


def scan(database: Database) -> dict[str, Item] | None:
    """Return the watched rows by key, or None if the database is not Magento's. Raise ``AgentError`` if incomplete."""
    tables = {name for (name,) in _rows(database, TABLES)}
    matches = (re.fullmatch(r"(\w*)core_config_data", name, re.ASCII) for name in sorted(tables))
    prefixes = [match[1] for match in matches if match and f"{match[1]}admin_user" in tables]
    if not prefixes:
        return None
    items: dict[str, Item] = {}
    count = 0
    statements = "".join(ROWS.format(prefix=prefix, script=SCRIPT) for prefix in prefixes) + TRIGGERS
    for kind, key, name, *values in _rows(database, statements):
        for detail in _details(kind, [value for value in values if value != "NULL"]):
            if (count := count + 1) > MAX_DETAILS:
                raise AgentError(f"more than {MAX_DETAILS} permissions and scripts")
            items.setdefault(f"{kind} {key}", Item(kind, name)).details.add(printable(detail))
    return items


def _details(kind: str, values: list[str]) -> Iterator[str]:
    for value in values:
        if kind == SCRIPT:
            yield from script_details(value)
        elif kind != TRIGGER:
            yield value
        elif not is_indexer_trigger(value):
            yield from _code_details(value)


def script_details(text: str) -> Iterator[str]:
    """Yield the checksums and hosts of the scripts in HTML. Page Builder stores HTML code with entities."""
    decoded = _ENTITIES.sub(lambda match: html.unescape(match[0]), text) if "&lt;" in text else text
    for variant in {text, decoded}:
        for match in _SCRIPTS.finditer(variant):
            yield from _code_details(match[0])


def _code_details(code: str) -> Iterator[str]:
    # An editor may change line endings and indentation.
    yield "checksum " + digest(re.sub(r"\s+", " ", code))
    yield from (f"host {match[1].lower()}" for match in _HOSTS.finditer(code))


def is_indexer_trigger(body: str) -> bool:
    """Return whether a trigger writes only to changelog tables, as those of Magento's Mview do. Names prove nothing."""
    return not _INDEXER_TOKENS.sub("", body)


def _rows(database: Database, statements: str) -> Iterator[list[str]]:
    """Stream the rows, so that only one is in memory."""
    with memory_file() as options, tempfile.TemporaryFile() as source:
        options.write(database.options.encode())
        # The client ignores an option file that everybody can write.
        os.fchmod(options.fileno(), PRIVATE)
        source.write(statements.encode())
        source.seek(0)
        argv = [
            *("timeout", str(QUERY_SECONDS), "mariadb", f"--defaults-file=/proc/self/fd/{options.fileno()}"),
            *("--batch", "--quick", "--skip-column-names", "--binary-mode", "--default-character-set=utf8mb4"),
            *("--max-allowed-packet=1G", "--", database.name),
        ]
        pipe = subprocess.PIPE
        with subprocess.Popen(argv, stdin=source, stdout=pipe, stderr=pipe, pass_fds=[options.fileno()]) as client:
            assert client.stdout is not None and client.stderr is not None
            for line in client.stdout:
                # An incomplete line means that the client has failed.
                if line.endswith(b"\n"):
                    yield [_unescape(value) for value in line[:-1].decode(errors="replace").split("\t")]
            error = client.stderr.read().decode(errors="replace").strip().rpartition("\n")[2]
    if client.returncode == 124:
        raise AgentError(f"no answer in {QUERY_SECONDS} s")
    if client.returncode:
        raise AgentError(error or describe_exit(client.returncode))


def _unescape(value: str) -> str:
    return re.sub(r"\\(.)", lambda match: _ESCAPES.get(match[1], match[1]), value)
