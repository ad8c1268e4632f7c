# SPDX-License-Identifier: GPL-3.0-or-later
"""Publish addresses to the local gdnsd, or to a DNS provider through RFC 2136 or a user-defined command."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.node.common.atomic import replace_file
from trivet.node.common.errors import AgentError
from trivet.node.health.external import describe_exit
from trivet.node.services.dns.settings import Settings
from trivet.node.specs.dns import ADDRESSES_FILE, GDNSD, RFC2136

UPDATE_SECONDS = 5
COMMAND_SECONDS = 30
FIRST_RETRY_SECONDS, MAX_RETRY_SECONDS = 2.0, 60.0
CONFIRM_SECONDS = COMMAND_SECONDS + 5.0
"""A new writer publishes again after this long, in case a slow update from the previous writer overwrote its own."""
REFRESH_SECONDS = 600.0
"""Periodic updates revert external changes, and reveal an invalid key before a failover needs it."""
MAX_ERROR_CHARACTERS = 300
MIN_SECRET_LENGTH = 8
HINTS = {
    "YXRRSET": "one of dns_names is a CNAME in that zone",
    "NOTAUTH": "check dns_zone, dns_key_name, dns_key_algorithm and dns_key_secret",
    "REFUSED": "allow the key to update the A records of dns_names",
}


@dataclass
class PublishSchedule:
    """Decides when the current writer publishes. Pure."""

    tried: tuple[str, ...] = ()
    written: tuple[str, ...] = ()
    failure: str = ""
    again: float = 0.0
    retry_seconds: float = FIRST_RETRY_SECONDS
    confirmed: bool = False

    def is_due(self, answers: tuple[str, ...], now: float) -> bool:
        """Return whether to publish now. Changes are due immediately, even after a failure; an empty set never is."""
        return bool(answers) and (answers != self.tried or now >= self.again)

    def record_attempt(self, answers: tuple[str, ...], failure: str, now: float) -> None:
        self.tried, self.failure = answers, failure
        if failure:
            self.again = now + self.retry_seconds
            self.retry_seconds = min(2 * self.retry_seconds, MAX_RETRY_SECONDS)
            return
        self.confirmed |= bool(self.written) and now >= self.again
        self.written, self.retry_seconds = answers, FIRST_RETRY_SECONDS
        self.again = now + (REFRESH_SECONDS if self.confirmed else CONFIRM_SECONDS)


def publish(settings: Settings, answers: Sequence[str]) -> None:
    """Replace the address records of the configured names.

    Raises:
        AgentError: the update failed. Secrets are removed from the message.
        OSError: gdnsd's address file cannot be written.
    """
    command_env = {name: str(value) for name, value in settings.command_environment.items()}
    secrets = [settings.key_secret, *command_env.values()]
    general, edge_records = settings.split_addresses(answers)
    if settings.publisher == GDNSD:
        # A zone reload takes milliseconds and drops no queries. gdnsd's extfile plugin takes over two seconds.
        by_suffix = {"": general} | {f".{name}": addresses for name, addresses in edge_records.items()}
        for suffix, addresses in by_suffix.items():
            records = "".join(f"@ A {address}\n" for address in addresses)
            replace_file(Path(f"{ADDRESSES_FILE.default}{suffix}"), records, 0o644, sync=False)
        failure = _run(["gdnsdctl", "-i", "reload-zones"], "", {}, UPDATE_SECONDS, [])
        failure = failure and f"gdnsdctl: {failure}"
    elif settings.publisher == RFC2136:
        # Use TCP to detect an unreachable server immediately. The key goes on standard input only.
        update = _nsupdate_script(settings, {**dict.fromkeys(settings.names, general), **edge_records})
        failure = _run(["nsupdate", "-v"], update, {}, UPDATE_SECONDS, secrets)
        hint = "".join(f"; {text}" for code, text in HINTS.items() if code in failure)
        failure = failure and f"nsupdate to {settings.server}: {failure}{hint}"
    else:
        payload = {
            "zone": settings.zone,
            "names": settings.names,
            "ttl_seconds": settings.ttl_seconds,
            "addresses": general,
            "left_out": [address for address in settings.addresses if address not in answers],
            **({"edge_names": edge_records} if edge_records else {}),
        }
        failure = _run(
            ["/bin/sh", "-ec", settings.command], f"{json.dumps(payload)}\n", command_env, COMMAND_SECONDS, secrets
        )
        failure = failure and f"dns_command: {failure}"
    if failure:
        raise AgentError(failure)


def _nsupdate_script(settings: Settings, by_name: Mapping[str, Sequence[str]]) -> str:
    """Build a single nsupdate message. The server applies it atomically, so a name always has an address."""
    lines = [
        f"server {settings.server} {settings.server_port}",
        f"key {settings.key_algorithm}:{settings.key_name} {settings.key_secret}",
        f"zone {settings.zone}.",
    ]
    for name, answers in by_name.items():
        # If the name is a CNAME, a server ignores the addresses and reports success (RFC 2136, 3.4.2.2).
        lines += [f"prereq nxrrset {name}. CNAME", f"update delete {name}. A"]
        lines += [f"update add {name}. {settings.ttl_seconds} A {address}" for address in answers]
    return "\n".join([*lines, "send", ""])


def _run(argv: list[str], text: str, variables: Mapping[str, str], seconds: float, secrets: Sequence[str]) -> str:
    """Run a program and return its error, empty on success. Kill its children, so that none can publish later."""
    environment = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "LC_ALL": "C.UTF-8", **variables}
    try:
        # Capture to a file: with a pipe, a child that keeps it open would block the read.
        with (
            tempfile.TemporaryFile() as output,
            subprocess.Popen(
                argv, stdin=subprocess.PIPE, stdout=output, stderr=output, env=environment, start_new_session=True
            ) as process,
        ):
            try:
                process.communicate(text.encode(), timeout=seconds)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
            output.seek(max(0, output.seek(0, os.SEEK_END) - 65536))
            message = output.read().decode(errors="replace")
    except subprocess.TimeoutExpired:
        return f"timed out after {seconds} s"
    except OSError as error:
        return f"{argv[0]}: {error.strerror}"
    if process.returncode == 0:
        return ""
    for secret in secrets:
        message = message.replace(secret, "…") if len(secret) >= MIN_SECRET_LENGTH else message
    return message.strip().rpartition("\n")[2].strip()[:MAX_ERROR_CHARACTERS] or describe_exit(process.returncode)
