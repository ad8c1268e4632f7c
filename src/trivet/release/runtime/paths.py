# SPDX-License-Identifier: GPL-3.0-or-later
"""The paths of a release and its mounts on a node."""

from __future__ import annotations

import posixpath
from dataclasses import dataclass

from trivet.errors import InputError
from trivet.release.project.application import Application, Mount

HOME = "/app"
"""The code directory as the application sees it. Projects hard-code it in php.ini, op-exclude.txt and scripts."""


@dataclass(frozen=True)
class ReleasePaths:
    """The absolute paths of a release on a node.

    Attributes:
        release: The read-only code, as the host and nginx see it.
        shared: Parent of the shared mounts, identical on all nodes.
        local: Parent of the node-local ``local``, ``instance`` and ``storage`` mounts.
        temporary: Parent of the ``tmp`` mounts.
        socket: The socket between nginx and PHP-FPM.
        home: The code as PHP-FPM, hooks, crons and workers see it in their mount namespace.
        generated: Parent of the per-release mounts on the local disk.
        settings: Parent of the per-release mounts on the shared volume.
    """

    release: str
    shared: str
    local: str
    temporary: str
    socket: str
    home: str = HOME
    generated: str = ""
    settings: str = ""

    def source(self, mount: Mount) -> str:
        """Return the host directory behind a mount. Raises InputError if it escapes its parent directory."""
        folders = {
            "shared": self.shared,
            "service": self.shared,
            "tmp": self.temporary,
            "generated": self.generated,
            "settings": self.settings,
        }
        return _safe_join(folders.get(mount.source, self.local), mount.source_path)

    def on_host(self, application: Application, path: str) -> str:
        """Translate an application-relative path to a host path, following mounts. Raises InputError if it escapes."""
        path = posixpath.normpath(path or ".")
        mount = find_mount(application, path)
        if mount is None:
            return _safe_join(self.release, path)
        return _safe_join(self.source(mount), posixpath.relpath(path, mount.path))


@dataclass(frozen=True)
class BindMount:
    """A bind mount from a host directory to a path in the application's mount namespace."""

    source: str
    target: str


def bind_mounts(application: Application, paths: ReleasePaths) -> tuple[BindMount, ...]:
    """Return an application's bind mounts, parents first. Raises InputError if a path escapes its directory."""
    return tuple(
        BindMount(paths.source(mount), _safe_join(paths.home, mount.path))
        for mount in sorted(application.mounts, key=lambda mount: mount.path.split("/"))
    )


def find_mount(application: Application, path: str) -> Mount | None:
    """Return the innermost mount that contains a path; None if the path is part of the release."""
    while path and path not in application.mounts_by_path:
        path = path.rpartition("/")[0]
    return application.mounts_by_path.get(path)


def _safe_join(directory: str, path: str) -> str:
    joined = posixpath.normpath(posixpath.join(directory, path))
    if joined != directory and not joined.startswith(f"{directory.rstrip('/')}/"):
        raise InputError(f"{path} is outside {directory}", "trivet project check shows which key is wrong")
    return joined
