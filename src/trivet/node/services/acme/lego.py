# SPDX-License-Identifier: GPL-3.0-or-later
"""One order of a certificate, by lego."""

from __future__ import annotations

import json
import subprocess
import tempfile
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from trivet.node.common.errors import AgentError
from trivet.node.health.formats import NODE_SETTINGS, known_keys
from trivet.node.specs.acme import SETTINGS_FILE

ORDER_SECONDS = 600
TOLD_CHARACTERS = 500
SHORTEST_SECRET = 8


@dataclass(frozen=True, kw_only=True)
class Order:
    """What role ``acme`` says.

    Attributes:
        directory: of the authority; empty in a lab that has none of its own.
        ca_certificate: PEM by which that one is known, in the place of Debian's.
    """

    directory: str
    email: str
    domains: list[str]
    ca_certificate: str
    dns_provider: str
    dns_resolvers: list[str]
    dns_wait: bool
    dns_environment: dict[str, object] = field(repr=False)
    account_key: str = field(repr=False)

    @classmethod
    def load(cls) -> Order:
        """Raises ``AgentError`` where the environment orders none."""
        if not SETTINGS_FILE.default.exists():
            raise AgentError("this environment orders no certificate: set acme_enabled and converge")
        try:
            settings = NODE_SETTINGS.checked(json.loads(SETTINGS_FILE.default.read_text(encoding="utf-8")))
        except ValueError as problem:
            raise AgentError(f"{SETTINGS_FILE.default}: {problem}") from problem
        return cls(**known_keys(cls, settings))

    @property
    def subject(self) -> str:
        """What a certificate is good for: another authority or another name needs a new one."""
        return " ".join([self.directory, *sorted(self.domains)])


def obtain(order: Order) -> str:
    """A new certificate, chain and key as PEM. The authority knows the account by its key, so lego keeps nothing.

    Raises:
        AgentError: with the reason that lego gives.
    """
    given = {name: str(value) for name, value in order.dns_environment.items()}
    environment = {"PATH": "/usr/local/bin:/usr/bin", **given}
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        keys = folder / "accounts" / urlsplit(order.directory).netloc.replace(":", "_") / order.email / "keys"
        keys.mkdir(parents=True)
        (keys / f"{order.email}.key").write_text(order.account_key, encoding="utf-8")
        if order.ca_certificate:
            (folder / "ca.pem").write_text(order.ca_certificate, encoding="utf-8")
            environment["LEGO_CA_CERTIFICATES"] = str(folder / "ca.pem")
        try:
            done = subprocess.run(
                _command(order, folder),
                env=environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
                timeout=ORDER_SECONDS,
                check=False,
            )
        except subprocess.TimeoutExpired as problem:
            raise AgentError(f"lego did not end within {ORDER_SECONDS} s") from problem
        if done.returncode != 0:
            raise AgentError(f"lego: {_reason(done.stdout + done.stderr, list(given.values()))}")
        (made,) = folder.glob("certificates/*.pem")
        # An empty line ends what HAProxy's runtime API is given.
        return "".join(f"{line}\n" for line in made.read_text(encoding="utf-8").splitlines() if line)


def _command(order: Order, folder: Path) -> list[str]:
    # Nobody reads the web root: HAProxy works the answer out.
    challenge = ["--http", f"--http.webroot={folder}"]
    if order.dns_provider:
        challenge = [f"--dns={order.dns_provider}", *(f"--dns.resolvers={one}" for one in order.dns_resolvers)]
        challenge += [] if order.dns_wait else ["--dns.disable-cp"]
    account = [f"--server={order.directory}", f"--email={order.email}", "--accept-tos"]
    names = [f"--domains={domain}" for domain in order.domains]
    return ["lego", f"--path={folder}", "--key-type=ec256", "--pem", *account, *names, *challenge, "run"]


def _reason(output: str, secrets: list[str]) -> str:
    """Its last line, which goes into alerts. Some providers have their token in the address that they complain of."""
    last = output.strip().rpartition("\n")[2].strip()
    for secret in secrets:
        last = last.replace(secret, "…") if len(secret) >= SHORTEST_SECRET else last
    return last[:TOLD_CHARACTERS]
