# SPDX-License-Identifier: GPL-3.0-or-later
"""Write a sanitized database or mount for use outside Trivet, such as on a developer's machine."""

from __future__ import annotations

import re
import tarfile
import zlib

from trivet.changes.sync.dumps import without_definers
from trivet.changes.sync.email_scan import has_address_in_name
from trivet.changes.sync.plan import DEFAULT_MOUNTS
from trivet.changes.sync.prefix import prefixes, with_prefixes
from trivet.changes.sync.preserved_data import ALL, NO_CHECKS, discard_rows_sql, settings_sql
from trivet.changes.sync.run import DATA, DUMP
from trivet.changes.sync.sanitize import STATEMENT_SECONDS, LogFunction, check_addresses, sanitize, schema_of
from trivet.changes.sync.schema import Schema
from trivet.changes.sync.statements import columns_without_rule
from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.application import ApplicationClient
from trivet.machines.app_access.streams import Sink, stream_output
from trivet.machines.scratch import ScratchDatabase
from trivet.node.common.sql import identifier, literal
from trivet.node.magento.database import CONFIG_TABLE
from trivet.release.project.cleaning import FILE, Rules, preset
from trivet.release.runtime.private import MEDIA, SCRIPTS_AND_DUMPS

ENCRYPTED = "^[0-9]+:[0-9]+:([^:]+:)?[A-Za-z0-9+/]{11,}=*$"
"""Matches a value that any of Magento's ciphers has encrypted."""
SECRET_PATH = (
    "(?i)(passw(or)?d|passphrase|pass(?![a-z])|pwd|secret|token|key(?!word)|salt|signature|credential)"
    "(?![^/]*_(length|lifetime|period|template|protection_type|reset_requests)$)[^/]*$"
)
"""Matches a path whose last part names a secret, except for policies such as ``minimum_password_length``."""
MAGENTO_SECRETS = (
    (
        CONFIG_TABLE,
        f"value REGEXP {literal(ENCRYPTED)} OR (path REGEXP {literal(SECRET_PATH)} AND CHAR_LENGTH(value) > 1)",
    ),
    # A copy of the settings in env.php.
    ("flag", "flag_code = 'system_config_snapshot'"),
    # These rows repeat the administrators' names.
    ("authorization_role", "role_type = 'U'"),
)
"""The rows that no export contains, as (table without its prefix, condition)."""
GZIP_WINDOW = 16 + zlib.MAX_WBITS


def write_database(server: ScratchDatabase, triggers: str, rules: Rules, target: Sink, log: LogFunction) -> None:
    """Sanitize the scratch server's copy of a database, and then write it as SQL.

    Raises:
        InputError: A rule does not match the database, or e-mail addresses remain. Nothing was written.
    """
    schema = schema_of(server, DATA)
    rules = with_prefixes(rules, schema)
    # First, because sanitizing may change the columns that select these rows.
    server.sql("; ".join([NO_CHECKS, *_secret_removals(rules, schema)]), DATA, timeout=STATEMENT_SECONDS)
    sanitize(server, DATA, rules, log)
    log(f"checked {check_addresses(server, DATA, rules)} columns: no e-mail addresses remain")
    if unruled := columns_without_rule(rules, schema):
        log(f"W: these columns look personal, but have no rule in {FILE}: {', '.join(unruled)}")
    if settings := {path: value for path, value in rules.settings.items() if "{url}" not in value}:
        server.sql(settings_sql(settings, "", schema), DATA)
    with server.stream([*DUMP, "--skip-triggers", DATA]) as process:
        assert process.stdout is not None
        for line in without_definers(process.stdout):
            target.write(line)
    # mariadb-dump names the source database around a trigger that was created under another collation.
    target.write(re.sub(r"(?m)^ALTER DATABASE .*\n", "", triggers).encode())


def _secret_removals(rules: Rules, schema: Schema) -> list[str]:
    """Return SQL that deletes Magento's secrets, and the rows that a sync would replace with the target's."""
    statements = [
        f"DELETE FROM {identifier(prefix + table)} WHERE {condition}"
        for prefix in prefixes(schema)
        for table, condition in MAGENTO_SECRETS
        if prefix + table in schema
    ]
    for table, (rule, place) in rules.kept.items():
        # The preset's complete tables hold the admin roles, without which no administrator can be created.
        if table in schema and not (rule == ALL and place.optional):
            statements.append(discard_rows_sql(table, "TRUE" if rule == ALL else rule))
    return statements


class _Gzip:
    """Compresses into a sink. Without :meth:`finish` the stream is invalid, so readers notice a failure."""

    def __init__(self, target: Sink) -> None:
        self._target = target
        self._compressor = zlib.compressobj(zlib.Z_BEST_SPEED, wbits=GZIP_WINDOW)

    def write(self, block: bytes) -> int:
        self._target.write(self._compressor.compress(block))
        return len(block)

    def finish(self) -> None:
        self._target.write(self._compressor.flush())


def write_mount(client: ApplicationClient, mount: str, rules: Rules, target: Sink) -> int:
    """Write a mount's public files as a gzipped tar archive, and return their number.

    Args:
        mount: One of the mounts that the rules name; empty for the first.
    """
    mounts = rules.mounts or DEFAULT_MOUNTS
    if mount and mount not in mounts:
        raise InputError(
            f"{mount} is not exported; available: {', '.join(mounts)}", f"add it to media.mounts in {FILE}"
        )
    directory = client.mount_path(mount or mounts[0])
    excluded = list(rules.left_out)
    if directory.endswith(f"/{MEDIA}"):
        excluded += preset("magento").left_out
    options = ["--hard-dereference", "--warning=no-file-changed", *(f"--exclude={pattern}" for pattern in excluded)]
    command = client.shell(["tar", "--create", *options, "--directory", directory, "."], terminal=False)
    compressed, count = _Gzip(target), 0
    # tar exits with 1 if a file changes while it is read.
    with stream_output(command, f"{directory} of {client.node.name}", success_codes=(0, 1)) as stream:
        try:
            with (
                tarfile.open(fileobj=stream, mode="r|") as source,
                tarfile.open(fileobj=compressed, mode="w|", format=tarfile.PAX_FORMAT) as archive,  # type: ignore[call-overload]
            ):
                for member in source:
                    if (member.isfile() or member.isdir()) and _is_public(member.name, rules):
                        archive.addfile(member, source.extractfile(member) if member.isfile() else None)
                        count += member.isfile()
                # tarfile stops at the first of the two closing blocks, but also at the end of truncated input.
                assert source.fileobj is not None
                if source.fileobj.read(tarfile.BLOCKSIZE) != bytes(tarfile.BLOCKSIZE):
                    raise tarfile.ReadError("the archive is incomplete")
        except tarfile.TarError as error:
            raise RemoteError(f"{directory} of {client.node.name} cannot be read: {error}") from error
    compressed.finish()
    return count


def _is_public(name: str, rules: Rules) -> bool:
    is_denied = re.search(SCRIPTS_AND_DUMPS.replace(r"\z", r"\Z"), name, re.IGNORECASE)
    return not (is_denied or has_address_in_name(name, rules.addresses))
