# SPDX-License-Identifier: GPL-3.0-or-later
"""Limits set manually with `incus config set` must not prevent listing or removing a lab."""

from trivet.containers.instances import _parse_cpus, _parse_mib


def test_parses_all_incus_limit_formats():
    assert list(map(_parse_mib, ["1920MiB", "5GiB", "4GB", "2097152", "50%", ""])) == [1920, 5120, 3814, 2, 0, 0]
    assert list(map(_parse_cpus, ["2", "0-1,3", "1-1", ""])) == [2, 3, 1, 0]
