# SPDX-License-Identifier: GPL-3.0-or-later
"""Selection of the Ansible configuration."""

from __future__ import annotations

import configparser
from pathlib import Path

import pytest

from trivet.errors import InputError, TrivetError
from trivet.machines.ansible import settings


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path))
    for variable in ("ANSIBLE_CONFIG", "ANSIBLE_SSH_ARGS", "ANSIBLE_REMOTE_USER", "XDG_CONFIG_HOME"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setattr(settings, "CONFIG_SEARCH_PATHS", settings.CONFIG_SEARCH_PATHS[:2])
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_uses_the_bundled_configuration_by_default() -> None:
    own = configparser.ConfigParser()
    own.read(settings.ansible_environment()["ANSIBLE_CONFIG"])
    assert own.getfloat("defaults", "internal_poll_interval") == 0.01


def test_the_checkout_uses_the_same_poll_interval() -> None:
    found = configparser.ConfigParser()
    found.read(Path(__file__).resolve().parents[3] / "ansible.cfg")
    assert found.getfloat("defaults", "internal_poll_interval") == 0.01


def test_prefers_the_operators_configuration_file(home: Path) -> None:
    (home / ".ansible.cfg").write_text("[defaults]\n")
    assert settings.configuration_file() == home / ".ansible.cfg"


def test_ansible_config_overrides_any_file(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (home / ".ansible.cfg").write_text("[defaults]\n")
    (home / "mine.cfg").write_text("[defaults]\n")
    monkeypatch.setenv("ANSIBLE_CONFIG", "mine.cfg")
    assert settings.configuration_file() == home / "mine.cfg"


def test_uses_the_working_directory_unless_it_is_world_writable(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = home / "project"
    folder.mkdir()
    monkeypatch.chdir(folder)
    for path in (home / ".ansible.cfg", folder / "ansible.cfg"):
        path.write_text("[defaults]\n")
    assert settings.configuration_file() == folder / "ansible.cfg"
    folder.chmod(0o777)
    assert settings.configuration_file() == home / ".ansible.cfg"


def test_keeps_the_operators_ssh_arguments(home: Path) -> None:
    (home / "ansible.cfg").write_text("[defaults]\nremote_user = admin\n[ssh_connection]\nssh_args = -J bastion\n")
    environment = settings.ansible_environment()
    assert environment["ANSIBLE_SSH_ARGS"] == f"{settings.SSH_ARGUMENTS} -J bastion {settings.SSH_KEEPALIVE}"
    assert environment["ANSIBLE_REMOTE_USER"] == "admin"


def test_reports_a_missing_configured_file_with_its_path(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TRIVET_VAULT_PASSWORD_FILE", "keys/password")
    with pytest.raises(InputError, match=f"'keys/password', but {home}/keys/password is not a file"):
        settings.vault_password_file()
    (home / "keys").mkdir()
    (home / "keys" / "password").write_text("x")
    assert settings.vault_password_file() == home / "keys" / "password"


def test_uses_a_short_socket_directory_for_a_long_cache_path(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(home / ("deep/" * 20)))
    folder = Path(settings.ansible_environment()["ANSIBLE_SSH_CONTROL_PATH_DIR"])
    assert len(str(folder)) + 30 < 107 and folder.stat().st_mode & 0o777 == 0o700


def test_reports_an_unwritable_home(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (home / "file").touch()
    monkeypatch.setenv("HOME", str(home / "file"))
    with pytest.raises(TrivetError, match=r"cannot create .*file/\.config/trivet"):
        settings.vault_password_file()
