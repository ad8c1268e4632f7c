# SPDX-License-Identifier: GPL-3.0-or-later
"""Which nameservers a lab's package cache asks."""

from __future__ import annotations

import pytest

from trivet.errors import GridError
from trivet.machines.lab.package_cache import _nameservers


def test_a_nameserver_that_needs_an_interface_is_left_out() -> None:
    text = "# by hand\nnameserver fe80::1%eth0\nnameserver 2001:db8::53\nnameserver 192.0.2.53\n"
    assert _nameservers(text) == "[2001:db8::53] 192.0.2.53"


@pytest.mark.parametrize(("text", "named"), [("", "no nameserver"), ("nameserver fe80::1%eth0\n", "fe80::1%eth0")])
def test_a_machine_without_one_is_told(text: str, named: str) -> None:
    with pytest.raises(GridError, match=f"names {named}, which"):
        _nameservers(text)
