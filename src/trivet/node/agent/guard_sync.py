# SPDX-License-Identifier: GPL-3.0-or-later
"""``guard serve``: the daemon that expires rules, and fetches those that this machine has missed."""

from __future__ import annotations

import contextlib
import json
import logging
import threading
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

from trivet.node.agent.channel import Channel, create_listener
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.mounts import is_mounted
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import NoAnswer
from trivet.node.health.parallel import run_parallel
from trivet.node.services.guard import machine, proxy, store
from trivet.node.services.guard.rule_set import ADMIN, RuleSet
from trivet.node.services.proxy.haproxy import Runtime
from trivet.node.specs.application import STORE
from trivet.node.specs.files import MOUNT
from trivet.node.specs.guard import PORT
from trivet.node.specs.host import HEAL_FILE

APPLY_SECONDS = 1.0
FETCH_SECONDS = 5.0
PEER_SECONDS = 2.0
VOLUME_SECONDS = 30.0
VOLUME_FILE = "guard.json"
"""A copy on the shared volume, so that backups include the rules."""

log = logging.getLogger(__name__)


def is_edge(config: NodeConfig) -> bool:
    return config.node_id == 0


def open_channel(config: NodeConfig) -> Channel:
    return Channel(config, json.loads(HEAL_FILE.default.read_text(encoding="utf-8"))["secret"], PORT.default)


def fetch(config: NodeConfig) -> None:
    """Store the newest set that a responding node has."""
    version, changed = store.stored_order()
    if is_edge(config):
        responses = [_ask_through_edge_link(version, changed)]
    else:
        ask = partial(open_channel(config).ask, question="rules", version=version, changed=changed)
        calls = {member.name: partial(ask, member) for member in config.members if member.name != config.name}
        responses = [item for item in run_parallel(calls, PEER_SECONDS).values() if not isinstance(item, NoAnswer)]
    for response in responses:
        if response["rules"]:
            store.save(RuleSet.from_dict(response["rules"]))


def _ask_through_edge_link(version: int, changed: float) -> Any:
    # Imported here: nodes do not need asyncio's memory.
    import asyncio

    from trivet.node.services.cache.edges import link_token
    from trivet.node.services.edge.relay import request_node

    return asyncio.run(request_node("own", "RULES", {"Proof": link_token(), "Known": f"{version} {changed!r}"}))


def exchange_with_volume(config: NodeConfig) -> None:
    """Update the volume's copy, or take the rules that a restore has put there if the nodes have none."""
    mount = config.terms[MOUNT]
    if not is_mounted(mount):
        return
    path, copy = mount / STORE / VOLUME_FILE, RuleSet()
    with contextlib.suppress(ValueError):
        copy = store.read(path)
    if copy.environment == config.environment and not store.load().version:
        store.save(copy)
    if (own := store.load()).version and own.order != copy.order:
        path.parent.mkdir(mode=0o700, exist_ok=True)
        replace_file(path, json.dumps(own.to_dict()), PRIVATE)


def follow_admin_path() -> None:
    if any(rule.kind == ADMIN for rule in store.load().rules):
        machine.refresh_admin_routes()


def repeat(action: Callable[[], object], seconds: float) -> None:
    """Run an action for ever, and log each new error once."""
    last_error = ""
    while True:
        try:
            action()
            last_error = ""
        except (RuntimeError, OSError, EOFError, ValueError, LookupError, TypeError) as error:
            if repr(error) != last_error:
                log.warning("%s", last_error := repr(error))
        time.sleep(seconds)


def serve(config: NodeConfig) -> None:
    """Each task has a thread, so that a hung volume or node does not delay an expiry."""

    def answer(_sender: str, _request: str, arguments: Mapping[str, Any]) -> object:
        return store.newer_than(int(arguments["version"]), float(arguments["changed"]))

    tasks = [partial(repeat, partial(fetch, config), FETCH_SECONDS)]
    if not is_edge(config):
        tasks += [
            partial(open_channel(config).serve, create_listener(config.address, PORT.default), answer),
            partial(repeat, partial(exchange_with_volume, config), VOLUME_SECONDS),
            partial(repeat, follow_admin_path, APPLY_SECONDS),
        ]
    for task in tasks:
        threading.Thread(target=task, daemon=True).start()
    repeat(partial(proxy.apply, Runtime()), APPLY_SECONDS)
