# SPDX-License-Identifier: GPL-3.0-or-later
"""Order a certificate with lego."""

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
MAX_ERROR_CHARACTERS = 500
MIN_SECRET_LENGTH = 8


@dataclass(frozen=True, kw_only=True)
class Order:
    """The settings that the role ``acme`` writes.

    Attributes:
        directory: The certificate authority's directory URL. Empty in a lab without its own authority.
        ca_certificate: A PEM certificate that verifies that URL, instead of Debian's trust store.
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
        """Read the settings file. Raise ``AgentError`` if ACME is disabled or the file is invalid."""
        if not SETTINGS_FILE.default.exists():
            raise AgentError("ACME is not enabled in this environment: set acme_enabled and converge")
        try:
            settings = NODE_SETTINGS.checked(json.loads(SETTINGS_FILE.default.read_text(encoding="utf-8")))
        except ValueError as error:
            raise AgentError(f"{SETTINGS_FILE.default}: {error}") from error
        return cls(**known_keys(cls, settings))

    @property
    def subject(self) -> str:
        """Identifies the authority and the domains. A change requires a new certificate."""
        return " ".join([self.directory, *sorted(self.domains)])


def obtain(order: Order) -> str:
    """Order a certificate, and return it with its chain and key as PEM. Raise ``AgentError`` if lego fails.

    The authority identifies the account by its key, so lego needs no persistent state.
    """
    dns_variables = {name: str(value) for name, value in order.dns_environment.items()}
    environment = {"PATH": "/usr/local/bin:/usr/bin", **dns_variables}
    with tempfile.TemporaryDirectory() as name:
        directory = Path(name)
        keys = directory / "accounts" / urlsplit(order.directory).netloc.replace(":", "_") / order.email / "keys"
        keys.mkdir(parents=True)
        (keys / f"{order.email}.key").write_text(order.account_key, encoding="utf-8")
        if order.ca_certificate:
            (directory / "ca.pem").write_text(order.ca_certificate, encoding="utf-8")
            environment["LEGO_CA_CERTIFICATES"] = str(directory / "ca.pem")
        try:
            result = subprocess.run(
                _command(order, directory),
                env=environment,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                errors="replace",
                timeout=ORDER_SECONDS,
                check=False,
            )
        except subprocess.TimeoutExpired as error:
            raise AgentError(f"lego did not finish within {ORDER_SECONDS} s") from error
        if result.returncode != 0:
            raise AgentError(f"lego: {_reason(result.stdout + result.stderr, list(dns_variables.values()))}")
        (pem_file,) = directory.glob("certificates/*.pem")
        # An empty line would terminate the payload in HAProxy's runtime API.
        return "".join(f"{line}\n" for line in pem_file.read_text(encoding="utf-8").splitlines() if line)


def _command(order: Order, directory: Path) -> list[str]:
    # The web root is unused: HAProxy computes the challenge response.
    challenge = ["--http", f"--http.webroot={directory}"]
    if order.dns_provider:
        challenge = [
            f"--dns={order.dns_provider}",
            *(f"--dns.resolvers={resolver}" for resolver in order.dns_resolvers),
        ]
        challenge += [] if order.dns_wait else ["--dns.disable-cp"]
    account = [f"--server={order.directory}", f"--email={order.email}", "--accept-tos"]
    names = [f"--domains={domain}" for domain in order.domains]
    return ["lego", f"--path={directory}", "--key-type=ec256", "--pem", *account, *names, *challenge, "run"]


def _reason(output: str, secrets: list[str]) -> str:
    """Return lego's last line for alerts, with secrets masked. Some providers put their token into a logged URL."""
    last = output.strip().rpartition("\n")[2].strip()
    for secret in secrets:
        last = last.replace(secret, "…") if len(secret) >= MIN_SECRET_LENGTH else last
    return last[:MAX_ERROR_CHARACTERS]
