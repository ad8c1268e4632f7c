# SPDX-License-Identifier: GPL-3.0-or-later
"""Clusters whose power can be cut, running the Debian release in TRIVET_POWER_RELEASE."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial

import pytest

from tests.power.cluster import Cluster, cluster_in
from tests.templates.conftest import FACTS, Environment, daemons_of
from trivet.containers.machine import install_packages
from trivet.node.specs.debian import DEFAULT, RELEASES

RELEASE = RELEASES[os.environ.get("TRIVET_POWER_RELEASE", DEFAULT.name)]
Clusters = Callable[..., AbstractContextManager[Cluster]]


@pytest.fixture(scope="session")
def clusters(tmp_path_factory: pytest.TempPathFactory) -> Clusters:
    """Return a cluster factory that takes a directory and role variables."""
    install_packages(print, ("e2fsprogs", "iproute2", "mmdebstrap", "restic"))
    facts = {**FACTS, "distribution_major_version": RELEASE.version}
    environment = Environment("production", tmp_path_factory.mktemp("inventory"), facts)
    environment.variables._extra_vars["base_debian_release"] = RELEASE.name
    return partial(cluster_in, environment=environment, debian=daemons_of(environment, RELEASE).root)
