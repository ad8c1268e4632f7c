# SPDX-License-Identifier: GPL-3.0-or-later
"""The filter ``trivet.commerce.mesh_keys``: the name of a node → its keys for WireGuard."""

from __future__ import annotations

import base64
import hmac

from ansible.errors import AnsibleFilterError

DOCUMENTATION = r"""
name: mesh_keys
short_description: The keys of a node for WireGuard
version_added: 0.2.0
author: Trivet
description:
  - Both keys follow from the secret of the environment and the node's name. So nobody has to ask a node for its
    public key, and a machine that takes the place of another one is known to its peers.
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
  description: C(private) and C(public), as WireGuard writes them.
  type: dict
"""

SHORTEST_SECRET = 16


def mesh_keys(node: str, secret: str) -> dict[str, str]:
    """The private and the public key of a node, in base64.

    Raises:
        AnsibleFilterError: the secret is too short to be one.
    """
    # Not at the head: ansible-test reads plugins where this library is not installed.
    from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey
    from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

    if len(secret) < SHORTEST_SECRET:
        raise AnsibleFilterError(f"the secret of the mesh is shorter than {SHORTEST_SECRET} characters")
    private = hmac.digest(secret.encode(), f"trivet mesh {node}".encode(), "sha256")
    public = X25519PrivateKey.from_private_bytes(private).public_key().public_bytes(Encoding.Raw, PublicFormat.Raw)
    return {"private": base64.b64encode(private).decode(), "public": base64.b64encode(public).decode()}


class FilterModule:
    """What Ansible looks for."""

    def filters(self) -> dict[str, object]:
        """The filter by its name."""
        return {"mesh_keys": mesh_keys}
