# SPDX-License-Identifier: GPL-3.0-or-later
"""``release …``: brings releases to this node, has one serve, and runs their hooks."""

from __future__ import annotations

import argparse
import contextlib
import json
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import (
    consumers,
    generated,
    hooks,
    instance,
    pending_release,
    php,
    php_packages,
    pre_deploy,
    releases,
    web,
    workers,
)
from trivet.node.services.application.cron import units as cron_units
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.php import InventoryPhp
from trivet.node.services.application.releases import Store
from trivet.node.services.web.reload import reload_php
from trivet.node.specs.application import HOOKS, STEPS
from trivet.node.specs.web import PHP_VERSION

START_SECONDS = 90.0
POLL_SECONDS = 0.2


def add_commands(subparsers: argparse._SubParsersAction[argparse.ArgumentParser]) -> None:
    """Add ``release …`` to the agent's command line."""
    commands = subparsers.add_parser("release", help="the application's releases on this node").add_subparsers(
        required=True
    )
    commands.add_parser("list", help="releases and instances, and which one serves").set_defaults(run=run_list)
    receive = commands.add_parser("receive", help="take an archive from standard input onto the shared volume")
    receive.add_argument("release")
    receive.add_argument("--sha256", required=True)
    receive.set_defaults(run=run_receive)
    unpack = commands.add_parser("unpack", help="have the code of a release on this node")
    unpack.add_argument("release")
    unpack.add_argument("--sha256", required=True)
    unpack.set_defaults(run=run_unpack)
    runtime = commands.add_parser("runtime", help="install the PHP version and extensions that an instance needs")
    runtime.add_argument("instance", nargs="?", help="one that served before; by default described on standard input")
    runtime.add_argument("--check", action="store_true", help="only list the missing packages")
    runtime.add_argument("--packages", type=Path, metavar="FOLDER", help="install the files in it, without a network")
    runtime.set_defaults(run=run_runtime)
    mounts = commands.add_parser("mounts", help="make the folders of the shared mounts, from standard input")
    mounts.set_defaults(run=run_mounts)
    prepare = commands.add_parser("prepare", help="start an instance, described on standard input, beside the other")
    prepare.set_defaults(run=run_prepare)
    restore = commands.add_parser("restore", help="start an instance that this node has, beside the other")
    restore.add_argument("instance")
    restore.set_defaults(run=run_restore)
    warm = commands.add_parser("warm", help="have a prepared instance read its settings anew, and ask it for pages")
    warm.add_argument("instance")
    warm.set_defaults(run=run_warm)
    commands.add_parser("visit", help="ask what serves for its pages").set_defaults(run=run_visit)
    hook = commands.add_parser("hook", help="run a hook; what it says goes to standard error")
    hook.add_argument("instance")
    hook.add_argument("hook", choices=HOOKS)
    hook.add_argument("--timeout", type=float, required=True, metavar="SECONDS")
    hook.set_defaults(run=run_hook)
    take = commands.add_parser("take", help="have what its deploy hook wrote on this node on all of them")
    take.add_argument("instance")
    take.add_argument("--return", dest="is_return", action="store_true", help="it served before, and ran no hook now")
    take.set_defaults(run=run_take)
    pre_deploy.add_commands(commands)
    run = commands.add_parser("run", help="run a command as the instance does; what it says goes to standard error")
    run.add_argument("instance", help="its name, or `current`")
    run.add_argument("words", nargs="+")
    run.add_argument("--timeout", type=float, default=3600.0, metavar="SECONDS")
    run.add_argument("--built", action="append", default=[], metavar="FILE", help="seen as the build kept it in init/")
    run.set_defaults(run=run_command_line)
    record = commands.add_parser("record", help="have nodes that were away take this instance before they serve")
    record.add_argument("instance")
    record.set_defaults(run=run_record)
    serve = commands.add_parser("serve", help="have customers get an instance from this node")
    serve.add_argument("instance")
    serve.set_defaults(run=run_serve)
    retire = commands.add_parser("retire", help="end all other instances, and remove what is old")
    retire.add_argument("instance")
    retire.set_defaults(run=run_retire)
    discard = commands.add_parser("discard", help="end and remove an instance that does not serve")
    discard.add_argument("instance")
    discard.set_defaults(run=run_discard)
    sync = commands.add_parser("sync", help="have this node serve the environment's instance")
    sync.add_argument("--wait", type=float, default=0.0, metavar="SECONDS", help="at most so long for the volume")
    sync.set_defaults(run=run_sync)
    rest = commands.add_parser("rest", help="end the crons and workers of the instance that serves")
    rest.set_defaults(run=run_rest)
    commands.add_parser("work", help="have its workers run").set_defaults(run=run_work)
    ending = commands.add_parser("end-consumers", help="end Magento's queue consumers, which are begun again")
    ending.set_defaults(run=run_end_consumers)
    commands.add_parser("reload", help="have the instance that serves read its settings anew").set_defaults(
        run=run_reload
    )
    commands.add_parser("stop", help="end every instance of this node").set_defaults(run=run_stop)


