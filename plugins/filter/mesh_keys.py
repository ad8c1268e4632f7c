# SPDX-License-Identifier: GPL-3.0-or-later
"""Filter that derives a node's WireGuard keys."""

from __future__ import annotations

import base64
import hmac

from ansible.errors import AnsibleFilterError

DOCUMENTATION = r"""
name: mesh_keys
short_description: Derive a node's WireGuard keys
version_added: 0.2.0
author: Trivet
description:
  - The keys are derived from the environment's secret and the node's name. No node has to be queried for its public
    key, and a replacement machine is already known to its peers.
options:
  _input:
    description: The node's name in the inventory.
    type: str
    required: true
  secret:
    description: C(trivet_secrets.mesh_secret).
    type: str
    required: true
"""

EXAMPLES = r"""
PublicKey: "{{ (inventory_hostname | trivet.commerce.mesh_keys(trivet_secrets.mesh_secret)).public }}"
"""

RETURN = r"""
_value:
  description: The C(private) and C(public) keys, in WireGuard's format.
  type: dict
"""

MIN_SECRET_LENGTH = 16


def mesh_keys(node: str, secret: str) -> dict[str, str]:
    """Return a node's private and public keys in base64."""
    # Imported here because ansible-test loads plugins without this library.
    from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

    if len(secret) < MIN_SECRET_LENGTH:
        raise AnsibleFilterError(f"the mesh secret is shorter than {MIN_SECRET_LENGTH} characters")
    private = hmac.digest(secret.encode(), f"trivet mesh {node}".encode(), "sha256")
    public = X25519PrivateKey.from_private_bytes(private).public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
    return {"private": base64.b64encode(private).decode(), "public": base64.b64encode(public).decode()}


class FilterModule:
    def filters(self) -> dict[str, object]:
        return {"mesh_keys": mesh_keys}
