# SPDX-License-Identifier: GPL-3.0-or-later
"""A release before it serves: its deploy hook works apart, and what it wrote becomes everybody's, or nobody's."""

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
    """Have the settings of its own that it begins with.

    Raises:
        AgentError: they cannot be copied.
    """
    serving = store.recorded()
    for one in found.together:
        settings.begin(one, same_application(serving, one))


def run_deploy_hook(found: Instance, store: Store, seconds: float) -> None:
    """Run it so that no customer notices. Where no release serves yet, it writes to the mounts themselves.

    Raises:
        AgentError: it fails, or does not end in time.
    """
    serving = store.recorded()
    for one in found.together:
        hooks.wait_for_earlier(one, DEPLOY, seconds)
        before = same_application(serving, one)
        if not (has_static := static.is_made(one)):
            generated.begin(one, before)
        seen = _apart(one) if before is not None and DEPLOY in one.hooks else {}
        if (recipe := recipes.of(one)) is None:
            hooks.run_hook(one, DEPLOY, seconds, seen)
            continue
        upgrades = not forecast.is_upgraded(one)
        script = recipe.deploy(upgrade=upgrades, static=not has_static)
        with stamp.renewed(one) if upgrades else contextlib.nullcontext():
            hooks.run_script(one, DEPLOY, script.text, seconds, {**seen, **script.files})
        if static.applies(one):
            static.settle(one, seconds, seen)


def provide_static(found: Instance, serving: Instance, seconds: float) -> str:
    """Have its static content before its hook runs, unseen by customers; what was done, in words."""
    hooks.wait_for_earlier(found, DEPLOY, seconds)
    try:
        why = static.provide(found, serving, seconds, _apart(found))
    except AgentError as problem:
        # New code may need the database that the hook makes.
        return f"static content is left to the hook, since it cannot be made before: {problem}"
    finally:
        mount_overlay.close_view(found)
    return f"static content was made anew: {why}" if why else "static content stays: none of its sources has changed"


def _apart(found: Instance) -> dict[str, str]:
    """Open a view of its own, where this node can have one; the folders that it is made of, by path."""
    if not mount_overlay.can_view():
        return {}
    mount_overlay.open_view(found)
    return mount_overlay.places(found)


def take(found: Instance, store: Store, *, is_return: bool) -> int:
    """Have what the hook wrote on all nodes; how many files and folders of the shared mounts changed.

    Args:
        is_return: it served before, and comes back without a hook.

    Raises:
        AgentError: something cannot be kept.
    """
    serving = store.recorded()
    changed = 0
    for one in found.together:
        before = same_application(serving, one)
        settings.settle(one, before, keep_key=is_return)
        if before is not None:
            sessions.follow(one, before, is_alone=not found.beside)
        if not is_return:
            changed += mount_overlay.take(one, store)
            generated.pack(one, store)
    return changed


def give_back(found: Instance, store: Store) -> None:
    """Have nothing left of what the hook wrote. Every node may ask for it.

    One that served before keeps what belongs to it on the volume: it may come back.

    Raises:
        AgentError: the volume is not mounted, or something cannot be put back.
    """
    for one in found.together:
        mount_overlay.give_back(one, store)
    served = set(_described(store))
    for one in found.together:
        if one.name not in served:
            generated.forget(one.name, store)
            shutil.rmtree(store.mount / OWN / one.name, ignore_errors=True)


def settled(found: Instance, store: Store) -> None:
    """What serves now is not taken back: keep nothing of what its hook replaced, nor of instances long gone."""
    for one in found.together:
        mount_overlay.forget(one.name, store)
    _forget_oldest(store)
    kept = {*_described(store), *(one.name for one in found.together)}
    for path in (store.mount / OWN).glob("*"):
        if path.name not in kept:
            shutil.rmtree(path, ignore_errors=True)
    for name in generated.kept(store):
        if name not in kept:
            generated.forget(name, store)


def surplus(ended: list[str]) -> list[str]:
    """Instances of this node beyond the last ones, of those that ended: a release can have been deployed many times."""
    beside = {one.name for name in ended for one in instance.load(name).beside}
    by_age = sorted((name for name in ended if name not in beside), key=instance.made_at)
    return by_age[:-KEPT]


def _forget_oldest(store: Store) -> None:
    """Have the volume describe the last instances alone, and the one that serves."""
    found = sorted((store.directory / "instances").glob("*.json"), key=lambda path: path.stat().st_mtime)
    recorded = store.recorded()
    for path in found[: -KEPT - 1]:
        if recorded is None or path.stem != recorded.name:
            path.unlink(missing_ok=True)


def _described(store: Store) -> list[str]:
    """Names of the instances that served, and of those beside them."""
    names = []
    for path in (store.directory / "instances").glob("*.json"):
        # One that cannot be read keeps what it has.
        names.append(path.stem)
        with contextlib.suppress(OSError, ValueError, AgentError):
            names += [one.name for one in Instance.from_dict(json.loads(path.read_text(encoding="utf-8"))).beside]
    return names


def same_application(serving: Instance | None, found: Instance) -> Instance | None:
    """Of what serves, the instance whose place another one takes."""
    if serving is None:
        return None
    return next((one for one in serving.together if one.application == found.application), None)
