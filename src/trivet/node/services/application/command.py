# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``trivet-agent release`` commands, which install and activate releases and run their hooks."""

from __future__ import annotations

import argparse
import contextlib
import json
import sys
import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from trivet.node.common.arguments import Subparsers, add_command, add_group, add_seconds
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.services.application import (
    consumers,
    generated,
    hooks,
    instance,
    magento,
    pending_release,
    php,
    php_packages,
    pre_deploy,
    releases,
    standby,
    warm_up,
    web,
    workers,
)
from trivet.node.services.application.archive_patch import index_segments
from trivet.node.services.application.cron import units as cron_units
from trivet.node.services.application.instance import START_SECONDS, Instance
from trivet.node.services.application.php import InventoryPhp
from trivet.node.services.application.releases import Store
from trivet.node.services.application.shell import NO_RELEASE
from trivet.node.services.web import opcache
from trivet.node.services.web.reload import reload_php
from trivet.node.specs.application import HOOKS, STEPS
from trivet.node.specs.web import PHP_VERSION

POLL_SECONDS = 0.2


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "release", "manage the application releases on this node")
    add = partial(add_command, commands)
    add("list", run_list, "list releases and instances, and show the active one")
    receive = add("receive", run_receive, "store an archive from standard input on the shared volume", "release")
    receive.add_argument("--sha256", required=True)
    receive.add_argument("--patch", action="store_true", help="the input omits the segments that `stored` lists")
    stored = add("stored", run_stored, "show what the shared volume has of an archive", "release")
    stored.add_argument("--sha256", required=True)
    unpack = add("unpack", run_unpack, "unpack a release on this node", "release")
    unpack.add_argument("--sha256", required=True)
    runtime = add("runtime", run_runtime, "install the PHP version and extensions that an instance needs")
    runtime.add_argument("instance", nargs="?", help="a previously active instance (default: read from standard input)")
    runtime.add_argument("--check", action="store_true", help="only list the missing packages")
    runtime.add_argument("--packages", type=Path, metavar="FOLDER", help="install offline from this directory")
    add("mounts", run_mounts, "create the shared mounts of the instance on standard input")
    add("prepare", run_prepare, "start the instance on standard input without activating it")
    add("restore", run_restore, "start a previous instance without activating it", "instance")
    warm = add("warm", run_warm, "reload a prepared instance and request its warm-up pages", "instance")
    warm.add_argument("--return", dest="is_return", action="store_true", help="roll back; keep the compiled code")
    add("clear-blocks", run_clear_blocks, "clear the blocks that an instance of Magento has cached", "instance")
    add("usage", run_usage, "list the PHP files that the active instances use most")
    add("compile", run_compile, "compile the files that `usage` listed on another node, from standard input")
    add("visit", run_visit, "request the active instance's warm-up pages")
    hook = add("hook", run_hook, "run a hook and stream its output to standard error", "instance")
    hook.add_argument("hook", choices=HOOKS)
    hook.add_argument("--timeout", type=float, required=True, metavar="SECONDS")
    take = add("take", run_take, "publish the files written by the deploy hook to all nodes", "instance")
    take.add_argument("--return", dest="is_return", action="store_true", help="roll back; no deploy hook has run")
    pre_deploy.add_commands(commands)
    run = add("run", run_command_line, "run a command in an instance and stream its output to standard error")
    run.add_argument("instance", help="instance name, or `current`")
    run.add_argument("words", nargs="+")
    run.add_argument("--timeout", type=float, default=3600.0, metavar="SECONDS")
    run.add_argument("--built", action="append", default=[], metavar="FILE", help="use the copy of FILE in init/")
    add("record", run_record, "record the instance that rejoining nodes must activate", "instance")
    add("serve", run_serve, "activate an instance on this node", "instance")
    retire = add("retire", run_retire, "stop all other instances and remove old releases", "instance")
    retire.add_argument("--standby", metavar="INSTANCE", help="keep this one running for a quick rollback")
    add("end-standby", run_end_standby, "stop the instance that `retire` kept running")
    add("discard", run_discard, "stop and remove an inactive instance", "instance")
    sync = add("sync", run_sync, "activate the environment's recorded instance on this node")
    add_seconds(sync, "--wait", "time to wait for the shared volume", default=0.0)
    add("synced", run_synced, "fail if `sync` has work to do")
    add("rest", run_rest, "stop the active instance's crons and workers")
    add("work", run_work, "start the active instance's workers")
    add("end-consumers", run_end_consumers, "stop Magento's queue consumers; they restart automatically")
    add("reload", run_reload, "reload the active instance's PHP-FPM")
    add("stop", run_stop, "stop all instances on this node")


