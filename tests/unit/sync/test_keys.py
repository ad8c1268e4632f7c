# SPDX-License-Identifier: GPL-3.0-or-later
"""Parsing Magento's encryption keys from the formats that operators supply."""

from __future__ import annotations

import base64

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.changes.sync.keys import can_decrypt, parse_keys, read_env_keys, with_keys
from trivet.errors import InputError

FIRST, SECOND = "a" * 32, "base64" + base64.b64encode(b"\xfe" * 32).decode()
SEALED = (
    "0:3:nJa1n6PG6tvaDjrfntdEBoVh9/wiRyWr8LRY/p80dSF9GQ==",
    "1:3:CuJYidnr/QtFm+nDBb2D2Oj6xb9W7RX4iagtjsL0i/1/FA==",
)
"""One value per key, encrypted with PHP's sodium extension."""


@pytest.mark.parametrize(
    "text",
    [
        f"{FIRST}\r\n{SECOND}\r\n",
        f"<?php return ['s3' => ['key' => 'x', 'crypt' => ['key' => 'y']], 'crypt' => ['key' => '{FIRST}\n{SECOND}']];",
        f"<?php\nreturn array (\n 'crypt' => \n array (\n // it's 'key' => 'x',\n 'key' => '{FIRST} {SECOND}',\n));",
        f'<?php return ["url" => "//a#]", /* "crypt" */ "crypt" => ["key" => "{FIRST}\\n{SECOND}"]];',
    ],
)
def test_rotated_keys_are_found_in_their_order(text: str) -> None:
    keys = parse_keys(text, "env.php")
    assert all(can_decrypt(keys, value) and not can_decrypt(keys[::-1], value) for value in SEALED)


@pytest.mark.parametrize(
    "text",
    ["", f"'{FIRST}x'", f"{FIRST}{FIRST}", SECOND[:-3], f"<?php return ['crypt' => ['key' => '{FIRST}' . $more]];"],
)
def test_rejects_an_invalid_key_without_printing_it(text: str) -> None:
    with pytest.raises(InputError, match=r"env\.php") as caught:
        parse_keys(text, "env.php")
    assert FIRST not in caught.value.message


@given(st.text("aän\\'\"$#/*]=> \n").map(str.split))
def test_writes_any_keys_and_changes_nothing_else(keys: list[str]) -> None:
    php = "<?php return ['crypt' => ['key' => 'x'], 'db' => getenv('DB')];"
    written = with_keys(php, "env.php", keys)
    assert list(read_env_keys(written, "env.php")) == keys and with_keys(written, "env.php", ["x"]) == php
