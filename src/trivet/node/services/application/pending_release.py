# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a new release's deploy hook in isolation, then publish or revert what it wrote."""

from __future__ import annotations

import contextlib
import shutil

from trivet.node.common.errors import AgentError
from trivet.node.services.application import (
    generated,
    hooks,
    instance,
    mount_overlay,
    recipes,
    sessions,
    settings,
    static,
    static_trace,
)
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.releases import RETAINED_RELEASES, Store
from trivet.node.services.application.upgrade import forecast, stamp
from trivet.node.specs.application import HOOKS, PRIVATE_MOUNTS

DEPLOY = HOOKS[0]


def seed_settings(target: Instance, store: Store) -> None:
    active = store.recorded()
    for app in target.together:
        settings.seed(app, same_application(active, app))


def run_deploy_hook(target: Instance, store: Store, seconds: float) -> None:
    """Run the deploy hook without affecting live traffic. If no release is active, it writes directly to the mounts."""
    active = store.recorded()
    for app in target.together:
        hooks.wait_for_previous_run(app, DEPLOY, seconds)
        previous = same_application(active, app)
        if not (has_static := static.is_generated(app)):
            generated.seed(app, previous)
        overrides = _isolate(app) if previous is not None and DEPLOY in app.hooks else {}
        if (recipe := recipes.of(app)) is None:
            hooks.run_hook(app, DEPLOY, seconds, overrides)
            continue
        upgrades = not forecast.is_upgraded(app)
        script = recipe.deploy(upgrade=upgrades, static=not has_static)
        trace = static_trace.start(app) if static.applies(app) and not has_static else ""
        with stamp.renew(app) if upgrades else contextlib.nullcontext():
            hooks.run_script(app, DEPLOY, trace + script.text, seconds, {**overrides, **script.files})
        if static.applies(app):
            static.refresh_after_hook(app, seconds, overrides)


def provide_static(target: Instance, active: Instance, seconds: float) -> str:
    """Prepare static content before the deploy hook, without affecting live traffic. Return a progress message."""
    hooks.wait_for_previous_run(target, DEPLOY, seconds)
    try:
        reason = static.provide(target, active, seconds, _isolate(target))
    except AgentError as error:
        # The new code may need database changes that the hook makes.
        return f"static content cannot be generated in advance, so the deploy hook will generate it: {error}"
    finally:
        mount_overlay.remove_overlays(target)
    return f"regenerated static content: {reason}" if reason else "reused static content: its sources are unchanged"


def _isolate(target: Instance) -> dict[str, str]:
    if not mount_overlay.is_supported():
        return {}
    mount_overlay.create_overlays(target)
    return mount_overlay.mount_overrides(target)


def publish(target: Instance, store: Store, *, is_rollback: bool) -> int:
    """Publish the hook's files to all nodes. Return the number of changed entries in the shared mounts.

    Args:
        is_rollback: The instance was active before and is being reactivated without a hook.
    """
    active = store.recorded()
    changed = 0
    for app in target.together:
        previous = same_application(active, app)
        settings.rewrite_env_php(app, previous, keep_key=is_rollback)
        if previous is not None:
            sessions.migrate(app, previous, is_alone=not target.beside)
        if not is_rollback:
            changed += mount_overlay.publish(app, store)
            generated.pack(app, store)
    return changed


def revert(target: Instance, store: Store) -> None:
    """Undo everything that the hook wrote. Any node may call this.

    A previously active instance keeps its files on the shared volume, because a rollback may need them.
    """
    for app in target.together:
        mount_overlay.revert(app, store)
    recorded = _recorded_names(store)
    for app in target.together:
        if app.name not in recorded:
            generated.remove_archive(app.name, store)
            shutil.rmtree(store.mount / PRIVATE_MOUNTS / app.name, ignore_errors=True)


def finalize(target: Instance, store: Store) -> None:
    """Make a deploy final: delete the backups of replaced files, and the files of expired instances."""
    for app in target.together:
        mount_overlay.delete_backups(app.name, store)
    _prune_descriptions(store)
    retained = {*_recorded_names(store), *(app.name for app in target.together)}
    for path in (store.mount / PRIVATE_MOUNTS).glob("*"):
        if path.name not in retained:
            shutil.rmtree(path, ignore_errors=True)
    for name in generated.archived_instances(store):
        if name not in retained:
            generated.remove_archive(name, store)


def expired_instances(stopped: list[str]) -> list[str]:
    """Return the stopped instances beyond the retention count. One release can have many instances."""
    companions = {app.name for name in stopped for app in instance.load(name).beside}
    by_age = sorted((name for name in stopped if name not in companions), key=instance.created_at)
    return by_age[:-RETAINED_RELEASES]


def _prune_descriptions(store: Store) -> None:
    paths = sorted((store.directory / "instances").glob("*.json"), key=lambda path: path.stat().st_mtime)
    recorded = store.recorded()
    for path in paths[: -RETAINED_RELEASES - 1]:
        if recorded is None or path.stem != recorded.name:
            path.unlink(missing_ok=True)


def _recorded_names(store: Store) -> list[str]:
    """Return the names of the instances recorded on the shared volume, including their companions."""
    names = []
    for path in (store.directory / "instances").glob("*.json"):
        # An instance with an unreadable description keeps its files.
        names.append(path.stem)
        with contextlib.suppress(OSError, ValueError, AgentError):
            names += [app.name for app in instance.read_description(path).beside]
    return names


def same_application(active: Instance | None, target: Instance) -> Instance | None:
    if active is None:
        return None
    return next((app for app in active.together if app.application == target.application), None)
