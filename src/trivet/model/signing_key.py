# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the fingerprint and expiry of OpenPGP public keys (RFC 9580), so that the controller needs no GnuPG.

Signatures are not verified here. apt verifies them, using only the key whose fingerprint is pinned.
"""

from __future__ import annotations

import base64
import hashlib
import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime

SIGNATURE, PUBLIC_KEY, SUBKEY = 2, 6, 14
"""OpenPGP packet types."""
CREATED, LIFETIME, ISSUER, KEY_FLAGS, ISSUER_FINGERPRINT = 2, 9, 16, 27, 33
"""Subpacket types of a signature."""
SELF_SIGNATURES = (0x10, 0x11, 0x12, 0x13, 0x18)
"""Signature types that bind a user ID or a subkey."""
CAN_SIGN = 0x02
ARMOR = re.compile(rb"-----BEGIN PGP PUBLIC KEY BLOCK-----.*?\n\s*\n(.*?)^(?:=|-----END)", re.DOTALL | re.MULTILINE)


@dataclass(frozen=True)
class SigningKey:
    """A primary key with its subkeys.

    Attributes:
        fingerprint: The primary key's fingerprint, in upper case.
        expires: When the key can no longer sign; None if it never expires.
        content: A binary keyring with only this key.
    """

    fingerprint: str
    expires: datetime | None
    content: bytes


@dataclass(frozen=True)
class _Packet:
    kind: int
    body: bytes
    raw: bytes


def read_keys(content: bytes) -> list[SigningKey]:
    """Return the keys in a binary or ASCII-armored file. Raise a ValueError unless they are version 4 public keys."""
    if blocks := ARMOR.findall(content):
        content = b"".join(base64.b64decode(block) for block in blocks)
    try:
        keys = [_key(packets) for packets in _split(list(_packets(content)), PUBLIC_KEY)]
    except IndexError as error:
        raise ValueError("an OpenPGP packet is truncated") from error
    if not keys:
        raise ValueError("the file contains no OpenPGP public key")
    return keys


def _packets(content: bytes) -> Iterator[_Packet]:
    start = 0
    while start < len(content):
        header = content[start]
        if not header & 0x80:
            raise ValueError("an OpenPGP packet has an invalid header")
        if header & 0x40:
            kind, (length, body) = header & 0x3F, _length(content, start + 1)
        else:
            kind, body = (header >> 2) & 0x0F, start + 1 + (1 << (header & 0x03))
            length = int.from_bytes(content[start + 1 : body])
        if body + length > len(content):
            raise ValueError("an OpenPGP packet is truncated")
        yield _Packet(kind, content[body : body + length], content[start : body + length])
        start = body + length


def _length(content: bytes, start: int) -> tuple[int, int]:
    """Decode the OpenPGP length field at offset ``start``. Return the length and the offset after the field."""
    first = content[start]
    if first < 192:
        return first, start + 1
    if first < 255:
        return ((first - 192) << 8) + content[start + 1] + 192, start + 2
    return int.from_bytes(content[start + 1 : start + 5]), start + 5


def _split(packets: list[_Packet], *kinds: int) -> list[list[_Packet]]:
    """Split packets into groups, starting a new group at each packet whose type is in ``kinds``."""
    starts = [index for index, packet in enumerate(packets) if packet.kind in kinds]
    return [packets[start:end] for start, end in zip(starts, [*starts[1:], len(packets)], strict=False)]


def _key(packets: list[_Packet]) -> SigningKey:
    body = packets[0].body
    if body[0] != 4:
        raise ValueError(f"unsupported key version {body[0]}")
    fingerprint = hashlib.sha1(b"\x99" + len(body).to_bytes(2) + body, usedforsecurity=False).digest()
    validity = [_validity(group, fingerprint) for group in _split(packets, PUBLIC_KEY, SUBKEY)]
    last_signer = max((end for end, signs in validity if signs), default=float("inf"))
    end = min(validity[0][0], last_signer)
    expires = None if end == float("inf") else datetime.fromtimestamp(end, UTC)
    return SigningKey(fingerprint.hex().upper(), expires, b"".join(packet.raw for packet in packets))


def _validity(packets: list[_Packet], fingerprint: bytes) -> tuple[float, bool]:
    """Return when a key or subkey expires and whether it can sign, according to its newest self-signature."""
    signatures = [
        _subpackets(packet.body)
        for packet in packets
        if packet.kind == SIGNATURE and packet.body[0] == 4 and packet.body[1] in SELF_SIGNATURES
    ]
    self_signatures = [
        item for item in signatures if item.get(ISSUER_FINGERPRINT, item.get(ISSUER, b""))[-8:] == fingerprint[-8:]
    ]
    newest = max(self_signatures, key=lambda item: item.get(CREATED, b""), default={})
    lifetime = int.from_bytes(newest.get(LIFETIME, b""))
    end = int.from_bytes(packets[0].body[1:5]) + lifetime if lifetime else float("inf")
    return end, bool(newest.get(KEY_FLAGS, bytes([CAN_SIGN]))[0] & CAN_SIGN)


def _subpackets(signature: bytes) -> dict[int, bytes]:
    subpackets: dict[int, bytes] = {}
    start = 4
    for _area in ("hashed", "unhashed"):
        end = start + 2 + int.from_bytes(signature[start : start + 2])
        start += 2
        while start < end:
            length, start = _length(signature, start)
            subpackets.setdefault(signature[start] & 0x7F, signature[start + 1 : start + length])
            start += length
    return subpackets
