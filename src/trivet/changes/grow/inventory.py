# SPDX-License-Identifier: GPL-3.0-or-later
"""Add the new nodes to the inventory, and remove them again."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import yaml

from trivet.changes.grow.plan import GrowPlan, NewNode
from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.model import Environment
from trivet.model.environment import SERVICE_GROUP
from trivet.node.common.atomic import replace_file

GATEWAYS = "trivet_gateway_addresses"
NODES_FILE = "trivet-nodes.yml"
"""Ansible reads the files in alphabetical order, and the first node must stay first."""
SETTINGS_FILE = "group_vars/all/environment.yml"
LOGIN_VARIABLES = ("ansible_user", "ansible_port", "ansible_ssh_private_key_file", "ansible_ssh_common_args")
HEADER = "---\n# The nodes that `trivet grow` added. Keep this file with the inventory.\n"


def with_new_nodes(environment: Environment, plan: GrowPlan) -> Environment:
    """Return the environment as it will be, without writing anything. Raise InputError if that is invalid."""
    first = environment.nodes[0]
    hosts = {first.name: {}, **{node.name: _host_variables(node) for node in plan.nodes}}
    variables = {name: {**first.variables, **plan.variables, **own} for name, own in hosts.items()}
    listing = {SERVICE_GROUP: {"hosts": list(hosts)}, "_meta": {"hostvars": variables}}
    return Environment.from_inventory(listing, environment.inventory)


def first_node_only(environment: Environment) -> Environment:
    return replace(environment, nodes=environment.nodes[:1])


def add_nodes(environment: Environment, plan: GrowPlan) -> Environment:
    """Write the nodes and the variables, or nothing if other files would override them. Idempotent."""

    def write(login: Mapping[str, Any]) -> Environment:
        hosts = {node.name: {**_host_variables(node), **login} for node in plan.nodes}
        text = HEADER + yaml.safe_dump({"all": {"children": {SERVICE_GROUP: {"hosts": hosts}}}})
        return _write(environment, text, plan.variables, plan.names)

    grown = write({})
    # The plan checked the first node's login, which may be set for that host alone.
    first, second = (node.variables for node in grown.nodes[:2])
    login = {name: first[name] for name in LOGIN_VARIABLES if name in first and first[name] != second.get(name)}
    return write(login) if login else grown


def check_editable(environment: Environment, variables: Mapping[str, Any]) -> None:
    """Raise InputError unless the variables can be written to the settings file."""
    path = environment.inventory / SETTINGS_FILE
    try:
        yaml.compose(with_variables(_read(path), variables))
    except (InputError, OSError, UnicodeError, yaml.YAMLError) as error:
        raise InputError(
            f"cannot edit {path}: it must be unencrypted YAML with one variable per line", "rename that file"
        ) from error


def remove_nodes(environment: Environment, plan: GrowPlan) -> Environment:
    """Undo :func:`add_nodes`. Idempotent."""
    return _write(environment, "", plan.former_variables, ())


def _host_variables(node: NewNode) -> dict[str, Any]:
    return {"ansible_host": node.host, "trivet_address": node.address, "trivet_node_id": node.node_id}


def _write(environment: Environment, nodes: str, variables: Mapping[str, Any], names: tuple[str, ...]) -> Environment:
    nodes_file, settings_file = environment.inventory / NODES_FILE, environment.inventory / SETTINGS_FILE
    before = {path: _read(path) for path in (nodes_file, settings_file)}
    try:
        _store({nodes_file: nodes, settings_file: with_variables(before[settings_file], variables)})
        loaded = load_environment(str(environment.inventory))
        differing = [name for name, value in variables.items() if loaded.variables.get(name) != value]
        if differing or tuple(node.name for node in loaded.nodes[1:]) != names:
            raise InputError(f"another file sets {', '.join(differing) or SERVICE_GROUP}")
    except (InputError, OSError, yaml.YAMLError) as error:
        _store(before)
        raise InputError(
            f"cannot update {environment.inventory}: {error}", f"move {', '.join(variables)} to {settings_file}"
        ) from error
    return loaded


def _read(path: Path) -> str:
    return path.read_bytes().decode() if path.exists() else ""


def _store(texts: Mapping[Path, str]) -> None:
    """Write the files that differ, and remove those whose text is empty."""
    for path, text in texts.items():
        if not text:
            path.unlink(missing_ok=True)
        elif text != _read(path):
            path.parent.mkdir(parents=True, exist_ok=True)
            replace_file(path.resolve(), text, path.stat().st_mode & 0o777 if path.exists() else None)


def with_variables(text: str, variables: Mapping[str, Any]) -> str:
    """Set top-level keys in a YAML document, or remove those whose value is None. All other text is kept."""
    newline = "\r\n" if "\r\n" in text else "\n"
    for name, value in variables.items():
        document = yaml.compose(text)
        if document is not None and document.value and not isinstance(document, yaml.MappingNode):
            raise InputError(f"{SETTINGS_FILE} is encrypted, or has no variables")
        line = "" if value is None else f"{name}: {json.dumps(value)}"
        key, node = next((pair for pair in (document.value if document else ()) if pair[0].value == name), (None, None))
        if key is None or node is None:
            text += (newline if text and not text.endswith("\n") else "") + f"{line}{newline}" * bool(line)
            continue
        # A block sequence ends where the next key begins, after any comments.
        last = node.value[-1] if isinstance(node, yaml.SequenceNode) and not node.flow_style else node
        rest = text[last.end_mark.index :]
        text = text[: key.start_mark.index] + line + (rest if line else rest.partition("\n")[2])
    return text
