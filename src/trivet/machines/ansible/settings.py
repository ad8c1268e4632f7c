# SPDX-License-Identifier: GPL-3.0-or-later
"""The environment variables that Trivet runs Ansible with. See docs/internals/ansible.md for the reasons."""

from __future__ import annotations

import configparser
import os
import secrets
import stat
import sys
from pathlib import Path

from trivet.errors import InputError, TrivetError
from trivet.model.environment import UNATTENDED_SSH
from trivet.paths import cache_directory, collections_path, configuration_directory, ensure_directory, labs_directory

# Ansible's search order: https://docs.ansible.com/ansible/latest/reference_appendices/config.html
CONFIG_SEARCH_PATHS = (Path("ansible.cfg"), Path("~/.ansible.cfg"), Path("/etc/ansible/ansible.cfg"))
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
SSH_KEEPALIVE = "-o ServerAliveInterval=10 -o ServerAliveCountMax=9"
"""Without keepalives, a task on a machine that has lost power would wait for hours."""
MAX_SOCKET_DIRECTORY_LENGTH = 75
"""A socket path is limited to 107 characters, and Ansible and OpenSSH append up to 30."""
QUIET = {"ANSIBLE_VERBOSITY": "0", "ANSIBLE_DEBUG": "False"}
"""For Ansible commands whose output Trivet parses: any verbosity would add other text."""


def vault_password_file() -> Path:
    """Return ``$TRIVET_VAULT_PASSWORD_FILE``, or ~/.config/trivet/vault-password, which is generated on first use."""
    if configured := os.environ.get("TRIVET_VAULT_PASSWORD_FILE"):
        # Absolute, because playbooks run in another directory.
        path = Path(configured).expanduser().absolute()
        if not path.is_file():
            raise InputError(
                f"$TRIVET_VAULT_PASSWORD_FILE is {configured!r}, but {path} is not a file",
                "unset TRIVET_VAULT_PASSWORD_FILE, or set it to a file that contains or prints the password",
            )
        return path
    path = configuration_directory() / "vault-password"
    if not path.exists():
        ensure_directory(path.parent, 0o700)
        handle = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
        with os.fdopen(handle, "w") as stream:
            stream.write(secrets.token_urlsafe(32) + "\n")
    return path


def configuration_file() -> Path:
    """Return the operator's ansible.cfg, searched for as Ansible does, or else the one shipped with Trivet."""
    if configured := os.environ.get("ANSIBLE_CONFIG"):
        path = Path(configured).expanduser().absolute()
        if not path.exists():
            raise InputError(f"$ANSIBLE_CONFIG is {configured!r}, but {path} does not exist", "unset ANSIBLE_CONFIG")
        return path / "ansible.cfg" if path.is_dir() else path
    candidates = [candidate.expanduser().absolute() for candidate in CONFIG_SEARCH_PATHS]
    return next((path for path in candidates if _is_usable_config(path)), Path(__file__).with_name("ansible.cfg"))


def _is_usable_config(configuration: Path) -> bool:
    """Return whether the file exists in a directory that is not world-writable. Ansible ignores it otherwise."""
    return configuration.is_file() and not configuration.parent.stat().st_mode & stat.S_IWOTH


def ansible_environment() -> dict[str, str]:
    """Return the environment variables for every Ansible process that Trivet starts."""
    cache = cache_directory()
    configuration = configuration_file()
    vars_plugins = _operator_setting("ANSIBLE_VARS_ENABLED", configuration, "defaults", "vars_plugins_enabled")
    ssh_arguments = _operator_setting("ANSIBLE_SSH_ARGS", configuration, "ssh_connection", "ssh_args")
    return {
        "ANSIBLE_CONFIG": str(configuration),
        # ansible-runner finds ansible-playbook on the PATH.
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
        # Warnings of Ansible's own libraries would become part of Trivet's error messages.
        "PYTHONWARNINGS": os.environ.get("PYTHONWARNINGS", "ignore"),
        # Interpreter discovery would cache a versioned path, which a Debian upgrade removes.
        "ANSIBLE_PYTHON_INTERPRETER": _operator_setting(
            "ANSIBLE_PYTHON_INTERPRETER", configuration, "defaults", "interpreter_python"
        )
        or "/usr/bin/python3",
        "ANSIBLE_LOCALHOST_WARNING": "False",
        "ANSIBLE_NOCOWS": "1",
        "ANSIBLE_SSH_CONTROL_PATH_DIR": str(sockets_directory()),
        # Made absolute for the inventory plugin, which runs in another working directory.
        "TRIVET_LABS": str(labs_directory()),
        "ANSIBLE_REMOTE_USER": _operator_setting("ANSIBLE_REMOTE_USER", configuration, "defaults", "remote_user")
        or "root",
        # ssh uses the first value of a repeated option.
        "ANSIBLE_SSH_ARGS": " ".join(filter(None, (SSH_ARGUMENTS, ssh_arguments, SSH_KEEPALIVE))),
    }


def sockets_directory() -> Path:
    """Return the directory for Ansible's SSH control sockets, creating it if necessary."""
    default = cache_directory() / "ssh"
    if len(str(default)) <= MAX_SOCKET_DIRECTORY_LENGTH:
        return ensure_directory(default, 0o700)
    fallback = ensure_directory(Path("/tmp") / f"trivet-ssh-{os.getuid()}", 0o700)
    if fallback.stat().st_uid != os.getuid() or fallback.is_symlink():
        raise TrivetError(f"{fallback} belongs to another user", f"set XDG_CACHE_HOME to a path shorter than {default}")
    return fallback


def _operator_setting(variable: str, configuration: Path, section: str, key: str) -> str:
    """Return an Ansible setting from the operator's environment or configuration file; "" if it is not set."""
    if value := os.environ.get(variable):
        return value
    parser = configparser.ConfigParser(interpolation=None, strict=False, inline_comment_prefixes=(";",))
    try:
        parser.read(configuration, encoding="utf-8")
    except (configparser.Error, UnicodeDecodeError) as error:
        raise InputError(f"{configuration} cannot be read: {' '.join(str(error).split())}") from error
    return parser.get(section, key, fallback="")


def ansible_executable(name: str) -> str:
    """Return the path of an Ansible command, preferring the one installed alongside this Python."""
    path = Path(sys.executable).parent / name
    return str(path) if path.exists() else name
