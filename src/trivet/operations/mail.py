# SPDX-License-Identifier: GPL-3.0-or-later
"""Messages of the application: whether they leave the machines of an environment."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.ansible.secrets import write_vault
from trivet.machines.ansible.yaml_writer import Literal
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.release.runtime.mail import PASSWORD, PORT, RELAY, USER
from trivet.release.runtime.mail import blocked_port as blocked_port
from trivet.user_input import host, is_host, trimmed

PASSWORD_FILE = Path("group_vars/all/mail_password.yml")
"""Of an inventory folder: encrypted, and apart from the secrets that Trivet makes itself."""
SERVER = re.compile(
    r"(?i)(?:(?P<scheme>smtps?)://)?(?:\[(?P<literal>[^]]+)\]|(?P<host>[^:/]+))(?::(?P<port>[0-9]{1,5}))?/?"
)
TLS_PORT = 465
TAKEN = "taken"
NOT_SENT = "not sent"
WAIT_SECONDS = 30.0
ANSWER_SECONDS = 100.0


@dataclass(frozen=True, slots=True)
class Sent:
    """What became of a message.

    Attributes:
        node: that sent it.
        state: ``taken`` by the relay; ``waits`` on the node and is tried again; ``refused`` for good; ``not sent``.
        relay: that answered, with its address; empty where none did.
        said: its answer, or what went wrong.
    """

    node: str
    state: str
    relay: str
    said: str

    @property
    def ok(self) -> bool:
        """Whether the relay has it."""
        return self.state == TAKEN

    def to_dict(self) -> dict[str, Any]:
        """Plain data, ready for JSON."""
        return asdict(self)


def relay_variables(server: str, user: str = "") -> dict[str, Any]:
    """What an inventory says of a relay; nothing where none is named.

    Args:
        server: ``HOST`` or ``HOST:PORT``.
        user: to log in as; empty for none.

    Raises:
        InputError: it is no server, or there is a user and none to log in at.
    """
    if not server:
        if user:
            raise InputError(f"the mail user {user} needs a mail relay", "trivet init --help")
        return {}
    found = SERVER.fullmatch(trimmed(server))
    name = host(found["literal"] or found["host"]) if found else ""
    if found is None or not is_host(name) or "_" in name or not 0 < int(found["port"] or 1) < 65536:
        raise InputError(f"{server!r} is not a valid mail server: give HOST or HOST:PORT")
    port = int(found["port"] or (TLS_PORT if (found["scheme"] or "").lower() == "smtps" else 0))
    return {RELAY: name, **({PORT: port} if port else {}), **({USER: user.strip()} if user else {})}


def relay_user(variables: Mapping[str, Any]) -> str:
    """Who logs in at the relay that variables name; empty for nobody."""
    return str(variables.get(USER) or "")


def keep_password(environment: Environment, password: str) -> Path:
    """Encrypt the password of the relay's user into a file of the inventory folder; its path."""
    path = environment.inventory / PASSWORD_FILE
    write_vault(path, {PASSWORD: Literal(password)})
    return path


def send_test(environment: Environment, to: str, node: str = "") -> tuple[Sent, ...]:
    """Send a message from every machine of the application, and wait for the relay's answer.

    Args:
        to: an address of the operator's.
        node: this one alone.

    Raises:
        InputError: no relay is named, or there is no such node.
    """
    if not environment.variables.get(RELAY):
        raise InputError(
            f"no message leaves {environment.name}: its inventory names no relay",
            f"set {RELAY}, and run trivet converge {environment.label} (docs/how-to/mail.md)",
        )
    machines = [environment.node(node)] if node else list(environment.machines)
    with Nodes(environment) as nodes:
        return tuple(nodes.at_once(lambda one: _sent(nodes, one, to), machines))


def _sent(nodes: Nodes, node: Node, to: str) -> Sent:
    try:
        said = nodes.agent(node, "mail", "test", to, "--wait", f"{WAIT_SECONDS:.0f}", timeout=ANSWER_SECONDS)
    except RemoteError as error:
        return Sent(node.name, NOT_SENT, "", error.message)
    return Sent(node.name, said["state"], said["relay"], said["said"])