def run_list(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """What this node has."""
    found = [instance.load(name) for name in instance.known()]
    beside = {one.name for item in found for one in item.beside}
    node = NodeConfig.from_mapping(config)
    serving = next((item for item in found if item.name == instance.current()), None)
    said: dict[str, Any] = {
        "steps": STEPS,
        "releases": releases.present(),
        "instances": {item.name: instance.is_active(item.unit) for item in found if item.name not in beside},
        "current": instance.current(),
        "php": (serving.php or node.terms[PHP_VERSION]) if serving else None,
    }
    try:
        return {**said, **releases.facts_of_store(Store(node))}
    except AgentError as problem:
        return {**said, "recorded": None, "error": str(problem)}


def run_receive(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Take an archive."""
    changed = Store(NodeConfig.from_mapping(config)).receive(args.release, args.sha256, sys.stdin.buffer)
    return {"release": args.release, "changed": changed}


def run_unpack(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Unpack a release."""
    changed = releases.unpack(Store(NodeConfig.from_mapping(config)), args.release, args.sha256)
    return {"release": args.release, "changed": changed}


def run_runtime(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Install the PHP packages of an instance."""
    node = NodeConfig.from_mapping(config)
    inventory = InventoryPhp.read(node)
    wanted = [Store(node).described(args.instance) if args.instance else Instance.from_dict(json.load(sys.stdin))]
    if args.check:
        return {"missing": php_packages.missing(wanted, inventory)}
    files = sorted(map(str, args.packages.resolve().glob("*.deb"))) if args.packages else []
    installed = php_packages.install(wanted, inventory, files)
    warnings = php_packages.add_monitoring(wanted, inventory, profiler=bool(installed) and not files)
    return {"installed": installed, "warnings": warnings}


def run_mounts(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Make what an instance needs on the shared volume."""
    store = Store(NodeConfig.from_mapping(config))
    store.ready()
    found = Instance.from_dict(json.load(sys.stdin))
    made = [path for one in found.together for path in instance.make_mounts(one, hooks.account_of(one), shared=True)]
    pending_release.begin(found, store)
    return {"made": made}


def run_prepare(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Start an instance that no customer gets, and ask it for pages."""
    found = Instance.from_dict(json.load(sys.stdin))
    _start(found, NodeConfig.from_mapping(config))
    web.offer(found)
    # It has no static content yet: a real page would only leave an error in the application's log.
    return {"instance": found.name, "warmed": [page.to_dict() for page in web.warm(found, redirects=0)]}


def run_restore(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Start an instance again that served before. A node that is newer than it takes it from the shared volume."""
    node = NodeConfig.from_mapping(config)
    store = Store(node)
    found = store.described(args.instance)
    for one in found.together:
        releases.unpack(store, one.release, one.archive_sha256)
    _start(found, node)
    web.offer(found)
    return {"instance": found.name, "warmed": [page.to_dict() for page in web.warm(found)]}


def _start(found: Instance, node: NodeConfig) -> None:
    """Have an instance and those beside it run on this node.

    One beside it that did not change may serve already: its files are left as they are.
    """
    store, inventory = Store(node), InventoryPhp.read(node)
    php_packages.install([found], inventory)
    _start_one(found, store, inventory)
    known = instance.known()
    for one in found.beside:
        if one.name not in known or not instance.is_active(one.unit) or instance.load(one.name) != one:
            _start_one(one, store, inventory)


def _start_one(found: Instance, store: Store, inventory: InventoryPhp) -> None:
    """Have one run.

    Raises:
        AgentError: its release is not here, or its unit does not start.
    """
    if not found.code.is_dir():
        raise AgentError(f"this node does not have the release {found.release}")
    releases.make_mount_points(found)
    account = hooks.account_of(found)
    instance.make_mounts(found, account, shared=False)
    generated.fetch(found, store)
    instance.write(found, account[1])
    php.link_settings(found, inventory)
    with contextlib.suppress(AgentError):
        run_command(["systemctl", "reset-failed", found.unit], 30.0)
    try:
        run_command(["systemctl", "start", found.unit], START_SECONDS)
    except AgentError as problem:
        raise AgentError(f"{found.unit} does not start: {_last_words(found.unit)}") from problem


def _last_words(unit: str) -> str:
    """What a unit's own processes said last."""
    words = ["journalctl", f"_SYSTEMD_UNIT={unit}", "--lines=3", "--output=cat", "--no-pager"]
    said = run_command(words, 30.0).stdout.splitlines()
    return "; ".join(line.strip() for line in said if line.strip()) or f"journalctl -u {unit}"


def run_warm(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """What a deploy hook wrote (env.php) is in no cache of PHP afterwards."""
    found = instance.load(args.instance)
    for one in found.together:
        generated.fetch(one, Store(NodeConfig.from_mapping(config)))
    run_command(["systemctl", "reload", *(one.unit for one in found.together)], START_SECONDS)
    return {"instance": found.name, "warmed": [page.to_dict() for page in web.warm(found)]}


def run_visit(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Ask what customers get."""
    name, node = instance.current(), NodeConfig.from_mapping(config)
    pages = web.visit(instance.load(name), node) if name else []
    return {"instance": name, "warmed": [page.to_dict() for page in pages]}


def run_hook(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Run a hook."""
    found = instance.load(args.instance)
    began = time.monotonic()
    if args.hook == pending_release.DEPLOY:
        pending_release.run_deploy_hook(found, Store(NodeConfig.from_mapping(config)), args.timeout)
    else:
        for one in found.together:
            hooks.run_hook(one, args.hook, args.timeout)
    ran = any(args.hook in one.hooks for one in found.together)
    return {"hook": args.hook, "ran": ran, "seconds": round(time.monotonic() - began, 2)}


def run_take(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Have what a deploy hook wrote become everybody's."""
    store = Store(NodeConfig.from_mapping(config))
    return {
        "instance": args.instance,
        "changed": pending_release.take(instance.load(args.instance), store, is_return=args.is_return),
    }


def run_command_line(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Run a command; how it ended is part of the answer."""
    name = args.instance if args.instance != instance.CURRENT else instance.current()
    if name is None:
        raise AgentError("no release serves on this node")
    found = instance.load(name)
    unit = f"trivet-run-{time.time_ns()}.service"
    for path in args.built:
        instance.need_mount_point(found, path, hooks.account_of(found))
    seen = (instance.built(found, path) for path in args.built)
    words = hooks.within(found, unit, args.timeout, [hooks.SHELL, "-c", hooks.shell_line(args.words)], *seen)
    code, last = hooks.shown(words, args.timeout)
    return {"instance": name, "code": code, "last": last}


def run_record(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Record the instance of the environment."""
    Store(NodeConfig.from_mapping(config)).record(instance.load(args.instance))
    return {"recorded": args.instance}


def run_serve(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Have customers get it."""
    found = instance.load(args.instance)
    for one in found.together:
        if not instance.is_active(one.unit):
            raise AgentError(f"{one.unit} does not run")
    return {"instance": found.name, "seconds": web.serve(found, NodeConfig.from_mapping(config))}


def run_retire(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """End what does not serve any more. The last releases stay, for the way back."""
    if instance.current() != args.instance:
        raise AgentError(f"{args.instance} does not serve on this node, but {instance.current()}")
    staying = instance.load(args.instance).together
    ended = [name for name in instance.known() if name not in {one.name for one in staying}]
    for name in ended:
        workers.stop(instance.load(name))
        instance.stop(name)
    gone = releases.prune({one.release for one in staying})
    surplus = pending_release.surplus(ended)
    for name in ended:
        if name in surplus or instance.load(name).release in gone:
            instance.remove(name)
            generated.remove(name)
    store = Store(NodeConfig.from_mapping(config))
    store.prune()
    pending_release.settled(instance.load(args.instance), store)
    return {"ended": ended, "removed": gone}


def run_discard(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Take a candidate back."""
    web.withdraw()
    serving = instance.current()
    staying = {one.name for one in instance.load(serving).together} - {args.instance} if serving else set()
    if args.instance in instance.known():
        found = instance.load(args.instance)
        for one in found.together:
            hooks.stop_hooks(one)
        pending_release.give_back(found, Store(NodeConfig.from_mapping(config)))
        for one in found.together:
            if one.name not in staying:
                instance.remove(one.name)
                generated.remove(one.name)
    return {"discarded": args.instance}


def run_sync(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """A node that was away, or that is new, gets the release of the environment before it serves."""
    node = NodeConfig.from_mapping(config)
    store = Store(node)
    end = time.monotonic() + args.wait
    while True:
        try:
            wanted = store.recorded()
            break
        except AgentError:
            if time.monotonic() > end:
                raise
            time.sleep(POLL_SECONDS)
    inventory = InventoryPhp.read(node)
    repointed = php_packages.follow_inventory(inventory)
    if wanted is None:
        return {"deployed": False, "changed": repointed}
    installed, warnings = _install_kept(wanted, store, node, inventory)
    changed = False
    for one in wanted.together:
        changed |= releases.unpack(store, one.release, one.archive_sha256)
        changed |= not instance.is_active(one.unit)
    if changed or not {one.name for one in wanted.together} <= set(instance.known()):
        _start(wanted, node)
    if instance.current() != wanted.name or not web.serves(wanted, node):
        web.serve(wanted, node)
        changed = True
    changed |= bool([worker for one in wanted.together for worker in workers.start(one)])
    changed |= repointed or bool(installed)
    return {"deployed": True, "changed": changed, "instance": wanted.name, "installed": installed, "warnings": warnings}


def _install_kept(
    wanted: Instance, store: Store, node: NodeConfig, inventory: InventoryPhp
) -> tuple[list[str], list[str]]:
    """Install the PHP of every kept release. Return the installed packages, and warnings.

    Raises:
        AgentError: The PHP of the instance that is to serve cannot be installed.
    """
    installed = php_packages.install([wanted], inventory)
    warnings = php_packages.add_monitoring([wanted], inventory, profiler=bool(installed))
    if installed:
        _reload_serving(node, inventory)
    kept = store.kept()
    try:
        if for_rollback := php_packages.install(kept, inventory):
            installed += for_rollback
            warnings += php_packages.add_monitoring(kept, inventory, profiler=True)
    except AgentError as error:
        # An unreachable repository must not keep a node out of service that can run the active release.
        warnings.append(f"a rollback may fail on this node: {error}")
    return installed, warnings


def run_rest(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """End what works beside requests, within its limits."""
    ended = cron_units.stop_all()
    return {"crons": ended, "workers": [worker for one in _serving() for worker in workers.stop(one)]}


def run_work(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Have the workers of the instance that serves run."""
    return {"workers": [worker for one in _serving() for worker in workers.start(one)]}


def run_end_consumers(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Have them end; they are begun again."""
    return {"ended": consumers.end()}


def _serving() -> tuple[Instance, ...]:
    """What customers get from this node; nothing before the first deploy."""
    name = instance.current()
    return instance.load(name).together if name else ()


def run_reload(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Have PHP-FPM read its settings anew. Nothing where no instance serves."""
    node = NodeConfig.from_mapping(config)
    inventory = InventoryPhp.read(node)
    running = [one for one in _serving() if instance.is_active(one.unit)]
    if not running:
        return {"reloaded": None}
    php_packages.follow_inventory(inventory)
    php_packages.install(running, inventory)
    warnings = php_packages.add_monitoring(running, inventory, profiler=True)
    _reload_serving(node, inventory)
    return {"reloaded": instance.current(), "warnings": warnings}


def _reload_serving(node: NodeConfig, inventory: InventoryPhp) -> None:
    """Reload the running instances that serve, with the node's current settings and extensions."""
    running = [one for one in _serving() if instance.is_active(one.unit)]
    for one in running:
        php.link_settings(one, inventory)
    if running:
        reload_php([one.unit for one in running], node)


def run_stop(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """End every instance, when its last request has ended."""
    found = [instance.load(name) for name in instance.known()]
    ended = [one for one in found if instance.is_active(one.unit)]
    # What may work for minutes is told first.
    rested = [worker for one in found for worker in workers.stop(one)]
    for one in ended:
        instance.stop(one.name)
    return {"ended": [one.name for one in ended], "workers": rested, "changed": bool(ended or rested)}
