# SPDX-License-Identifier: GPL-3.0-or-later
"""The listed service versions match what each Debian release installs."""

from __future__ import annotations

import pytest

from trivet.containers.shell import run
from trivet.node.specs.debian import BOOKWORM, TRIXIE, Release


@pytest.mark.parametrize(("root", "release"), [("daemons", BOOKWORM), ("daemons_of_trixie", TRIXIE)])
def test_the_packages_have_the_listed_versions(root: str, release: Release, request: pytest.FixtureRequest) -> None:
    listed = {
        f"php{release.php}-fpm": release.php,
        f"{release.redis_engine}-server": getattr(release, release.redis_engine),
        "mariadb-server": release.mariadb,
        "galera-4": release.galera,
        "rabbitmq-server": release.rabbitmq,
        "haproxy": release.haproxy,
        "keepalived": release.keepalived,
        "nginx": release.nginx,
    }
    known = f"--admindir={request.getfixturevalue(root).root}/var/lib/dpkg"
    output = run(["dpkg-query", known, "--show", "--showformat=${Package} ${source:Upstream-Version}\n", *listed])
    installed = dict(line.split() for line in output.splitlines())
    assert {name: ".".join(version.split(".")[:2]) for name, version in installed.items()} == listed
