# SPDX-License-Identifier: GPL-3.0-or-later
"""A disabled optional service is not checked or queried, and needs no secrets."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from trivet.errors import InputError
from trivet.machines.ansible import secrets
from trivet.model import Environment, Node
from trivet.node.specs import registry
from trivet.node.specs.service_spec import ServiceSpec, SettingValues, Switch

SWITCH = Switch(name="letters_enabled", default=False, what="whether there are letters", setting=True, changeable=True)
LETTERS = ServiceSpec(service="letters", enabled=SWITCH, secrets=("letters_password",))
ON = SettingValues({"letters_enabled": True})


@pytest.fixture(autouse=True)
def contracts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registry, "SPECS", (*registry.SPECS, LETTERS))


@pytest.fixture
def plain_vault(monkeypatch: pytest.MonkeyPatch) -> None:
    """A vault that does not encrypt."""
    monkeypatch.setattr(
        secrets, "_run_ansible_vault", lambda verb, path, text="": path.read_text() if verb == "decrypt" else text
    )


def environment(folder: Path, terms: SettingValues) -> Environment:
    node = Node("node-1", 1, "192.0.2.1")
    return Environment("test", folder, (node,), ("192.0.2.21",), "6", "shop.example", terms=terms)


def stored_secrets(folder: Path) -> dict[str, str]:
    content = yaml.safe_load((folder / "group_vars" / "all" / "secrets.yml").read_text())
    found: dict[str, str] = content["trivet_secrets"]
    return found


def test_service_is_present_only_when_enabled() -> None:
    assert "letters" not in registry.enabled_services(SettingValues())
    assert registry.enabled_services(ON) == (*registry.enabled_services(SettingValues()), "letters")
    assert "letters_password" not in registry.secrets_of(SettingValues())
    assert "letters_password" in registry.secrets_of(ON)


@pytest.mark.usefixtures("plain_vault")
def test_secret_is_generated_when_the_service_is_enabled(tmp_path: Path) -> None:
    assert secrets.ensure_secrets(environment(tmp_path, SettingValues()))
    before = stored_secrets(tmp_path)
    assert "letters_password" not in before
    secrets.check_secrets(environment(tmp_path, SettingValues()))
    with pytest.raises(InputError, match="letters_password"):
        secrets.check_secrets(environment(tmp_path, ON))
    assert secrets.ensure_secrets(environment(tmp_path, ON))
    after = stored_secrets(tmp_path)
    assert len(after.pop("letters_password")) >= 24
    assert after == before
    assert not secrets.ensure_secrets(environment(tmp_path, ON))
