# SPDX-License-Identifier: GPL-3.0-or-later
"""Filter that derives an ACME account key and its thumbprint from a secret."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json

DOCUMENTATION = r"""
name: acme_account
short_description: Derive an ACME account key from a secret
version_added: 0.3.0
author: Trivet
description:
  - The key is derived from the environment's secret, so all nodes share one account and any HAProxy can answer any
    challenge.
options:
  _input:
    description: C(trivet_secrets.acme_secret).
    type: str
    required: true
"""

EXAMPLES = r"""
thumbprint: "{{ (trivet_secrets.acme_secret | trivet.commerce.acme_account).thumbprint }}"
"""

RETURN = r"""
_value:
  description: C(key) in PEM format, and its RFC 7638 C(thumbprint).
  type: dict
"""


def acme_account(secret: str) -> dict[str, str]:
    """Return a P-256 key and its thumbprint."""
    # Imported here because ansible-test loads plugins without this library.
    from cryptography.hazmat.primitives.asymmetric.ec import SECP256R1, derive_private_key
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

    # Drop one bit to stay below the order of the curve.
    number = int.from_bytes(hmac.digest(secret.encode(), b"trivet acme account", "sha256")) >> 1
    key = derive_private_key(number + 1, SECP256R1())
    point = key.public_key().public_numbers()
    public = {"crv": "P-256", "kty": "EC", "x": _base64url(point.x.to_bytes(32)), "y": _base64url(point.y.to_bytes(32))}
    return {
        "key": key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption()).decode(),
        "thumbprint": _base64url(hashlib.sha256(json.dumps(public, separators=(",", ":")).encode()).digest()),
    }


def _base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class FilterModule:
    def filters(self) -> dict[str, object]:
        return {"acme_account": acme_account}
