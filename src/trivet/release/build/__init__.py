# SPDX-License-Identifier: GPL-3.0-or-later
"""Build application releases in ephemeral, unprivileged containers.

A release is an archive plus a manifest. Its name is a hash of all build inputs (Git tree, build settings, runtime and
builder image), so the same inputs are built only once. A failed build changes nothing.
"""

from __future__ import annotations

from trivet.errors import BuildError
from trivet.release.build.build import build, release_name
from trivet.release.build.cache import clear_cache
from trivet.release.build.settings import BuildSettings, PackageSource
from trivet.release.build.store import Release, Store
from trivet.release.build.tree import Tree, tree_of_commit, tree_of_directory

__all__ = [
    "BuildError",
    "BuildSettings",
    "PackageSource",
    "Release",
    "Store",
    "Tree",
    "build",
    "clear_cache",
    "release_name",
    "tree_of_commit",
    "tree_of_directory",
]
