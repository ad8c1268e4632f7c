# SPDX-License-Identifier: GPL-3.0-or-later
"""Environment variables under which Trivet runs Ansible; the reasons are in docs/internals/ansible.md."""

from __future__ import annotations

import configparser
import os
import secrets
import stat
import sys
from pathlib import Path

from trivet.errors import InputError, TrivetError
from trivet.model.environment import UNATTENDED_SSH
from trivet.paths import cache_directory, collections_path, configuration_directory, labs_directory, made

# Where Ansible looks: https://docs.ansible.com/ansible/latest/reference_appendices/config.html
OPERATORS_CONFIGURATIONS = (Path("ansible.cfg"), Path("~/.ansible.cfg"), Path("/etc/ansible/ansible.cfg"))
INVENTORY_PLUGINS = (
    "trivet.commerce.lab",
    "trivet.commerce.shared",
    "ansible.builtin.yaml",
    "ansible.builtin.ini",
    "ansible.builtin.auto",
)
VARS_PLUGINS = ("trivet.commerce.former_names", "trivet.commerce.preload")

SSH_ARGUMENTS = (
    "-o ControlMaster=auto -o ControlPersist=120s -o PreferredAuthentications=publickey -o RequestTTY=no "
    + " ".join(UNATTENDED_SSH)
)
LONGEST_FOLDER = 75
"""A socket's path has at most 107 characters; Ansible and OpenSSH add up to 30."""
QUIET = {"ANSIBLE_VERBOSITY": "0", "ANSIBLE_DEBUG": "False"}
"""For programs of Ansible whose output Trivet reads: at any verbosity they print more than that."""


def vault_password_file() -> Path:
    """The operator's vault password, made on first use.

    It is in ``$TRIVET_VAULT_PASSWORD_FILE``, by default ~/.config/trivet/vault-password.

    Raises:
        InputError: the file that the variable names is not there.
    """
    if configured := os.environ.get("TRIVET_VAULT_PASSWORD_FILE"):
        # Absolute, since playbooks are started in another folder.
        path = Path(configured).expanduser().absolute()
        if not path.is_file():
            raise InputError(
                f"$TRIVET_VAULT_PASSWORD_FILE is {configured!r}, and there is no file {path}",
                "unset TRIVET_VAULT_PASSWORD_FILE, or name a file that holds or prints the password",
            )
        return path
    path = configuration_directory() / "vault-password"
    if not path.exists():
        made(path.parent, 0o700)
        handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with os.fdopen(handle, "w") as stream:
            stream.write(secrets.token_urlsafe(32) + "\n")
    return path


def configuration_file() -> Path:
    """The configuration file of Ansible that holds: the first that Ansible finds, else that beside this module.

    Raises:
        InputError: the one that ``$ANSIBLE_CONFIG`` names is not there.
    """
    if configured := os.environ.get("ANSIBLE_CONFIG"):
        path = Path(configured).expanduser().absolute()
        if not path.exists():
            raise InputError(f"$ANSIBLE_CONFIG is {configured!r}, and there is no file {path}", "unset ANSIBLE_CONFIG")
        return path / "ansible.cfg" if path.is_dir() else path
    theirs = [place.expanduser().absolute() for place in OPERATORS_CONFIGURATIONS]
    return next((path for path in theirs if _counts(path)), Path(__file__).with_name("ansible.cfg"))


def _counts(configuration: Path) -> bool:
    """Whether a configuration file is there, in a folder that not everybody may write to: Ansible heeds no other."""
    return configuration.is_file() and not configuration.parent.stat().st_mode & stat.S_IWOTH


def ansible_environment() -> dict[str, str]:
    """Settings of every Ansible process that Trivet starts."""
    cache = cache_directory()
    configuration = configuration_file()
    vars_plugins = _operators("ANSIBLE_VARS_ENABLED", configuration, "defaults", "vars_plugins_enabled")
    return {
        "ANSIBLE_CONFIG": str(configuration),
        # ansible-runner looks ansible-playbook up here.
        "PATH": f"{Path(sys.executable).parent}:{os.environ.get('PATH', '')}",
        "ANSIBLE_COLLECTIONS_PATH": collections_path(),
        "ANSIBLE_VAULT_PASSWORD_FILE": str(vault_password_file()),
        "ANSIBLE_PIPELINING": "True",
        "ANSIBLE_FORKS": "6",
        "ANSIBLE_GATHERING": "explicit",
        "ANSIBLE_CACHE_PLUGIN": "jsonfile",
        "ANSIBLE_CACHE_PLUGIN_CONNECTION": str(cache / "facts"),
        "ANSIBLE_CACHE_PLUGIN_TIMEOUT": "86400",
        "ANSIBLE_INVENTORY_ENABLED": ",".join(INVENTORY_PLUGINS),
        "ANSIBLE_VARS_ENABLED": ",".join((vars_plugins or "host_group_vars", *VARS_PLUGINS)),
        "ANSIBLE_RETRY_FILES_ENABLED": "False",
        "ANSIBLE_DEPRECATION_WARNINGS": "False",
        # Ansible would look for the newest one and remember its version, which an upgrade of the node takes away.
        "ANSIBLE_PYTHON_INTERPRETER": _operators(
            "ANSIBLE_PYTHON_INTERPRETER", configuration, "defaults", "interpreter_python"
        )
        or "/usr/bin/python3",
        "ANSIBLE_LOCALHOST_WARNING": "False",
        "ANSIBLE_NOCOWS": "1",
        "ANSIBLE_SSH_CONTROL_PATH_DIR": str(sockets_directory()),
        # For the inventory plugin, which looks in another folder when it is relative.
        "TRIVET_LABS": str(labs_directory()),
        "ANSIBLE_REMOTE_USER": _operators("ANSIBLE_REMOTE_USER", configuration, "defaults", "remote_user") or "root",
        # Of an option that is given twice ssh takes the first.
        "ANSIBLE_SSH_ARGS": " ".join(
            (SSH_ARGUMENTS, _operators("ANSIBLE_SSH_ARGS", configuration, "ssh_connection", "ssh_args"))
        ).strip(),
    }


def sockets_directory() -> Path:
    """Where Ansible keeps the sockets of its SSH connections.

    Raises:
        TrivetError: it cannot be made, or is another user's.
    """
    usual = cache_directory() / "ssh"
    if len(str(usual)) <= LONGEST_FOLDER:
        return made(usual, 0o700)
    short = made(Path("/tmp") / f"trivet-ssh-{os.getuid()}", 0o700)
    if short.stat().st_uid != os.getuid() or short.is_symlink():
        raise TrivetError(f"{short} is another user's", f"set XDG_CACHE_HOME to a path shorter than {usual}")
    return short


def _operators(variable: str, configuration: Path, section: str, key: str) -> str:
    """What the operator set for Ansible by a variable or in the configuration file; empty when nothing.

    Raises:
        InputError: the file cannot be read.
    """
    if value := os.environ.get(variable):
        return value
    parser = configparser.ConfigParser(interpolation=None, strict=False, inline_comment_prefixes=(";",))
    try:
        parser.read(configuration, encoding="utf-8")
    except (configparser.Error, UnicodeDecodeError) as error:
        raise InputError(f"{configuration} cannot be read: {' '.join(str(error).split())}") from error
    return parser.get(section, key, fallback="")


def program(name: str) -> str:
    """Path of an Ansible program of this Python's environment."""
    beside = Path(sys.executable).parent / name
    return str(beside) if beside.exists() else name
