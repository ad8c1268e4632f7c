# SPDX-License-Identifier: GPL-3.0-or-later
r"""Read and write Magento's encryption keys in ``env.php``, and test them against encrypted values.

``crypt/key`` lists every key that the shop has used, oldest first and separated by whitespace. An encrypted value
refers to its key by position (``Magento\Framework\Encryption\Encryptor``). Messages never include a key.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from trivet.errors import InputError
from trivet.user_input import INVISIBLE_CHARACTERS, QUOTES

ENCRYPTED = "^[0-9]+:3:[A-Za-z0-9+/]{38,}=*$"
"""Matches values encrypted by Magento 2.3 or later. Older ciphers cannot detect a wrong key."""
KEY_BYTES, NONCE_BYTES = 32, 12
BASE64_PREFIX = "base64"
_TOKEN = re.compile(r"""(//[^\n]*|\#[^\n]*|/\*.*?\*/)|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|=>|\w+|\S""", re.DOTALL)
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "\\": "\\", '"': '"', "$": "$"}


_LABEL = re.compile(r"""(?i)^\s*(?:-\s+|export\s+|['"]?(?:env:)?(?:crypt[_/ ]?)?keys?['"]?\s*(?:=>|=|:))+""")


def parse_keys(text: str, name: str, *, force: bool = False) -> tuple[str, ...]:
    """Parse keys from an ``env.php``, or from a list that may include comments, labels, quotes and commas.

    Args:
        force: Accept earlier keys of any length in a list.

    Raises:
        InputError: There is no key, or a key has an invalid length.
    """
    is_php = "<?php" in text
    keys = (
        read_env_keys(text, name) if is_php else tuple(key for line in text.splitlines() for key in _keys_in_line(line))
    )
    advice = "give the old shop's app/etc/env.php, or only its keys, one per line and oldest first"
    if not keys:
        raise InputError(f"{name} has no key", advice)
    # Earlier keys may come from Magento 1, or may have been overwritten on purpose after a leak.
    if len(_key_bytes(keys[-1])) != KEY_BYTES:
        raise InputError(
            f"{name}: the last key must be {KEY_BYTES} characters, or `{BASE64_PREFIX}` followed by 44", advice
        )
    unusual = [number for number, key in enumerate(keys, 1) if len(_key_bytes(key)) != KEY_BYTES]
    if unusual and not is_php and not force:
        raise InputError(
            f"{name}: key {unusual[0]} of {len(keys)} has an unusual length; a stray word would shift all later keys",
            "remove it, or add --force if the old shop has that key",
        )
    return keys


def _keys_in_line(line: str) -> list[str]:
    if len(_key_bytes(line.strip())) == KEY_BYTES and re.fullmatch(r"[^\s'\",:;]+", line.strip()):
        return [line.strip()]
    words = _LABEL.sub("", re.sub(r"(?:^|\s)(?:#|//).*", "", line)).replace("\\n", " ")
    return [
        key
        for word in re.split(r"[\s,;]+", words)
        if (key := word.strip("'\"`" + QUOTES + "".join(INVISIBLE_CHARACTERS)))
    ]


def read_env_keys(php: str, name: str) -> tuple[str, ...]:
    """Return the keys in an ``env.php`` without executing it. Raise InputError unless they are a string literal."""
    text = _find_key_literal(php, name)[0]
    escapes = _ESCAPES if text[0] == '"' else {"\\": "\\", "'": "'"}
    return tuple(re.sub(r"\\(.)", lambda match: escapes.get(match[1], match[0]), text[1:-1]).split())


def with_keys(php: str, name: str, keys: Sequence[str]) -> str:
    """Return an ``env.php`` with only its keys replaced."""
    match = _find_key_literal(php, name)
    text = "\n".join(keys).replace("\\", "\\\\").replace("'", "\\'")
    return f"{php[: match.start()]}'{text}'{php[match.end() :]}"


def can_decrypt(keys: Sequence[str], value: str) -> bool:
    number, _cipher, text = value.split(":")
    try:
        encrypted = base64.b64decode(text)
        nonce = encrypted[:NONCE_BYTES]
        ChaCha20Poly1305(_key_bytes(keys[int(number)])).decrypt(nonce, encrypted[NONCE_BYTES:], nonce)
    except (IndexError, ValueError, InvalidTag):
        return False
    return True


def _key_bytes(key: str) -> bytes:
    try:
        return base64.b64decode(key.removeprefix(BASE64_PREFIX)) if key.startswith(BASE64_PREFIX) else key.encode()
    except ValueError:
        return b""


def _find_key_literal(php: str, name: str) -> re.Match[str]:
    """Find the string literal at ``crypt/key`` in the outermost array."""
    tokens = [match for match in _TOKEN.finditer(php) if not match[1]]
    path = [""]
    for before, token, value, after in zip(tokens, tokens[1:], tokens[2:], tokens[3:], strict=False):
        if token[0] in ("[", "("):
            path.append("")
        elif token[0] in ("]", ")"):
            path = path[:-1] or [""]
        elif token[0] == "=>":
            path[-1] = before[0].strip("'\"")
            if list(filter(None, path)) == ["crypt", "key"] and value[0][0] in "'\"" and after[0] in (",", "]", ")"):
                return value
    raise InputError(f"{name}: crypt/key is missing or is not a string literal", "use 'crypt' => ['key' => '…']")
