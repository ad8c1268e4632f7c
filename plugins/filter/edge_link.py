# SPDX-License-Identifier: GPL-3.0-or-later
"""Filter that derives the mutual TLS certificate of nodes and edges from a secret."""

from __future__ import annotations

import hmac
from datetime import UTC, datetime

from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

DOCUMENTATION = r"""
name: edge_link
short_description: Derive the mutual TLS certificate of nodes and edges
version_added: 0.3.0
author: Trivet
description:
  - Both ends present this certificate and trust no other.
  - The same secret always gives the same certificate, which never expires.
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
  description: The certificate and key in PEM format.
  type: str
"""


def edge_link(secret: str) -> str:
    """Return the certificate and key. Ed25519 signatures are deterministic, so the result is reproducible."""
    # Imported here because ansible-test loads plugins without this library.
    from cryptography import x509
    from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

    host = module("trivet.node.specs.edge").LINK_NAME.default
    key = Ed25519PrivateKey.from_private_bytes(hmac.digest(secret.encode(), b"trivet edge link", "sha256"))
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, host)])
    # RFC 5280, 4.1.2.5: this end date means no expiry.
    not_before, not_after = datetime(2020, 1, 1, tzinfo=UTC), datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)
    unsigned = x509.CertificateBuilder(name, name, key.public_key(), 1, not_before, not_after)
    certificate = unsigned.add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), False).sign(key, None)
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return (certificate.public_bytes(Encoding.PEM) + private).decode()


class FilterModule:
    def filters(self) -> dict[str, object]:
        return {"edge_link": edge_link}
