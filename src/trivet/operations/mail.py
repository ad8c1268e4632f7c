# SPDX-License-Identifier: GPL-3.0-or-later
"""Configure the mail relay, and send test mail."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.ansible.secrets import write_vault
from trivet.machines.ansible.yaml_writer import Literal
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.operations.serializable import Serializable
from trivet.release.runtime.mail import PASSWORD, PORT, RELAY, USER
from trivet.release.runtime.mail import blocked_port as blocked_port
from trivet.user_input import host, is_host, trim_pasted

PASSWORD_FILE = Path("group_vars/all/mail_password.yml")
"""Relative to the inventory directory. Encrypted, and separate from the secrets that Trivet generates."""
SERVER = re.compile(
    r"(?i)(?:(?P<scheme>smtps?)://)?(?:\[(?P<literal>[^]]+)\]|(?P<host>[^:/]+))(?::(?P<port>[0-9]{1,5}))?/?"
)
TLS_PORT = 465
TAKEN = "taken"
NOT_SENT = "not sent"
WAIT_SECONDS = 30.0
TIMEOUT_SECONDS = 100.0


@dataclass(frozen=True, slots=True)
class SentMail(Serializable):
    """The delivery status of a test message.

    Attributes:
        node: The sender.
        state: ``taken`` (accepted), ``waits`` (deferred), ``refused`` (rejected permanently) or ``not sent``.
        relay: The name and address of the relay that responded, if any.
        said: The relay's response, or the error.
    """

    node: str
    state: str
    relay: str
    said: str

    @property
    def ok(self) -> bool:
        """Whether the relay accepted the message."""
        return self.state == TAKEN


def relay_variables(server: str, user: str = "") -> dict[str, Any]:
    """Return the inventory variables for a relay given as ``HOST`` or ``HOST:PORT``, or none for an empty string."""
    if not server:
        if user:
            raise InputError(f"the mail user {user} needs a mail relay", "trivet init --help")
        return {}
    match = SERVER.fullmatch(trim_pasted(server))
    name = host(match["literal"] or match["host"]) if match else ""
    if match is None or not is_host(name) or "_" in name or not 0 < int(match["port"] or 1) < 65536:
        raise InputError(f"{server!r} is not a valid mail server: use HOST or HOST:PORT")
    port = int(match["port"] or (TLS_PORT if (match["scheme"] or "").lower() == "smtps" else 0))
    return {RELAY: name, **({PORT: port} if port else {}), **({USER: user.strip()} if user else {})}


def relay_user(variables: Mapping[str, Any]) -> str:
    """Return the relay's user, or an empty string."""
    return str(variables.get(USER) or "")


def store_password(environment: Environment, password: str) -> Path:
    """Write the relay's password to an encrypted file in the inventory, and return its path."""
    path = environment.inventory / PASSWORD_FILE
    write_vault(path, {PASSWORD: Literal(password)})
    return path


def send_test(environment: Environment, to: str, node: str = "") -> tuple[SentMail, ...]:
    """Send a message from every machine, or only from ``node``, and wait for the relay's responses."""
    if not environment.variables.get(RELAY):
        raise InputError(
            f"{environment.name} cannot send mail: its inventory has no relay",
            f"set {RELAY}, and run trivet converge {environment.label} (docs/how-to/mail.md)",
        )
    machines = [environment.node(node)] if node else list(environment.machines)
    with Nodes(environment) as nodes:
        return tuple(nodes.in_parallel(lambda machine: _send_from(nodes, machine, to), machines))


def _send_from(nodes: Nodes, node: Node, to: str) -> SentMail:
    try:
        response = nodes.agent(node, "mail", "test", to, "--wait", f"{WAIT_SECONDS:.0f}", timeout=TIMEOUT_SECONDS)
    except RemoteError as error:
        return SentMail(node.name, NOT_SENT, "", error.message)
    return SentMail(node.name, response["state"], response["relay"], response["said"])
