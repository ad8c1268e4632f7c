# SPDX-License-Identifier: GPL-3.0-or-later
"""Which configuration of Ansible holds."""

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
    monkeypatch.setattr(settings, "OPERATORS_CONFIGURATIONS", settings.OPERATORS_CONFIGURATIONS[:2])
    monkeypatch.chdir(tmp_path)
    return tmp_path


def test_without_a_configuration_of_the_operator_ours_holds() -> None:
    own = configparser.ConfigParser()
    own.read(settings.ansible_environment()["ANSIBLE_CONFIG"])
    assert own.getfloat("defaults", "internal_poll_interval") == 0.01


def test_a_plain_ansible_playbook_in_the_checkout_looks_as_often() -> None:
    found = configparser.ConfigParser()
    found.read(Path(__file__).resolve().parents[3] / "ansible.cfg")
    assert found.getfloat("defaults", "internal_poll_interval") == 0.01


def test_the_operators_own_file_holds(home: Path) -> None:
    (home / ".ansible.cfg").write_text("[defaults]\n")
    assert settings.configuration_file() == home / ".ansible.cfg"


def test_the_operators_variable_holds_before_any_file(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (home / ".ansible.cfg").write_text("[defaults]\n")
    (home / "mine.cfg").write_text("[defaults]\n")
    monkeypatch.setenv("ANSIBLE_CONFIG", "mine.cfg")
    assert settings.configuration_file() == home / "mine.cfg"


def test_the_current_folder_s_file_holds_unless_everybody_may_write_there(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folder = home / "project"
    folder.mkdir()
    monkeypatch.chdir(folder)
    for path in (home / ".ansible.cfg", folder / "ansible.cfg"):
        path.write_text("[defaults]\n")
    assert settings.configuration_file() == folder / "ansible.cfg"
    folder.chmod(0o777)
    assert settings.configuration_file() == home / ".ansible.cfg"


def test_arguments_of_ssh_in_the_operator_s_file_are_kept(home: Path) -> None:
    (home / "ansible.cfg").write_text("[defaults]\nremote_user = admin\n[ssh_connection]\nssh_args = -J bastion\n")
    environment = settings.ansible_environment()
    assert environment["ANSIBLE_SSH_ARGS"] == f"{settings.SSH_ARGUMENTS} -J bastion"
    assert environment["ANSIBLE_REMOTE_USER"] == "admin"


def test_a_file_that_is_named_and_not_there_is_told_with_where_it_was_looked_for(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("TRIVET_VAULT_PASSWORD_FILE", "keys/password")
    with pytest.raises(InputError, match=f"'keys/password', and there is no file {home}/keys/password"):
        settings.vault_password_file()
    (home / "keys").mkdir()
    (home / "keys" / "password").write_text("x")
    assert settings.vault_password_file() == home / "keys" / "password"


def test_a_deep_cache_leaves_room_for_the_name_of_a_socket(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_CACHE_HOME", str(home / ("deep/" * 20)))
    folder = Path(settings.ansible_environment()["ANSIBLE_SSH_CONTROL_PATH_DIR"])
    assert len(str(folder)) + 30 < 107 and folder.stat().st_mode & 0o777 == 0o700


def test_a_home_that_cannot_be_written_is_told(home: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (home / "file").touch()
    monkeypatch.setenv("HOME", str(home / "file"))
    with pytest.raises(TrivetError, match=r"file/\.config/trivet cannot be made"):
        settings.vault_password_file()
