# SPDX-License-Identifier: GPL-3.0-or-later
"""An environment's secrets. They have no defaults: each is generated once, into an Ansible Vault file outside Git."""

from __future__ import annotations

import os
import secrets
import subprocess
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import Any

import yaml

from trivet.errors import InputError, TrivetError
from trivet.machines.ansible.inventory import inventory_listing
from trivet.machines.ansible.settings import QUIET, ansible_environment, ansible_executable
from trivet.machines.ansible.yaml_writer import Loader, dump_yaml
from trivet.model.environment import Environment
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.specs.registry import secrets_of

PLATFORM_SECRETS = ("redis_password", "agent_channel_secret")
"""Required by every environment. An application declares its own."""
ADDABLE_SECRETS = ("agent_channel_secret",)
"""Used only between nodes. A converge adds them to an environment created by an earlier Trivet version."""
RENEWABLE_SECRETS = ("edge_secret", "mesh_secret")
"""Removing one from the vault is the documented way to renew it."""
SENSITIVE = "trivet_sensitive_variables"
REGENERATION_EFFECTS = {
    "application_key": "changes the database passwords and PROJECT_ENTROPY at the next deploy",
    "backup_password": "cannot open existing backups",
}


def secret_names(environment: Environment) -> tuple[str, ...]:
    """Return the secrets required by an environment's application, by the platform and by its services."""
    application_secrets = environment.application.secrets if environment.application else ()
    return tuple(dict.fromkeys((*application_secrets, *PLATFORM_SECRETS, *secrets_of(environment.terms))))


def secrets_file(environment: Environment) -> Path:
    directory = environment.inventory if environment.inventory.is_dir() else environment.inventory.parent
    return directory / "group_vars" / "all" / "secrets.yml"


def has_secrets(environment: Environment) -> bool:
    """Return whether the secrets were generated. The vault file may exist earlier, with sensitive variables only."""
    path = secrets_file(environment)
    # The vault may have been written after the environment was loaded. Decrypting it is slow, so check it last.
    return path.exists() and not (_has_only_variables(environment.variables) and _has_only_variables(read_vault(path)))


def has_every_secret(environment: Environment) -> bool:
    """Return whether no secret is missing. This reads the cached inventory, which is faster than the vault."""
    hosts = inventory_listing(environment.inventory)["_meta"]["hostvars"] if secrets_file(environment).exists() else {}
    present = hosts.get(environment.nodes[0].name, {}).get("trivet_secrets")
    return isinstance(present, dict) and all(map(present.get, secret_names(environment)))


def _has_only_variables(content: Mapping[str, Any]) -> bool:
    return SENSITIVE in content and not content.get("trivet_secrets")


def ensure_secrets(
    environment: Environment,
    *,
    in_use: Collection[str] = (),
    regenerate: Collection[str] = (),
    on_generated: Callable[[list[str]], None] = lambda _names: None,
) -> bool:
    """Generate the vault file if there is none, or add the secrets of new services. Return whether it changed.

    Args:
        in_use: The secrets that the nodes already use.
        regenerate: The secrets in use that may be generated again.
        on_generated: Called with the names of the generated secrets.

    Raises:
        InputError: The file cannot be decrypted, or lacks a secret that cannot be generated.
    """
    path = secrets_file(environment)
    content: dict[str, Any] = read_vault(path) if path.exists() else {"trivet_secrets": {}}
    addable = secret_names(environment)
    if path.exists() and not _has_only_variables(content):
        addable = (*ADDABLE_SECRETS, *secrets_of(environment.terms))
        check_secrets(environment, optional=addable)
    missing = [name for name in addable if not content["trivet_secrets"].get(name)]
    for name in regenerate:
        if name not in missing:
            raise InputError(
                f"--regenerate-secret must name a secret that {path} lacks; missing: {', '.join(missing) or 'none'}",
                f"to replace a secret, remove it first: ansible-vault edit {path}",
            )
    if lost := [name for name in missing if name in in_use and name not in (*RENEWABLE_SECRETS, *regenerate)]:
        effects = "; ".join(
            f"a new {name} {REGENERATION_EFFECTS.get(name, 'would differ from the one in use')}" for name in lost
        )
        options = " ".join(f"--regenerate-secret {name}" for name in (*regenerate, *lost))
        raise InputError(
            f"{path} lacks {', '.join(lost)}, which the nodes already use: {effects}; nothing was changed",
            f"restore it from a copy of the vault; if it is lost: trivet converge {environment.label} {options}",
        )
    if missing:
        generated = {name: secrets.token_urlsafe(24) for name in missing}
        write_vault(path, {**content, "trivet_secrets": content["trivet_secrets"] | generated})
        on_generated(missing)
    return bool(missing)


def check_secrets(environment: Environment, optional: tuple[str, ...] = ()) -> None:
    """Raise an InputError unless the vault file exists, can be decrypted and has every secret that is not optional."""
    path = secrets_file(environment)
    if not has_secrets(environment):
        problem = "has no trivet_secrets" if path.exists() else "does not exist"
        raise InputError(
            f"{path} {problem}: the secrets of {environment.name} are missing",
            f"trivet converge {environment.label} generates them on its first run",
        )
    present = read_vault(path)["trivet_secrets"]
    missing = [name for name in secret_names(environment) if name not in optional and not present.get(name)]
    if missing:
        addable = missing[0] in (*ADDABLE_SECRETS, *secrets_of(environment.terms))
        command = f"trivet converge {environment.label}" if addable else f"ansible-vault edit {path}"
        if missing[0] in REGENERATION_EFFECTS:
            command = f"if it was ever used, restore it from a copy of the vault; otherwise {command}"
        raise InputError(f"{path}: trivet_secrets.{missing[0]} is missing", command)


def read_vault(path: Path) -> dict[str, Any]:
    """Decrypt and parse a vault file. The result always has the key ``trivet_secrets``."""
    content = yaml.load(_run_ansible_vault("decrypt", path), Loader=Loader) or {}
    return {**content, "trivet_secrets": content.get("trivet_secrets") or {}}


def write_vault(path: Path, content: Mapping[str, Any]) -> None:
    """Encrypt ``content`` and replace the vault file with it."""
    text = dump_yaml(content, path, "---\n")
    path.parent.mkdir(parents=True, exist_ok=True)
    replace_file(path, _run_ansible_vault("encrypt", path, text), PRIVATE)


def _run_ansible_vault(action: str, path: Path, text: str = "") -> str:
    """Decrypt a file (``decrypt``) or encrypt a text (``encrypt``). The plaintext is never written to disk.

    Since ansible-core 2.22, ``view`` masks the vault password wherever it occurs in a value.
    """
    completed = subprocess.run(
        [ansible_executable("ansible-vault"), action, "--output=-", str(path) if action == "decrypt" else "-"],
        env={**os.environ, **ansible_environment(), **QUIET},
        capture_output=True,
        encoding="utf-8",
        check=False,
        input=text,
        timeout=60,
    )
    if completed.returncode != 0:
        # The paragraphs after the first repeat it.
        reason = " ".join(completed.stderr.strip().partition("\n\n")[0].split())
        password_file = ansible_environment()["ANSIBLE_VAULT_PASSWORD_FILE"]
        message = f"{path} cannot be opened with the vault password in {password_file}: {reason}"
        raise InputError(message) if action == "decrypt" else TrivetError(message)
    return completed.stdout
