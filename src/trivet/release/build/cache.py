# SPDX-License-Identifier: GPL-3.0-or-later
"""Persistent build caches: one directory per application, locked by one build at a time.

Projects never share a cache, because one project's hook could plant packages that another project installs.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from trivet.containers.locks import locked
from trivet.containers.shell import remove_directory
from trivet.release.build.settings import BuildSettings


def workspace_directory(cache: Path, project: str, application: str) -> Path:
    """Return the directory of an application's workspace and cached steps. Builders cannot see all of it."""
    return cache / ".workspaces" / project / application


@contextmanager
def locked_cache(settings: BuildSettings, application: str, on_wait: Callable[[], None]) -> Iterator[Path]:
    """Lock and yield an application's cache directory; call ``on_wait`` once if another build holds the lock."""
    folder = settings.cache / settings.project / application
    with locked(folder.with_suffix(".lock"), on_wait):
        # Files written by root in a builder belong to root on the host, so keep other users out.
        settings.cache.chmod(0o700)
        folder.mkdir(parents=True, exist_ok=True)
        yield folder


def clear_cache(cache: Path, project: str, application: str | None) -> tuple[str, ...]:
    """Clear the cache of one application, or of all if ``application`` is None, and return their names.

    Waits for any build that is using a cache.
    """
    cleared = []
    for folder in sorted(path for path in (cache / project).glob(application or "*") if path.is_dir()):
        with locked(folder.with_suffix(".lock")):
            shutil.rmtree(folder)
            remove_directory(workspace_directory(cache, project, folder.name))
        cleared.append(folder.name)
    return tuple(cleared)