def run_list(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    instances = [instance.load(name) for name in instance.list_names()]
    companions = {app.name for item in instances for app in item.beside}
    node = NodeConfig.from_mapping(config)
    active = next((item for item in instances if item.name == instance.current()), None)
    result: dict[str, Any] = {
        "steps": STEPS,
        "releases": releases.list_names(),
        "instances": {item.name: instance.is_active(item.unit) for item in instances if item.name not in companions},
        "current": instance.current(),
        "php": (active.php or node.terms[PHP_VERSION]) if active else None,
    }
    try:
        return {**result, **releases.store_facts(Store(node))}
    except AgentError as error:
        return {**result, "recorded": None, "error": str(error)}


def run_receive(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    changed = Store.of(config).receive(args.release, args.sha256, sys.stdin.buffer, is_patch=args.patch)
    return {"release": args.release, "changed": changed}


def run_stored(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    store = Store.of(config)
    if store.has(args.release, args.sha256):
        return {"complete": True, "segments": []}
    return {"complete": False, "segments": list(index_segments(store.related(args.release)))}


def run_unpack(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    changed = releases.unpack(Store.of(config), args.release, args.sha256)
    return {"release": args.release, "changed": changed}


def run_runtime(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    node = NodeConfig.from_mapping(config)
    inventory = InventoryPhp.read(node)
    wanted = [Store(node).load_instance(args.instance) if args.instance else Instance.from_dict(json.load(sys.stdin))]
    if args.check:
        return {"missing": php_packages.missing(wanted, inventory)}
    files = sorted(map(str, args.packages.resolve().glob("*.deb"))) if args.packages else []
    installed = php_packages.install(wanted, inventory, files)
    warnings = php_packages.add_monitoring(wanted, inventory, profiler=bool(installed) and not files)
    return {"installed": installed, "warnings": warnings}


def run_mounts(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    store = Store.of(config)
    store.ready()
    target = Instance.from_dict(json.load(sys.stdin))
    created = [
        path for app in target.together for path in instance.create_mounts(app, instance.account_of(app), shared=True)
    ]
    pending_release.seed_settings(target, store)
    return {"made": created}


def run_prepare(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    target = Instance.from_dict(json.load(sys.stdin))
    _start_with_companions(target, NodeConfig.from_mapping(config))
    web.add_candidate(target)
    # Do not follow redirects: without static content, a real page would only log an application error.
    pages = web.warm(target, redirects=0)
    warm_up.begin_preloading(target)
    return _warmed(target.name, pages)


def run_restore(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Start a previous instance, unpacking it from the shared volume if this node does not have it."""
    node = NodeConfig.from_mapping(config)
    store = Store(node)
    target = store.load_instance(args.instance)
    for app in target.together:
        releases.unpack(store, app.release, app.archive_sha256)
    _start_with_companions(target, node)
    web.add_candidate(target)
    return _warmed(target.name, web.warm(target))


def _start_with_companions(target: Instance, node: NodeConfig) -> None:
    """Start an instance and its companions.

    An unchanged companion may already be serving traffic, so its files are not rewritten.
    """
    store, inventory = Store(node), InventoryPhp.read(node)
    standby.end(target.together)
    php_packages.install([target], inventory)
    _start_instance(target, store, inventory)
    known = instance.list_names()
    for app in target.beside:
        if app.name not in known or not instance.is_active(app.unit) or instance.load(app.name) != app:
            _start_instance(app, store, inventory)


def _start_instance(target: Instance, store: Store, inventory: InventoryPhp) -> None:
    if not target.code.is_dir():
        raise AgentError(f"release {target.release} is not unpacked on this node")
    releases.create_mount_points(target)
    account = instance.account_of(target)
    instance.create_mounts(target, account, shared=False)
    generated.fetch(target, store)
    instance.write(target, account[1])
    php.link_settings(target, inventory)
    with contextlib.suppress(AgentError):
        run_command(["systemctl", "reset-failed", target.unit], 30.0)
    try:
        run_command(["systemctl", "start", target.unit], START_SECONDS)
    except AgentError as error:
        raise AgentError(f"{target.unit} failed to start: {_last_log_lines(target.unit)}") from error


def _last_log_lines(unit: str) -> str:
    argv = ["journalctl", f"_SYSTEMD_UNIT={unit}", "--lines=3", "--output=cat", "--no-pager"]
    lines = run_command(argv, 30.0).stdout.splitlines()
    return "; ".join(line.strip() for line in lines if line.strip()) or f"journalctl -u {unit}"


def run_warm(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Reload PHP-FPM so that it sees what the deploy hook wrote (env.php), then request the warm-up pages."""
    target = instance.load(args.instance)
    for app in target.together:
        generated.fetch(app, Store.of(config))
    pages, warnings = warm_up.reload_and_warm(target, is_rollback=args.is_return)
    return {**_warmed(target.name, pages), "warnings": warnings}


def run_clear_blocks(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    target = instance.load(args.instance)
    if not all((target.code / name).is_file() for name in (magento.CONSOLE, magento.BOOTSTRAP)):
        return {"cleared": False}
    return hooks.evaluate_php(target, magento.CLEAR_BLOCKS, START_SECONDS)


def run_usage(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    used = {app.application: opcache.used_files(app.name) for app in instance.active_instances()}
    return {"files": {application: files for application, files in used.items() if files}}


def run_compile(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    used, deadline = json.load(sys.stdin), time.monotonic() + opcache.COMPILE_SECONDS
    counts = [
        opcache.compile_files(app.name, used.get(app.application, ()), deadline - time.monotonic())
        for app in instance.active_instances()
    ]
    return {"compiled": sum(counts), "listed": sum(map(len, used.values()))}


def run_visit(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    name, node = instance.current(), NodeConfig.from_mapping(config)
    return _warmed(name, web.visit(instance.load(name), node) if name else [])


def _warmed(name: str | None, pages: list[web.PageResult]) -> dict[str, Any]:
    return {"instance": name, "warmed": [page.to_dict() for page in pages]}


def run_hook(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    target = instance.load(args.instance)
    started = time.monotonic()
    if args.hook == pending_release.DEPLOY:
        pending_release.run_deploy_hook(target, Store.of(config), args.timeout)
    else:
        for app in target.together:
            hooks.run_hook(app, args.hook, args.timeout)
    ran = any(args.hook in app.hooks for app in target.together)
    return {"hook": args.hook, "ran": ran, "seconds": round(time.monotonic() - started, 2)}


def run_take(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    store = Store.of(config)
    changed = pending_release.publish(instance.load(args.instance), store, is_rollback=args.is_return)
    return {"instance": args.instance, "changed": changed}


def run_command_line(args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    """Run a command in an instance. A non-zero exit code is returned in the result, not raised."""
    name = args.instance if args.instance != instance.CURRENT else instance.current()
    if name is None:
        raise AgentError(NO_RELEASE)
    target = instance.load(name)
    unit = f"trivet-run-{time.time_ns()}.service"
    bind_mounts = instance.built_file_settings(target, args.built)
    argv = hooks.instance_command(
        target, unit, args.timeout, [hooks.SHELL, "-c", hooks.shell_line(args.words)], *bind_mounts
    )
    code, last_lines = hooks.run_streaming(argv, args.timeout)
    return {"instance": name, "code": code, "last": last_lines}


def run_record(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    Store.of(config).record(instance.load(args.instance))
    return {"recorded": args.instance}


def run_serve(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    target = instance.load(args.instance)
    for app in target.together:
        if not instance.is_active(app.unit):
            raise AgentError(f"{app.unit} is not running")
    return {"instance": target.name, "seconds": web.serve(target, NodeConfig.from_mapping(config))}


def run_retire(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    if instance.current() != args.instance:
        raise AgentError(f"the active instance on this node is {instance.current()}, not {args.instance}")
    active = instance.load(args.instance).together
    stopped = [name for name in instance.list_names() if name not in {app.name for app in active}]
    standby.end()
    previous = instance.load(args.standby).together if args.standby in stopped else ()
    kept = [app for app in previous if app.name in stopped and instance.is_active(app.unit)]
    for app in map(instance.load, stopped):
        workers.stop(app)
        if app not in kept:
            instance.stop(app.name)
    if kept:
        standby.begin(kept)
    removed = releases.prune({app.release for app in active})
    surplus = pending_release.expired_instances(stopped)
    for name in stopped:
        if name in surplus or instance.load(name).release in removed:
            instance.remove(name)
            generated.remove(name)
    store = Store.of(config)
    store.prune()
    pending_release.finalize(instance.load(args.instance), store)
    return {"ended": stopped, "removed": removed}


def run_end_standby(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"ended": standby.end()}


def run_discard(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    web.remove_candidate()
    active_names = {app.name for app in instance.active_instances()} - {args.instance}
    if args.instance in instance.list_names():
        target = instance.load(args.instance)
        for app in target.together:
            hooks.stop_hooks(app)
        pending_release.revert(target, Store.of(config))
        for app in target.together:
            if app.name not in active_names:
                instance.remove(app.name)
                generated.remove(app.name)
    return {"discarded": args.instance}


def run_sync(args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Bring a new or rejoining node up to the environment's recorded instance before it receives traffic."""
    node = NodeConfig.from_mapping(config)
    store = Store(node)
    deadline = time.monotonic() + args.wait
    while True:
        try:
            wanted = store.recorded()
            break
        except AgentError:
            if time.monotonic() > deadline:
                raise
            time.sleep(POLL_SECONDS)
    inventory = InventoryPhp.read(node)
    repointed = php_packages.apply_inventory(inventory)
    if wanted is None:
        return {"deployed": False, "changed": repointed}
    installed, warnings = _install_retained_php(wanted, store, node, inventory)
    changed = False
    for app in wanted.together:
        changed |= releases.unpack(store, app.release, app.archive_sha256)
        changed |= not instance.is_active(app.unit)
    if changed or not {app.name for app in wanted.together} <= set(instance.list_names()):
        _start_with_companions(wanted, node)
    if instance.current() != wanted.name or not web.is_configured(wanted, node):
        standby.end(wanted.together)
        web.serve(wanted, node)
        changed = True
    changed |= bool([worker for app in wanted.together for worker in workers.start(app)])
    changed |= repointed or bool(installed)
    return {"deployed": True, "changed": changed, "instance": wanted.name, "installed": installed, "warnings": warnings}


def run_synced(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    """Check without changing anything. The response is the same for every deployed release."""
    node = NodeConfig.from_mapping(config)
    if wanted := (store := Store(node)).recorded():
        if packages := php_packages.missing([wanted, *store.kept()], InventoryPhp.read(node)):
            raise AgentError(f"{node.name} lacks {', '.join(packages)}")
        units = [app.unit for app in wanted.together]
        units += [workers.unit_of(app, worker) for app in wanted.together for worker in app.workers]
        is_unpacked = {app.release for app in wanted.together} <= set(releases.list_names())
        is_served = instance.current() == wanted.name and web.is_configured(wanted, node)
        if not (is_unpacked and is_served and all(map(instance.is_active, units))):
            raise AgentError(f"{node.name} does not run the recorded instance {wanted.name}")
    return {"deployed": wanted is not None}


def _install_retained_php(
    wanted: Instance, store: Store, node: NodeConfig, inventory: InventoryPhp
) -> tuple[list[str], list[str]]:
    """Install the PHP packages of every retained release. Return the installed packages and any warnings.

    Raises:
        AgentError: The packages of ``wanted`` cannot be installed.
    """
    installed = php_packages.install([wanted], inventory)
    warnings = php_packages.add_monitoring([wanted], inventory, profiler=bool(installed))
    if installed:
        _reload_active(node, inventory)
    retained = store.kept()
    try:
        if for_rollback := php_packages.install(retained, inventory):
            installed += for_rollback
            warnings += php_packages.add_monitoring(retained, inventory, profiler=True)
    except AgentError as error:
        # An unreachable package repository must not keep a node out of service if it can run the active release.
        warnings.append(f"a rollback may fail on this node: {error}")
    return installed, warnings


def run_rest(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    ended = cron_units.stop_all()
    return {"crons": ended, "workers": [worker for app in instance.active_instances() for worker in workers.stop(app)]}


def run_work(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"workers": [worker for app in instance.active_instances() for worker in workers.start(app)]}


def run_end_consumers(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    return {"ended": consumers.terminate()}


def _running_instances() -> list[Instance]:
    return [app for app in instance.active_instances() if instance.is_active(app.unit)]


def run_reload(_args: argparse.Namespace, config: Mapping[str, Any]) -> dict[str, Any]:
    node = NodeConfig.from_mapping(config)
    inventory = InventoryPhp.read(node)
    # It would keep the old settings.
    standby.end()
    running = _running_instances()
    if not running:
        return {"reloaded": None}
    php_packages.apply_inventory(inventory)
    php_packages.install(running, inventory)
    warnings = php_packages.add_monitoring(running, inventory, profiler=True)
    _reload_active(node, inventory)
    return {"reloaded": instance.current(), "warnings": warnings}


def _reload_active(node: NodeConfig, inventory: InventoryPhp) -> None:
    running = _running_instances()
    for app in running:
        php.link_settings(app, inventory)
    if running:
        reload_php([app.unit for app in running], node)


def run_stop(_args: argparse.Namespace, _config: Mapping[str, Any]) -> dict[str, Any]:
    standby.end()
    instances = [instance.load(name) for name in instance.list_names()]
    running = [app for app in instances if instance.is_active(app.unit)]
    # Stop workers first: they can take minutes to exit.
    stopped_workers = [worker for app in instances for worker in workers.stop(app)]
    for app in running:
        instance.stop(app.name)
    return {
        "ended": [app.name for app in running],
        "workers": stopped_workers,
        "changed": bool(running or stopped_workers),
    }
