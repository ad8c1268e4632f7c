# SPDX-License-Identifier: GPL-3.0-or-later
"""Each kind of typed input, as people paste it."""

from __future__ import annotations

import base64
import io
from dataclasses import replace

import pytest

from tests.unit.environments import environment
from trivet.changes.sync.domains import parse_host_mapping
from trivet.changes.sync.keys import parse_keys
from trivet.errors import InputError
from trivet.machines.ansible.variables import check_name
from trivet.machines.app_access.application import _relative_mount_path
from trivet.machines.providers.hetzner.folder import validate_token
from trivet.model.action_table import ACTIONS
from trivet.node.specs.registry import terms_of
from trivet.operations import cache
from trivet.operations.backup_store import BackupStore
from trivet.operations.mail import relay_variables
from trivet.release.runtime.mail import blocked_port
from trivet.user_input import is_host, parse_duration, parse_host, read_secret_line

SHOP = replace(environment(), domains=("shop.example.com",), terms=terms_of({"cache_enabled": True}))
OLD, NEW = "a" * 32, "base64" + base64.b64encode(bytes(range(224, 256))).decode()


@pytest.mark.parametrize(
    ("text", "seconds"),
    {
        "90s": 90,
        "15m": 900,
        "7d": 604800,
        "1w": 604800,
        "30min": 1800,
        "1h30m": 5400,
        "24H": 86400,
        " 2 hours": 7200,
    }.items(),
)
def test_duration(text: str, seconds: int) -> None:
    assert parse_duration(text) == seconds


@pytest.mark.parametrize("text", ["", "5", "0m", "-1h", "1.5h", "1month", "h", "1h30", "9" * 5000 + "s"])
def test_invalid_duration(text: str) -> None:
    with pytest.raises(InputError, match="not a valid duration"):
        parse_duration(text)


@pytest.mark.parametrize(
    "text",
    [
        *("shop.example.com\u200b", "sh\u00adop.example.com", "https://shop.example.com/", "HTTP://Shop.Example.com"),
        *("\ufeffshop.example.com", "\u00a0shop.example.com ", '"shop.example.com"', "https://shop.example.com:443"),
        *("“shop.example.com”", "shop.example.com/", "shop.example.com.\u200e"),
    ],
)
def test_host(text: str) -> None:
    assert parse_host(text) == "shop.example.com"
    assert parse_host_mapping([f"{text}=https://new.example/"]) == {"shop.example.com": "new.example"}


@pytest.mark.parametrize("text", ["https://a.example/shop", "a.example:8443", "ftp://a.example", "a@b.example", ""])
def test_rejects_more_than_a_host_name(text: str) -> None:
    assert not is_host(parse_host(text))


@pytest.mark.parametrize(
    ("text", "host", "port"),
    [
        *(
            (text, "mail.example", 587)
            for text in ("smtp://mail.example:587", "[mail.example]:587", "Mail.Example:587 ")
        ),
        ("smtps://mail.example/", "mail.example", 465),
        ("'mail.example'", "mail.example", None),
        ("mail.bücher.example", "mail.xn--bcher-kva.example", None),
        ("[192.0.2.9]", "192.0.2.9", None),
    ],
)
def test_mail_relay(text: str, host: str, port: int | None) -> None:
    found = relay_variables(text)
    assert (found["base_mail_relay_host"], found.get("base_mail_relay_port")) == (host, port)
    assert bool(blocked_port("hetzner", found)) == (port == 465) and not blocked_port("aws", found)


@pytest.mark.parametrize("content", ["pä ss\n".encode(), "pä ss\r\n".encode("utf-8-sig"), "pä ss\r\n".encode("utf-16")])
def test_piped_secret(content: bytes) -> None:
    assert read_secret_line(io.BytesIO(content)) == "pä ss"


@pytest.mark.parametrize("form", ['"{}"', "\ufeff{}\r\n", "'{}' ", "`{}`", "{}\u200b", "“{}”"])
def test_token(form: str) -> None:
    assert validate_token(form.format("t" * 64), "input") == "t" * 64


@pytest.mark.parametrize(
    "form",
    [
        *(
            "# old shop\n{}\n{}",
            "key: {} {}",
            "{},{}",
            "{}, {} # the new one",
            "'key' => '{}\n{}',",
            'CRYPT_KEY="{} {}"',
        ),
        *("export CRYPT_KEY='{} {}'", "- {}\r\n- {}\r\n", '"key" => "{}\\n{}"', "// copied\n“{}”\n\n{};"),
    ],
)
def test_keys(form: str) -> None:
    assert parse_keys(form.format(OLD, NEW), "file") == (OLD, NEW)


def test_a_stray_word_before_the_keys_needs_force() -> None:
    with pytest.raises(InputError, match="key 1 of 2"):
        parse_keys(f"old {NEW}", "file")
    assert parse_keys(f"old {NEW}", "file", force=True) == ("old", NEW)


@pytest.mark.parametrize(
    "text",
    [
        *("/sale.html", "sale.html", "shop.example.com/sale.html", "https://shop.example.com:443/sale.html"),
        *("https://shop.example.com/sale.html ", "'/sale.html'", "/sale.html#top", "Shop.Example.com:443/sale.html"),
    ],
)
def test_page(text: str) -> None:
    assert cache.normalize_url(SHOP, text).geturl() == "https://shop.example.com/sale.html"


@pytest.mark.parametrize(
    "text", ["/women/*", "*.html", "https://other.example/a", "shop.example.org/a", "https://myshop.example.com/"]
)
def test_rejects_a_purge_that_would_match_nothing(text: str) -> None:
    with pytest.raises(InputError, match=r"wildcard|not a domain"):
        cache.purge_cache(SHOP, urls=[text])


@pytest.mark.parametrize("name", ["env:MY-KEY", "env:a.b", "build:env:MY-KEY", "env:", "env:1A", "env:Ä"])
def test_rejects_an_invalid_environment_variable_name(name: str) -> None:
    with pytest.raises(InputError):
        check_name(name)


@pytest.mark.parametrize(
    "text", ["./pub/media", "pub/media/", "/app/pub/media", "pub//media", "pub/./media", " pub/media"]
)
def test_mount(text: str) -> None:
    assert _relative_mount_path(text) == "pub/media"


def checked(verb: str, name: str, value: object) -> str:
    form = ACTIONS[verb].form
    assert form is not None
    return next(item for item in form.arguments if item.name == name).checked(value)


def test_rest_accepts_the_same_values_as_the_command() -> None:
    for path in (
        "media/Summer Sale",
        "media/grüße.jpg",
        "media/wysiwyg/",
        "media/.htaccess",
        "a..b",
        "a/-b",
        "a (1).png",
    ):
        assert checked("restore", "files", path) == path
    for path in ("../etc", "a/../..", "a/..", "-rf", "a\nb", "/etc"):
        with pytest.raises(InputError):
            checked("restore", "files", path)
    assert checked("variable set", "name", "build:env:COMPOSER_AUTH") == "build:env:COMPOSER_AUTH"
    assert checked("upscale", "size", 12) == "12"


@pytest.mark.parametrize("text", ["/srv/backups", "s3:bucket", "rest:ftp://u:secret@a/", "backup.example", "sftp:a:/b"])
def test_invalid_backup_store(text: str) -> None:
    with pytest.raises(InputError) as raised:
        BackupStore.parse(text)
    assert "secret" not in raised.value.message
