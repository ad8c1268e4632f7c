# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of a Magento, ``app/etc``: each deploy writes them, so each instance has its own on the shared volume.

They begin as a copy of those that serve. So a hook closes no door of the release before, and a roll-back finds its own.
"""

from __future__ import annotations

import time
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.services.application import hooks, magento
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import HOME, is_own

SECONDS = 120.0


def folder_of(found: Instance) -> Path | None:
    """Where an instance has its settings; None where they are part of the code."""
    target = f"{HOME}/{magento.SETTINGS_FOLDER}"
    return next((Path(mount.source) for mount in found.mounts if mount.target == target), None)


def begin(found: Instance, serving: Instance | None) -> None:
    """Have the settings that serve as its own, where an instance has its own and none in it yet.

    Raises:
        AgentError: they cannot be copied.
    """
    target = f"{HOME}/{magento.SETTINGS_FOLDER}"
    mount = next((item for item in found.mounts if item.target == target and is_own(item.source)), None)
    if mount is None or any(Path(mount.source).iterdir()):
        return
    former = (folder_of(serving) if serving else None) or Path(mount.begins_as)
    if mount.begins_as and former.is_dir():
        run_command(["cp", "--archive", "--no-target-directory", str(former), mount.source], SECONDS)
    settle(found, serving)


def settle(found: Instance, serving: Instance | None, *, keep_key: bool = False) -> None:
    """Have crons as in the settings that serve, and a cache of its own: two releases must not read one another's.

    Nothing changes where an instance has no settings of its own, or where these are more than values.

    Args:
        keep_key: have the key that data is encrypted with now, too.

    Raises:
        AgentError: they cannot be read, or not be written.
    """
    folder = folder_of(found)
    if folder is None or not is_own(str(folder)) or not (folder / magento.SETTINGS).is_file():
        return
    before = folder_of(serving) if serving else None
    words = [str(folder / magento.SETTINGS), str((before or folder) / magento.SETTINGS), "key" if keep_key else ""]
    prefix = f"t{time.time_ns() // 10**6:x}_"
    run_command(hooks.as_user(found.user, str(found.php_program), "-r", magento.SETTLE, "--", *words, prefix), SECONDS)
