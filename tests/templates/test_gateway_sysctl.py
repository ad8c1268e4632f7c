# SPDX-License-Identifier: GPL-3.0-or-later
"""The gateway's kernel settings, loaded in a network namespace."""

import subprocess

import pytest

from tests.templates.conftest import Environment

LOAD = """
ip link add "$1" type veth peer name other
sysctl --quiet --load=-
cat "/proc/sys/net/ipv4/conf/$1/arp_ignore"
"""


@pytest.mark.parametrize("interface", ["eth0", "eth0.100", "bond0.10.20"])
def test_settings_apply_to_any_interface_name(production: Environment, interface: str) -> None:
    files = production.render("gateway", "production-1", gateway_interface=interface)
    (text,) = (file.content for file in files.values() if "arp_ignore" in file.content)
    command = ["unshare", "--net", "sh", "-ec", LOAD, "sh", interface]
    assert subprocess.run(command, input=text, capture_output=True, text=True, check=True).stdout == "1\n"
