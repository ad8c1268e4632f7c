# SPDX-License-Identifier: GPL-3.0-or-later
"""The scratch database's image, and its separation from other ephemeral containers."""

from __future__ import annotations

from trivet.containers.egress import address
from trivet.containers.ephemeral import MAX_SLOTS, TOOLS
from trivet.machines.scratch import PACKAGES, SERVERS
from trivet.release.build.builder import BUILDERS


def test_no_two_containers_share_an_address_a_name_or_a_lock() -> None:
    each = [(kind, place) for kind in (BUILDERS, SERVERS) for place in range(MAX_SLOTS)]
    for of in (
        lambda kind, place: address(kind.first_host + place),
        lambda kind, place: kind.instance(place),
        lambda kind, place: kind.lock(place),
    ):
        assert len({of(kind, place) for kind, place in each}) == len(each)


def test_the_image_has_the_tools_for_a_restore() -> None:
    assert {"mariadb-server", "mariadb-backup", "restic", "openssh-client", *TOOLS} <= set(PACKAGES)
