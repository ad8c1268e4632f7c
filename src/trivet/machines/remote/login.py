# SPDX-License-Identifier: GPL-3.0-or-later
"""How a node is logged in to: the words of OpenSSH, becoming root there, and the answer in what SSH says.

Its variables are those of Ansible, with what its settings add (:mod:`trivet.machines.ansible.listing`).
"""

from __future__ import annotations

import shlex
from collections.abc import Sequence

from trivet.errors import InputError
from trivet.model.environment import UNATTENDED_SSH, Node

CONNECT_SECONDS = 5
LOGIN_SHELL = ("bash", "--login")
"""Of a node without SSH, which has no other."""
MARK = "--- trivet: the answer begins ---"
"""Printed before a command: what a `.bashrc` or a banner says on standard output comes before it."""
PASSWORD_FOLLOWS = ("-n", "--non-interactive")
"""Flags of sudo that forbid it to take a password."""
SUDO = ("sudo", "ansible.builtin.sudo")


def ssh_command(node: Node, *own: str) -> list[str]:
    """The OpenSSH command for a node, without its login: options that the inventory asks for, and bounded waiting.

    Args:
        own: options that hold before the inventory's: of one that is given twice, ssh takes the first.
    """
    command = [
        "ssh", "-T", *own, *UNATTENDED_SSH,
        "-o", "BatchMode=yes",
        "-o", f"ConnectTimeout={CONNECT_SECONDS}",
        "-o", "ServerAliveInterval=3", "-o", "ServerAliveCountMax=3",
        "-o", "LogLevel=ERROR",
    ]  # fmt: skip
    command += _options(node, "ansible_ssh_args")
    if node.variables.get("ansible_host_key_checking", True) in (False, "False", "false", "no"):
        command += ["-o", "StrictHostKeyChecking=no"]
    return command


def login_by_hand(node: Node) -> str:
    """What an operator types to log in to a node."""
    return shlex.join(["ssh", *_options(node), node.login])


def _options(node: Node, *more: str) -> list[str]:
    """Options of ssh that the inventory has for a node.

    Args:
        more: names of variables with further ones, which come first.
    """
    variables = node.variables
    options = []
    if variables.get("ansible_ssh_private_key_file"):
        options += ["-i", str(variables["ansible_ssh_private_key_file"])]
    if variables.get("ansible_port"):
        options += ["-p", str(variables["ansible_port"])]
    for name in (*more, "ansible_ssh_common_args", "ansible_ssh_extra_args"):
        options += shlex.split(str(variables.get(name) or ""))
    return options


def escalation(node: Node) -> list[str]:
    """The words before a command that make it root's; none where the login is root's.

    Raises:
        InputError: the inventory wants another way than sudo, or another user than root.
    """
    variables = node.variables
    if variables.get("ansible_user", "root") == "root":
        return []
    method, user = variables.get("ansible_become_method") or "sudo", variables.get("ansible_become_user") or "root"
    if method not in SUDO or user != "root":
        raise InputError(f"{node.name}: Trivet becomes root by sudo, and the inventory says {method} and {user}")
    flags = shlex.split(str(variables.get("ansible_become_flags") or "-H -S -n"))
    if password_of(node):
        flags = [*(flag for flag in flags if flag not in PASSWORD_FOLLOWS), "-k", "-S", "-p", ""]
    return [str(variables.get("ansible_become_exe") or "sudo"), *flags, "-u", "root", "--"]


def password_of(node: Node) -> str:
    """What sudo asks for; empty where it asks for nothing."""
    return str(node.variables.get("ansible_become_password") or "")


def as_root(node: Node, command: Sequence[str]) -> str:
    """The line for the login's shell that runs a command as root, after the mark: see :func:`as_root_line`."""
    return marked(as_root_line(node, command, terminal=False))


def as_root_line(node: Node, command: Sequence[str], *, terminal: bool) -> str:
    """The line for the login's shell that runs a command as root.

    Args:
        terminal: whether it runs on a terminal, where sudo asks a person. Else the command's input must begin with
            :func:`preface`: nobody knows beforehand whether sudo takes the password.
    """
    become = escalation(node)
    if become and terminal:
        return shlex.join([become[0], "-H", "-u", "root", "--", *command])
    if preface(node):
        skip = f'while IFS= read -r line && [ "$line" != {shlex.quote(MARK)} ]; do :; done; exec "$@"'
        return shlex.join([*become, "/bin/sh", "-c", skip, "sh", *command])
    return shlex.join([*become, *command])


def preface(node: Node) -> bytes:
    """What the input of a command begins with: the password for sudo, and a mark where the command's own begins."""
    if node.door is not None:
        return preface(node.door.machine) if node.door.machine else b""
    password = password_of(node) if escalation(node) else ""
    return f"{password}\n{MARK}\n".encode() if password else b""


def marked(line: str) -> str:
    """A line for a shell that says first where its answer begins."""
    return f"echo {shlex.quote(MARK)}; exec {line}"


def answer_in(said: str) -> str:
    """What a command printed, of all that came over SSH."""
    before, mark, answer = said.partition(f"{MARK}\n")
    return answer if mark else before


def marked_command(command: Sequence[str]) -> list[str]:
    """A command of this machine whose last word is a line for a shell, which then says where its answer begins."""
    return [*command[:-1], marked(command[-1])]
