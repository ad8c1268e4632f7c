# SPDX-License-Identifier: GPL-3.0-or-later
r"""Magento's encryption keys: where ``env.php`` has them, and whether they open a value. Pure.

``crypt/key`` has all keys that a shop ever had, the oldest first, with white space between them. A value names its key
by that order (``Magento\Framework\Encryption\Encryptor``). No message shows a key.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Sequence

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from trivet.errors import InputError
from trivet.user_input import QUOTES, UNSEEN

ENCRYPTED = "^[0-9]+:3:[A-Za-z0-9+/]{38,}=*$"
"""A value of Magento 2.3 or later. Older ciphers do not tell a wrong key from the right one."""
KEY_BYTES, NONCE_BYTES = 32, 12
ENCODED = "base64"
_TOKEN = re.compile(r"""(//[^\n]*|\#[^\n]*|/\*.*?\*/)|'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|=>|\w+|\S""", re.DOTALL)
_ESCAPES = {"n": "\n", "r": "\r", "t": "\t", "\\": "\\", '"': '"', "$": "$"}


_LABEL = re.compile(r"""(?i)^\s*(?:-\s+|export\s+|['"]?(?:env:)?(?:crypt[_/ ]?)?keys?['"]?\s*(?:=>|=|:))+""")


def given_keys(text: str, name: str, *, force: bool = False) -> tuple[str, ...]:
    """The keys of an ``env.php``, or of a list of keys, which may have comments, labels, quotes and commas.

    Args:
        force: Accept earlier keys of any length in a list.

    Raises:
        InputError: it has none, or one that Magento could not encrypt with.
    """
    is_php = "<?php" in text
    keys = keys_of(text, name) if is_php else tuple(key for line in text.splitlines() for key in _keys_in_line(line))
    advice = "give the old shop's app/etc/env.php, or its keys alone, one a line and the oldest first"
    if not keys:
        raise InputError(f"{name} has no key", advice)
    # Earlier ones may be of Magento 1, or be overwritten on purpose after a leak.
    if len(_bytes(keys[-1])) != KEY_BYTES:
        raise InputError(f"{name}: the last key has neither {KEY_BYTES} characters nor `{ENCODED}` and 44", advice)
    odd = [number for number, key in enumerate(keys, 1) if len(_bytes(key)) != KEY_BYTES]
    if odd and not is_php and not force:
        raise InputError(
            f"{name}: key {odd[0]} of {len(keys)} has an unusual length; a stray word would shift all later keys",
            "remove it, or add --force if the old shop has that key",
        )
    return keys


def _keys_in_line(line: str) -> list[str]:
    if len(_bytes(line.strip())) == KEY_BYTES and re.fullmatch(r"[^\s'\",:;]+", line.strip()):
        return [line.strip()]
    words = _LABEL.sub("", re.sub(r"(?:^|\s)(?:#|//).*", "", line)).replace("\\n", " ")
    return [key for word in re.split(r"[\s,;]+", words) if (key := word.strip("'\"`" + QUOTES + "".join(UNSEEN)))]


def keys_of(php: str, name: str) -> tuple[str, ...]:
    """The keys of an ``env.php``, which is not run.

    Raises:
        InputError: they are not written out in it.
    """
    text = _literal(php, name)[0]
    escapes = _ESCAPES if text[0] == '"' else {"\\": "\\", "'": "'"}
    return tuple(re.sub(r"\\(.)", lambda found: escapes.get(found[1], found[0]), text[1:-1]).split())


def with_keys(php: str, name: str, keys: Sequence[str]) -> str:
    """An ``env.php`` with other keys, and all else as it is."""
    found = _literal(php, name)
    text = "\n".join(keys).replace("\\", "\\\\").replace("'", "\\'")
    return f"{php[: found.start()]}'{text}'{php[found.end() :]}"


def opens(keys: Sequence[str], value: str) -> bool:
    """Whether Magento can read a value with these keys."""
    number, _cipher, text = value.split(":")
    try:
        sealed = base64.b64decode(text)
        nonce = sealed[:NONCE_BYTES]
        ChaCha20Poly1305(_bytes(keys[int(number)])).decrypt(nonce, sealed[NONCE_BYTES:], nonce)
    except (IndexError, ValueError, InvalidTag):
        return False
    return True


def _bytes(key: str) -> bytes:
    try:
        return base64.b64decode(key.removeprefix(ENCODED)) if key.startswith(ENCODED) else key.encode()
    except ValueError:
        return b""


def _literal(php: str, name: str) -> re.Match[str]:
    """The text in quotes at ``crypt/key`` of the outermost array."""
    tokens = [found for found in _TOKEN.finditer(php) if not found[1]]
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
    raise InputError(f"{name}: crypt/key is missing, or is computed", "write it out: 'crypt' => ['key' => '…']")
