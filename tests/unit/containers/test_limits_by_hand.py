# SPDX-License-Identifier: GPL-3.0-or-later
"""A node that was made larger by `incus config set` keeps no lab from being listed or removed."""

from trivet.containers.instances import _mebibytes, _processors


def test_limits_are_read_as_incus_takes_them():
    assert list(map(_mebibytes, ["1920MiB", "5GiB", "4GB", "2097152", "50%", ""])) == [1920, 5120, 3814, 2, 0, 0]
    assert list(map(_processors, ["2", "0-1,3", "1-1", ""])) == [2, 3, 1, 0]
