# SPDX-License-Identifier: GPL-3.0-or-later
"""The filter ``trivet.commerce.acme_account``: a secret → the key of an ACME account, and its thumbprint."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json

DOCUMENTATION = r"""
name: acme_account
short_description: The key of an ACME account
version_added: 0.2.0
author: Trivet
description:
  - The key follows from the secret of the environment. So every node has the same account, and every HAProxy can
    answer a challenge that it has never heard of.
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
  description: C(key) as PEM, and C(thumbprint) by RFC 7638.
  type: dict
"""


def acme_account(secret: str) -> dict[str, str]:
    """A key of the curve P-256."""
    # Not at the head: ansible-test reads plugins where this library is not installed.
    from cryptography.hazmat.primitives.asymmetric.ec import SECP256R1, derive_private_key
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

    # One bit less is below the order of the curve.
    number = int.from_bytes(hmac.digest(secret.encode(), b"trivet acme account", "sha256")) >> 1
    key = derive_private_key(number + 1, SECP256R1())
    point = key.public_key().public_numbers()
    public = {"crv": "P-256", "kty": "EC", "x": _encoded(point.x.to_bytes(32)), "y": _encoded(point.y.to_bytes(32))}
    return {
        "key": key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption()).decode(),
        "thumbprint": _encoded(hashlib.sha256(json.dumps(public, separators=(",", ":")).encode()).digest()),
    }


def _encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class FilterModule:
    """What Ansible looks for."""

    def filters(self) -> dict[str, object]:
        """The filter by its name."""
        return {"acme_account": acme_account}
