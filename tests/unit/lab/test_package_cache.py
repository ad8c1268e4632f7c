# SPDX-License-Identifier: GPL-3.0-or-later
"""The nameservers that a lab's package cache uses."""

from __future__ import annotations

import pytest

from trivet.errors import GridError
from trivet.machines.lab.package_cache import _nameservers


def test_skips_a_scoped_nameserver() -> None:
    text = "# by hand\nnameserver fe80::1%eth0\nnameserver 2001:db8::53\nnameserver 192.0.2.53\n"
    assert _nameservers(text) == "[2001:db8::53] 192.0.2.53"


@pytest.mark.parametrize(("text", "named"), [("", "none"), ("nameserver fe80::1%eth0\n", "fe80::1%eth0")])
def test_reports_the_lack_of_a_usable_nameserver(text: str, named: str) -> None:
    with pytest.raises(GridError, match=f"no nameserver usable .*found: {named}"):
        _nameservers(text)
