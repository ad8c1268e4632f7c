# SPDX-License-Identifier: GPL-3.0-or-later
"""The contract of the application's releases."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.contract import Contract, Place

RELEASES = Place(name="releases_directory", default=Path("/srv/releases"), what="the code of each release, root's")
INSTANCES = Place(
    name="instances_directory",
    default=Path("/etc/trivet/application"),
    what="a folder for each instance; `current` is a link to the one that customers get",
)
LOCAL = Place(
    name="local_mounts_directory",
    default=Path("/srv/local"),
    what="mounts of the application that each node has for itself",
)
GENERATED = Place(
    name="generated_directory",
    default=Path("/srv/generated"),
    what="what the deploy hook generated, static content above all: a folder for each instance",
)
SOCKETS = Place(name="instances_sockets", default=Path("/run/trivet-app"), what="sockets between nginx and an instance")
STORE = ".trivet"
"""Folder of the shared volume with the archives of releases and the instance of the environment; only root reads it."""
OWN = ".instances"
"""Folder of the shared volume with what belongs to one instance alone: a folder for each."""
UNIT = "trivet-app@"
"""The template that an instance is a unit of."""
HOME = "/app"
"""Where an instance sees its code (Platform.sh: ``PLATFORM_APP_DIR``)."""
BUILT = "init"
"""Folder of a release in which ece-tools keeps what the build made below a mount. ``pub/static`` is made of absolute
links into it (``Filesystem/DirectoryCopier/SubSymlinkStrategy``)."""
HOOKS = ("deploy", "post_deploy")
SHARED_MEMORY_MIB = 256
"""Size of the private ``/dev/shm`` of each unit of an instance. Magento's L2 cache empties itself when that is full."""
STEPS = 5
"""Number of the steps that a deploy asks of a node's agent. It grows with each that an earlier agent does not know."""

CONTRACT = Contract(
    service="application", places=(RELEASES, INSTANCES, LOCAL, GENERATED, SOCKETS), secrets=("application_key",)
)


def is_own(source: str) -> bool:
    """Whether the folder of a mount belongs to one instance."""
    return source.startswith(f"{GENERATED.default}/") or f"/{OWN}/" in source
