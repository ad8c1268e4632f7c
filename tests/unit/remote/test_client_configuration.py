# SPDX-License-Identifier: GPL-3.0-or-later
"""How the real OpenSSH combines Trivet's options with an operator's configuration."""

import configparser
import shlex
import subprocess

import pytest

from trivet.machines.ansible.settings import SSH_ARGUMENTS, SSH_KEEPALIVE
from trivet.machines.remote.login import ssh_command
from trivet.model import Node
from trivet.paths import collection_root

CONFIGURATION = (
    "RemoteCommand tmux attach\nRequestTTY force\nPermitLocalCommand yes\nLocalCommand echo hello\nUser ops\n"
)


@pytest.mark.parametrize("command", [ssh_command(Node("node-1", 1, "192.0.2.1")), ["ssh", *shlex.split(SSH_ARGUMENTS)]])
def test_settings_for_interactive_logins_are_overridden(tmp_path, command):
    (tmp_path / "config").write_text(CONFIGURATION)
    # -G prints the settings, and connects to nothing.
    output = subprocess.check_output([*command, "-G", "-F", tmp_path / "config", "node-1", "true"], text=True)
    assert {"requesttty false", "permitlocalcommand no", "user ops"} <= set(output.splitlines())
    assert "tmux" not in output


def test_plain_ansible_has_the_same_options():
    parser = configparser.ConfigParser()
    parser.read(collection_root() / "ansible.cfg")
    assert parser["ssh_connection"]["ssh_args"] == f"{SSH_ARGUMENTS} {SSH_KEEPALIVE}"
