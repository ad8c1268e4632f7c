# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the SSH and sudo command lines for a node, and separate a command's output from login banners.

The settings come from Ansible's connection variables, as resolved by :mod:`trivet.machines.ansible.listing`.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Sequence

from trivet.errors import InputError
from trivet.model.environment import UNATTENDED_SSH, Node

CONNECT_SECONDS = 5
KEEPALIVE_SECONDS = 3
FACTOR_VARIABLE = "TRIVET_TIMEOUT_FACTOR"
LOGIN_SHELL = ("bash", "--login")
"""The shell for nodes that are not reached over SSH."""
OUTPUT_MARKER = "--- trivet: the answer begins ---"
"""Printed before a command's output, to separate it from the output of a `.bashrc` or a banner."""
NON_INTERACTIVE_FLAGS = ("-n", "--non-interactive")
"""sudo flags that prevent it from reading a password."""
SUDO = ("sudo", "ansible.builtin.sudo")


def timeout_factor() -> int:
    """Return the factor for the timeouts of connections, remote commands and the lease. It is for slow machines."""
    text = os.environ.get(FACTOR_VARIABLE) or "1"
    if not re.fullmatch("[1-9][0-9]?", text):
        raise InputError(f"{FACTOR_VARIABLE} is {text!r}; it must be a number from 1 to 99", f"unset {FACTOR_VARIABLE}")
    return int(text)


def ssh_command(node: Node, *overrides: str) -> list[str]:
    """Return the ssh argv for a node, with timeouts and the inventory's options, but without the destination.

    Args:
        overrides: Options that take precedence over the inventory's.
    """
    command = [
        "ssh", "-T", *overrides, *UNATTENDED_SSH,
        "-o", "BatchMode=yes",
        "-o", f"ConnectTimeout={CONNECT_SECONDS * timeout_factor()}",
        "-o", f"ServerAliveInterval={KEEPALIVE_SECONDS * timeout_factor()}", "-o", "ServerAliveCountMax=3",
        "-o", "LogLevel=ERROR",
    ]  # fmt: skip
    command += _options(node, "ansible_ssh_args")
    if node.variables.get("ansible_host_key_checking", True) in (False, "False", "false", "no"):
        command += ["-o", "StrictHostKeyChecking=no"]
    return command


def manual_login_command(node: Node) -> str:
    """Return the ssh command that an operator can type to log in to a node."""
    return shlex.join(["ssh", *_options(node), node.login])


def _options(node: Node, *extra_variables: str) -> list[str]:
    """Return a node's ssh options from the inventory. The options in ``extra_variables`` take precedence."""
    variables = node.variables
    options = []
    if variables.get("ansible_ssh_private_key_file"):
        options += ["-i", str(variables["ansible_ssh_private_key_file"])]
    if variables.get("ansible_port"):
        options += ["-p", str(variables["ansible_port"])]
    for name in (*extra_variables, "ansible_ssh_common_args", "ansible_ssh_extra_args"):
        options += shlex.split(str(variables.get(name) or ""))
    return options


def become_argv(node: Node) -> list[str]:
    """Return the sudo argv that runs a command as root; an empty list if the login user is root."""
    variables = node.variables
    if variables.get("ansible_user", "root") == "root":
        return []
    method, user = variables.get("ansible_become_method") or "sudo", variables.get("ansible_become_user") or "root"
    if method not in SUDO or user != "root":
        raise InputError(
            f"{node.name}: Trivet can only become root with sudo, but the inventory has {method} and {user}"
        )
    flags = shlex.split(str(variables.get("ansible_become_flags") or "-H -S -n"))
    if become_password(node):
        flags = [*(flag for flag in flags if flag not in NON_INTERACTIVE_FLAGS), "-k", "-S", "-p", ""]
    return [str(variables.get("ansible_become_exe") or "sudo"), *flags, "-u", "root", "--"]


def become_password(node: Node) -> str:
    return str(node.variables.get("ansible_become_password") or "")


def as_root_line(node: Node, command: Sequence[str], *, terminal: bool) -> str:
    """Return a shell line that runs a command as root.

    Args:
        terminal: Whether sudo can prompt on a terminal. Otherwise stdin must start with :func:`stdin_preamble`,
            which is skipped whether or not sudo consumes the password.
    """
    become = become_argv(node)
    if become and terminal:
        return shlex.join([become[0], "-H", "-u", "root", "--", *command])
    if stdin_preamble(node):
        skip = f'while IFS= read -r line && [ "$line" != {shlex.quote(OUTPUT_MARKER)} ]; do :; done; exec "$@"'
        return shlex.join([*become, "/bin/sh", "-c", skip, "sh", *command])
    return shlex.join([*become, *command])


def stdin_preamble(node: Node) -> bytes:
    """Return the bytes to send before a command's input: the sudo password, if any, followed by the marker."""
    if node.door is not None:
        return stdin_preamble(node.door.machine) if node.door.machine else b""
    password = become_password(node) if become_argv(node) else ""
    return f"{password}\n{OUTPUT_MARKER}\n".encode() if password else b""


def strip_banner(output: str) -> str:
    """Return the output after the marker, or all of it if there is no marker."""
    before, mark, after = output.partition(f"{OUTPUT_MARKER}\n")
    return after if mark else before


def argv_with_marker(command: Sequence[str]) -> list[str]:
    """Make an argv whose last argument is a shell line print the output marker first."""
    return [*command[:-1], f"echo {shlex.quote(OUTPUT_MARKER)}; exec {command[-1]}"]
