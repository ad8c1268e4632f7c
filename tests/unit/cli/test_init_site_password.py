# SPDX-License-Identifier: GPL-3.0-or-later
"""How ``trivet init`` gets the site password."""

import io
from types import SimpleNamespace

import pytest
import typer

from trivet.cli import init
from trivet.errors import InputError

COMPLETE = "shop --node 10.0.0.11 --gateway 10.0.0.21 --domain shop.example --search-packages . --kind integration"
ASKING = COMPLETE.replace(" --search-packages .", "")


class Keyboard(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def passwords(monkeypatch, tmp_path):
    """Return a function that runs the command, and returns the site's and the mail relay's password."""
    monkeypatch.chdir(tmp_path)

    def run(line, *, piped="", typed=None):
        given = []

        def create(_folder, request, mail_password):
            given.extend((request.site_password, mail_password))
            return SimpleNamespace(label="shop")

        stdin = io.TextIOWrapper(io.BytesIO(piped.encode())) if typed is None else Keyboard(typed)
        monkeypatch.setattr("sys.stdin", stdin)
        monkeypatch.setattr("getpass.getpass", lambda *_: next(stdin).rstrip("\n"))
        monkeypatch.setattr(init, "create_inventory", create)
        app = typer.Typer()
        app.command()(init.init)
        app(line.split(), standalone_mode=False)
        return given

    return run


def test_standard_input_has_the_site_password_only_with_the_option(passwords):
    mail = f"{ASKING} --mail-relay mail.example --mail-user shop"
    assert passwords(mail, piped="for the relay\n") == ["", "for the relay"]
    assert passwords(f"{mail} --site-password", piped="for visitors\nrelay\n") == ["for visitors", "relay"]


@pytest.mark.parametrize(
    ("line", "typed", "expected"),
    [
        (ASKING, "\n\n", ""),
        (ASKING, "\nshort\nfor visitors\n", "for visitors"),
        (f"{COMPLETE} --site-password", "\nfor visitors\n", "for visitors"),
        (COMPLETE, "not an answer\n", ""),
        (f"{ASKING} --kind production", "\n\n\nnot an answer\n", ""),
    ],
)
def test_asks_outside_production_unless_the_command_is_complete(passwords, capsys, line, typed, expected):
    assert passwords(line, typed=typed) == [expected, ""]
    assert "for visitors" not in "".join(capsys.readouterr())


@pytest.mark.parametrize(
    ("options", "piped", "message"),
    [("", "", "needs a password"), ("", "short\n", "8 to 200"), ("--kind production", "for visitors\n", "--kind")],
)
def test_rejects_a_missing_or_invalid_password(passwords, options, piped, message):
    with pytest.raises(InputError, match=message):
        passwords(f"{COMPLETE} --site-password {options}", piped=piped)
