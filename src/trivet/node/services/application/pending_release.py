# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a new release's deploy hook in isolation, then publish or revert what it wrote."""

from __future__ import annotations

import contextlib
import json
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
)
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.releases import KEPT, Store
from trivet.node.services.application.upgrade import forecast, stamp
from trivet.node.specs.application import HOOKS, OWN

DEPLOY = HOOKS[0]


def begin(found: Instance, store: Store) -> None:
    active = store.recorded()
    for app in found.together:
        settings.begin(app, same_application(active, app))


def run_deploy_hook(found: Instance, store: Store, seconds: float) -> None:
    """Run the deploy hook without affecting live traffic. If no release is active, it writes directly to the mounts."""
    active = store.recorded()
    for app in found.together:
        hooks.wait_for_earlier(app, DEPLOY, seconds)
        previous = same_application(active, app)
        if not (has_static := static.is_made(app)):
            generated.begin(app, previous)
        overrides = _apart(app) if previous is not None and DEPLOY in app.hooks else {}
        if (recipe := recipes.of(app)) is None:
            hooks.run_hook(app, DEPLOY, seconds, overrides)
            continue
        upgrades = not forecast.is_upgraded(app)
        script = recipe.deploy(upgrade=upgrades, static=not has_static)
        with stamp.renewed(app) if upgrades else contextlib.nullcontext():
            hooks.run_script(app, DEPLOY, script.text, seconds, {**overrides, **script.files})
        if static.applies(app):
            static.settle(app, seconds, overrides)


def provide_static(found: Instance, serving: Instance, seconds: float) -> str:
    """Prepare static content before the deploy hook, without affecting live traffic. Return a progress message."""
    hooks.wait_for_earlier(found, DEPLOY, seconds)
    try:
        reason = static.provide(found, serving, seconds, _apart(found))
    except AgentError as error:
        # The new code may need database changes that the hook makes.
        return f"static content cannot be generated in advance, so the deploy hook will generate it: {error}"
    finally:
        mount_overlay.close_view(found)
    return f"regenerated static content: {reason}" if reason else "reused static content: its sources are unchanged"


def _apart(found: Instance) -> dict[str, str]:
    if not mount_overlay.can_view():
        return {}
    mount_overlay.open_view(found)
    return mount_overlay.places(found)


def take(found: Instance, store: Store, *, is_return: bool) -> int:
    """Publish the hook's files to all nodes. Return the number of changed entries in the shared mounts.

    Args:
        is_rollback: The instance was active before and is being reactivated without a hook.
    """
    active = store.recorded()
    changed = 0
    for app in found.together:
        previous = same_application(active, app)
        settings.settle(app, previous, keep_key=is_return)
        if previous is not None:
            sessions.follow(app, previous, is_alone=not found.beside)
        if not is_return:
            changed += mount_overlay.take(app, store)
            generated.pack(app, store)
    return changed


def give_back(found: Instance, store: Store) -> None:
    """Undo everything that the hook wrote. Any node may call this.

    A previously active instance keeps its files on the shared volume, because a rollback may need them.
    """
    for app in found.together:
        mount_overlay.give_back(app, store)
    recorded = set(_described(store))
    for app in found.together:
        if app.name not in recorded:
            generated.forget(app.name, store)
            shutil.rmtree(store.mount / OWN / app.name, ignore_errors=True)


def settled(found: Instance, store: Store) -> None:
    """Make a deploy final: delete the backups of replaced files, and the files of expired instances."""
    for app in found.together:
        mount_overlay.forget(app.name, store)
    _forget_oldest(store)
    retained = {*_described(store), *(app.name for app in found.together)}
    for path in (store.mount / OWN).glob("*"):
        if path.name not in retained:
            shutil.rmtree(path, ignore_errors=True)
    for name in generated.kept(store):
        if name not in retained:
            generated.forget(name, store)


def surplus(ended: list[str]) -> list[str]:
    """Return the stopped instances beyond the retention count. One release can have many instances."""
    companions = {app.name for name in ended for app in instance.load(name).beside}
    by_age = sorted((name for name in ended if name not in companions), key=instance.made_at)
    return by_age[:-KEPT]


def _forget_oldest(store: Store) -> None:
    paths = sorted((store.directory / "instances").glob("*.json"), key=lambda path: path.stat().st_mtime)
    recorded = store.recorded()
    for path in paths[: -KEPT - 1]:
        if recorded is None or path.stem != recorded.name:
            path.unlink(missing_ok=True)


def _described(store: Store) -> list[str]:
    """Return the names of the instances recorded on the shared volume, including their companions."""
    names = []
    for path in (store.directory / "instances").glob("*.json"):
        # An instance with an unreadable description keeps its files.
        names.append(path.stem)
        with contextlib.suppress(OSError, ValueError, AgentError):
            names += [app.name for app in Instance.from_dict(json.loads(path.read_text(encoding="utf-8"))).beside]
    return names


def same_application(serving: Instance | None, found: Instance) -> Instance | None:
    if serving is None:
        return None
    return next((app for app in serving.together if app.application == found.application), None)
