# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the application's releases."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import Place, ServiceSpec

RELEASES = Place(
    name="releases_directory", default=Path("/srv/releases"), what="the code of each release, owned by root"
)
INSTANCES = Place(
    name="instances_directory",
    default=Path("/etc/trivet/application"),
    what="one directory per instance; `current` links to the active one",
)
LOCAL = Place(
    name="local_mounts_directory",
    default=Path("/srv/local"),
    what="the application's node-local mounts",
)
GENERATED = Place(
    name="generated_directory",
    default=Path("/srv/generated"),
    what="output of the deploy hook, mainly static content; one directory per instance",
)
SOCKETS = Place(name="instances_sockets", default=Path("/run/trivet-app"), what="sockets between nginx and an instance")
STORE = ".trivet"
"""Directory on the shared volume with the release archives and the environment's instance. Readable by root only."""
PRIVATE_MOUNTS = ".instances"
"""Directory on the shared volume with one private subdirectory per instance."""
UNIT = "trivet-app@"
"""The systemd template unit for instances."""
HOME = "/app"
"""The path at which an instance sees its code (Platform.sh: ``PLATFORM_APP_DIR``)."""
BUILT = "init"
"""Directory of a release in which ece-tools stores build output that a mount would hide. ``pub/static`` consists of
absolute links into it (``Filesystem/DirectoryCopier/SubSymlinkStrategy``)."""
HOOKS = ("deploy", "post_deploy")
SHARED_MEMORY_MIB = 256
"""Size of the private ``/dev/shm`` of each unit of an instance. Magento's L2 cache empties itself when that is full."""
STANDBY_MINUTES = 10
"""How long the previous instance keeps running after a deploy or rollback."""
STEPS = 6
"""The version of the deploy steps that an agent supports. Increment it for each step that older agents lack."""

SPEC = ServiceSpec(
    service="application", places=(RELEASES, INSTANCES, LOCAL, GENERATED, SOCKETS), secrets=("application_key",)
)


def is_instance_private(source: str) -> bool:
    return source.startswith(f"{GENERATED.default}/") or f"/{PRIVATE_MOUNTS}/" in source
