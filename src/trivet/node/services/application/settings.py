# SPDX-License-Identifier: GPL-3.0-or-later
"""Magento's ``app/etc`` directory. Every deploy rewrites it, so each instance has its own copy on the shared volume.

The copy starts from the active instance's. A hook therefore cannot break the previous release, and a rollback finds
its settings intact.
"""

from __future__ import annotations

import time
from pathlib import Path

from trivet.node.common.command import run_command
from trivet.node.services.application import hooks, magento
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import HOME, is_instance_private

TARGET = f"{HOME}/{magento.SETTINGS_DIRECTORY}"
TIMEOUT_SECONDS = 120.0


def directory_of(instance: Instance) -> Path | None:
    """Return an instance's settings directory, or None if the settings are part of the code."""
    return next((Path(mount.source) for mount in instance.mounts if mount.target == TARGET), None)


def seed(instance: Instance, active: Instance | None) -> None:
    """Copy the active instance's settings into the instance's own settings directory, if that is empty."""
    mount = next((item for item in instance.mounts if item.target == TARGET and is_instance_private(item.source)), None)
    if mount is None or any(Path(mount.source).iterdir()):
        return
    source = (directory_of(active) if active else None) or Path(mount.begins_as)
    if mount.begins_as and source.is_dir():
        run_command(["cp", "--archive", "--no-target-directory", str(source), mount.source], TIMEOUT_SECONDS)
    rewrite_env_php(instance, active)


def rewrite_env_php(instance: Instance, active: Instance | None, *, keep_key: bool = False) -> None:
    """Rewrite env.php with the active instance's cron setting and a new cache prefix, so releases share no cache.

    Does nothing if the instance has no settings of its own, or if env.php contains more than literal values.

    Args:
        keep_key: Also copy the active instance's encryption key.
    """
    directory = directory_of(instance)
    if directory is None or not is_instance_private(str(directory)) or not (directory / magento.SETTINGS).is_file():
        return
    active_directory = directory_of(active) if active else None
    files = (str(item / magento.SETTINGS) for item in (directory, active_directory or directory))
    arguments = [*files, "key" if keep_key else "", f"t{time.time_ns() // 10**6:x}_"]
    php = [str(instance.php_program), "-r", magento.REWRITE_ENV_PHP, "--", *arguments]
    run_command(hooks.as_user(instance.user, *php), TIMEOUT_SECONDS)
