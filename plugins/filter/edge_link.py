# SPDX-License-Identifier: GPL-3.0-or-later
"""The filter ``trivet.commerce.edge_link``: a secret → the certificate by which nodes and edges know one another."""

from __future__ import annotations

import hmac
from datetime import UTC, datetime

from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

DOCUMENTATION = r"""
name: edge_link
short_description: The certificate of the link between nodes and edges
version_added: 0.2.0
author: Trivet
description:
  - Both ends show it, and trust no other.
  - It follows from the secret of the environment, byte for byte, and does not end.
options:
  _input:
    description: C(trivet_secrets.edge_secret).
    type: str
    required: true
"""

EXAMPLES = r"""
content: "{{ trivet_secrets.edge_secret | trivet.commerce.edge_link }}"
"""

RETURN = r"""
_value:
  description: Certificate and key, as PEM.
  type: str
"""


def edge_link(secret: str) -> str:
    """By Ed25519, whose signatures need no chance."""
    # Not at the head: ansible-test reads plugins where this library is not installed.
    from cryptography import x509
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

    host = module("trivet.node.specs.edge").LINK_NAME.default
    key = Ed25519PrivateKey.from_private_bytes(hmac.digest(secret.encode(), b"trivet edge link", "sha256"))
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, host)])
    # RFC 5280, 4.1.2.5: this date means none.
    begins, ends = datetime(2020, 1, 1, tzinfo=UTC), datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)
    unsigned = x509.CertificateBuilder(name, name, key.public_key(), 1, begins, ends)
    certificate = unsigned.add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), False).sign(key, None)
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return (certificate.public_bytes(Encoding.PEM) + private).decode()


class FilterModule:
    """What Ansible looks for."""

    def filters(self) -> dict[str, object]:
        """The filter by its name."""
        return {"edge_link": edge_link}
