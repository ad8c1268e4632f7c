# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes the addresses into a zone: that of this node's gdnsd, or a provider's by RFC 2136 or the user's command."""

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
from trivet.node.health.external import silent_end
from trivet.node.services.dns.settings import Settings
from trivet.node.specs.dns import ADDRESSES_FILE, GDNSD, RFC2136

UPDATE_SECONDS = 5
COMMAND_SECONDS = 30
FIRST_RETRY_SECONDS, LAST_RETRY_SECONDS = 2.0, 60.0
CONFIRM_SECONDS = COMMAND_SECONDS + 5.0
"""A new writer writes once more after so long: a slow write of the one before it may have come last."""
REFRESH_SECONDS = 600.0
"""Undoes what somebody else has changed, and shows a key that is no longer good before it is needed."""
TOLD_CHARACTERS = 300
SHORTEST_SECRET = 8
HINTS = {
    "YXRRSET": "one of dns_names is a CNAME there",
    "NOTAUTH": "check dns_zone, dns_key_name, dns_key_algorithm and dns_key_secret",
    "REFUSED": "allow the key to update the A records of dns_names",
}


@dataclass
class Pace:
    """When a node writes, from the moment that it is chosen. Pure."""

    tried: tuple[str, ...] = ()
    written: tuple[str, ...] = ()
    failure: str = ""
    again: float = 0.0
    retry_seconds: float = FIRST_RETRY_SECONDS
    confirmed: bool = False

    def is_due(self, answers: tuple[str, ...], now: float) -> bool:
        """Other addresses are written at once, also after a failure; none at all never."""
        return bool(answers) and (answers != self.tried or now >= self.again)

    def note(self, answers: tuple[str, ...], failure: str, now: float) -> None:
        """An attempt has ended."""
        self.tried, self.failure = answers, failure
        if failure:
            self.again = now + self.retry_seconds
            self.retry_seconds = min(2 * self.retry_seconds, LAST_RETRY_SECONDS)
            return
        self.confirmed |= bool(self.written) and now >= self.again
        self.written, self.retry_seconds = answers, FIRST_RETRY_SECONDS
        self.again = now + (REFRESH_SECONDS if self.confirmed else CONFIRM_SECONDS)


def publish(settings: Settings, answers: Sequence[str]) -> None:
    """Give the names these addresses and no others.

    Raises:
        AgentError: with the reason, which has no secret in it.
        OSError: the file for gdnsd cannot be written.
    """
    given = {name: str(value) for name, value in settings.command_environment.items()}
    secrets = [settings.key_secret, *given.values()]
    general, of_edges = settings.divided(answers)
    if settings.publisher == GDNSD:
        # A reload of the zone takes milliseconds and loses no query. gdnsd's plugin extfile takes over two seconds.
        for end, addresses in (("", general), *((f".{name}", found) for name, found in of_edges.items())):
            records = "".join(f"@ A {address}\n" for address in addresses)
            replace_file(Path(f"{ADDRESSES_FILE.default}{end}"), records, 0o644, sync=False)
        failure = _run(["gdnsdctl", "-i", "reload-zones"], "", {}, UPDATE_SECONDS, [])
        failure = failure and f"gdnsdctl: {failure}"
    elif settings.publisher == RFC2136:
        # By TCP: a server that is away is noticed at once. The key is in no file and no argument.
        update = _update(settings, {**dict.fromkeys(settings.names, general), **of_edges})
        failure = _run(["nsupdate", "-v"], update, {}, UPDATE_SECONDS, secrets)
        hint = "".join(f"; {words}" for code, words in HINTS.items() if code in failure)
        failure = failure and f"nsupdate to {settings.server}: {failure}{hint}"
    else:
        wanted = {
            "zone": settings.zone,
            "names": settings.names,
            "ttl_seconds": settings.ttl_seconds,
            "addresses": general,
            "left_out": [address for address in settings.addresses if address not in answers],
            **({"edge_names": of_edges} if of_edges else {}),
        }
        failure = _run(["/bin/sh", "-ec", settings.command], f"{json.dumps(wanted)}\n", given, COMMAND_SECONDS, secrets)
        failure = failure and f"dns_command: {failure}"
    if failure:
        raise AgentError(failure)


def _update(settings: Settings, by_name: Mapping[str, Sequence[str]]) -> str:
    """One message, which a server applies whole or not at all: a name is never without an address."""
    lines = [
        f"server {settings.server} {settings.server_port}",
        f"key {settings.key_algorithm}:{settings.key_name} {settings.key_secret}",
        f"zone {settings.zone}.",
    ]
    for name, answers in by_name.items():
        # Beside a CNAME a server drops the addresses, and calls that a success (RFC 2136, 3.4.2.2).
        lines += [f"prereq nxrrset {name}. CNAME", f"update delete {name}. A"]
        lines += [f"update add {name}. {settings.ttl_seconds} A {address}" for address in answers]
    return "\n".join([*lines, "send", ""])


def _run(words: list[str], text: str, variables: Mapping[str, str], seconds: float, secrets: Sequence[str]) -> str:
    """Why a program failed; empty when it did not. Nothing that it has started outlives it, to write later."""
    environment = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin", "LC_ALL": "C.UTF-8", **variables}
    try:
        # A file, since a child that keeps a pipe open would be waited for.
        with (
            tempfile.TemporaryFile() as output,
            subprocess.Popen(
                words, stdin=subprocess.PIPE, stdout=output, stderr=output, env=environment, start_new_session=True
            ) as process,
        ):
            try:
                process.communicate(text.encode(), timeout=seconds)
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
            output.seek(max(0, output.seek(0, os.SEEK_END) - 65536))
            said = output.read().decode(errors="replace")
    except subprocess.TimeoutExpired:
        return f"did not end within {seconds} s"
    except OSError as problem:
        return f"{words[0]}: {problem.strerror}"
    if process.returncode == 0:
        return ""
    for secret in secrets:
        said = said.replace(secret, "…") if len(secret) >= SHORTEST_SECRET else said
    return said.strip().rpartition("\n")[2].strip()[:TOLD_CHARACTERS] or silent_end(process.returncode)
