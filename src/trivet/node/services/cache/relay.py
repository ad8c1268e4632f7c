# SPDX-License-Identifier: GPL-3.0-or-later
"""The purge relay: receives the application's purges and applies them to every node's Varnish.

A purge is pushed to the other relays immediately. Each relay also pulls the others' logs every second, so a lost push
costs one second. If it cannot read a majority of the logs for :data:`PERMIT_SECONDS`, its Varnish's permit expires.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import json
import logging
import os
import time
from collections.abc import Callable, Coroutine, Mapping
from typing import Any

from trivet.node.health.config import NodeConfig
from trivet.node.services.application import instance
from trivet.node.services.cache import edges, keys, wire
from trivet.node.services.cache.cdn import Cdn
from trivet.node.services.cache.log import Purge, PurgeLog
from trivet.node.services.cache.purge_follower import Peer, PurgeFollower
from trivet.node.services.cache.settings import Settings
from trivet.node.services.cache.varnish import Varnish
from trivet.node.services.cache.warm import warm
from trivet.node.services.guard import store as guard_store
from trivet.node.specs.cache import INSTANCE_HEADER, RELAY_PORT

REPEAT_SECONDS = (3.0, 30.0)
"""Delays after which a purge is repeated. Magento purges before it commits, and a page being rendered is stored after
the purge. A full purge is repeated only once, because Varnish does not store pages requested before it."""
DOWNSTREAM_DELAY_SECONDS = 1.0
"""Extra delay for edges, the CDN and cache warming, so that they do not fetch the stale page from a node again."""
PERMIT_SECONDS = 3.0
PULL_SECONDS = 1.0
RENEW_SECONDS = 0.5
PURGE_WAIT_SECONDS = 1.0
"""Maximum time that a purge request, such as a save in Magento, waits for the nodes."""

logger = logging.getLogger(__name__)


def schedule_repeats(purged: str, callback: Callable[[list[str]], object], delay: float = 0.0) -> None:
    for seconds in REPEAT_SECONDS[: 1 if purged == keys.ALL else None]:
        asyncio.get_running_loop().call_later(seconds + delay, callback, purged.split())


class Relay:
    def __init__(self, config: NodeConfig, settings: Settings) -> None:
        self._config, self._settings = config, settings
        self._run = os.urandom(8).hex()
        self._log = PurgeLog()
        self._logged = asyncio.Event()
        self._varnish = Varnish()
        others = [member for member in config.members if member.name != config.name]
        self._follower = PurgeFollower(others, PERMIT_SECONDS, is_node=True)
        self._edges = edges.Edges()
        self._cdn = Cdn(settings) if settings.cdn else None
        self._warming: asyncio.Task[None] | None = None
        self._tasks = asyncio.TaskGroup()

    async def serve(self) -> None:
        """Run until a task fails. systemd then restarts the relay."""
        async with self._tasks, await wire.listen(self._config.address, RELAY_PORT.default, self._reply):
            for peer in self._follower.peers:
                self._tasks.create_task(self._follow(peer))
            if self._cdn:
                self._tasks.create_task(self._cdn.serve())
            previous = None
            while True:
                await self._varnish.permit(time.time() + self._follower.permit_seconds(), active := _active_names())
                if active != previous:
                    previous = active
                    self._purge_cdn(keys.ALL)
                    self._warm_soon()
                await asyncio.sleep(RENEW_SECONDS)

    async def _reply(self, method: str, headers: Mapping[str, str]) -> Mapping[str, Any]:
        if method == "PURGE":
            requested = headers.get("keys") or " ".join(keys.from_pattern(headers["x-magento-tags-pattern"]))
            if requested == keys.ALL:
                logger.info(
                    "purging all pages, requested by %.200r", headers.get("x-magento-tags-pattern", "a command")
                )
            return await self._broadcast(Purge(os.urandom(8).hex(), keys.validate(requested)))
        if method == "PUSH":
            self._accept(Purge(headers["name"][:16], keys.validate(headers["keys"]), 1))
            return {"done": await self._purge_local()}
        if method == "PULL":
            return self._purges_after(headers["run"], int(headers["number"]))
        if method == "FOLLOW":
            return await self._purges_for_edge(headers["edge"], headers["run"], int(headers["number"]))
        if method == "CERTIFICATE":
            return {"pem": edges.certificate(headers["proof"])}
        if method == "RULES":
            edges.require_token(headers["proof"])
            version, changed = headers["known"].split()
            return guard_store.newer_than(int(version), float(changed))
        if method == "GET":
            return self._state()
        raise ValueError(f"unsupported relay method {method[:20]}")

    async def _broadcast(self, purge: Purge) -> dict[str, Any]:
        self._accept(purge)
        work: dict[str, Coroutine[Any, Any, bool]] = {self._config.name: self._purge_local()}
        work |= {
            peer.member.name: _push(peer, purge) for peer in self._follower.peers if self._follower.is_reachable(peer)
        }
        tasks = {name: self._tasks.create_task(coroutine) for name, coroutine in work.items()}
        await asyncio.wait(tasks.values(), timeout=PURGE_WAIT_SECONDS)
        self._purge_cdn(purge.keys)
        return {"purged": sorted(name for name, task in tasks.items() if task.done() and task.result())}

    async def _purge_local(self) -> bool:
        """Purge the local Varnish unless it is unresponsive. It gets the pending purges before its next permit."""
        return self._varnish.answers and await self._varnish.purge()

    def _accept(self, purge: Purge) -> None:
        if self._log.add(purge, time.monotonic()):
            self._varnish.enqueue(purge.keys.split())
            schedule_repeats(purge.keys, self._purge_again)
            self._logged.set()
            self._logged.clear()
            if purge.keys == keys.ALL:
                self._warm_soon()

    def _purge_again(self, purged: list[str]) -> None:
        self._varnish.enqueue(purged)
        self._tasks.create_task(self._purge_local())

    def _purge_cdn(self, purged: str) -> None:
        if self._cdn:
            self._cdn.enqueue(purged.split())
            schedule_repeats(purged, self._cdn.enqueue, DOWNSTREAM_DELAY_SECONDS)

    def _warm_soon(self) -> None:
        """Restart cache warming after the last repeat of a full purge."""

        async def later() -> None:
            await asyncio.sleep(REPEAT_SECONDS[0] + DOWNSTREAM_DELAY_SECONDS)
            await warm(self._config.address, self._settings.warm_pages)

        if self._warming:
            self._warming.cancel()
        if self._settings.warm_pages:
            self._warming = self._tasks.create_task(later())

    def _purges_after(self, run: str, number: int) -> dict[str, Any]:
        """Return the purges that a peer needs. A new peer has purged everything and needs only those due a repeat."""
        if run:
            purges = self._log.after(number if run == self._run else 0)
        else:
            purges = self._log.since(time.monotonic() - REPEAT_SECONDS[-1])
        return {"run": self._run, "number": self._log.last, "purges": purges}

    async def _purges_for_edge(self, name: str, run: str, number: int) -> dict[str, Any]:
        """Wait for a purge, and return it only after this node has applied it."""
        self._edges.record_poll(name)
        if (run, number) == (self._run, self._log.last):
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(self._logged.wait(), edges.WAIT_SECONDS)
        response = self._purges_after(run, number)
        await self._purge_local()
        return {**response, "instances": _active_names()}

    async def _follow(self, peer: Peer) -> None:
        while True:
            with contextlib.suppress(*wire.FAILURES):
                requested_at = time.monotonic()
                body = await wire.request(peer.member.address, RELAY_PORT.default, "PULL", peer.request_headers)
                purges, lost = self._follower.read(peer, json.loads(body), requested_at)
                if lost:
                    self._varnish.enqueue([keys.ALL])
                for purge in purges:
                    self._accept(purge)
            await asyncio.sleep(PULL_SECONDS)

    def _state(self) -> dict[str, Any]:
        return {
            **self._follower.state(),
            "purges": self._log.last,
            "release_purges": all(INSTANCE_HEADER.default in app.nginx for app in _load_instances(instance.current())),
            "edges": self._edges.following,
            "cdn_failure": self._cdn.failure if self._cdn else "",
        }


def _active_names() -> list[str]:
    return [app.name for app in _load_instances(instance.current())]


@functools.lru_cache(maxsize=1)
def _load_instances(name: str | None) -> tuple[instance.Instance, ...]:
    return instance.load(name).together if name else ()


async def _push(peer: Peer, purge: Purge) -> bool:
    try:
        body = await wire.request(
            peer.member.address, RELAY_PORT.default, "PUSH", {"Name": purge.name, "Keys": purge.keys}
        )
        return bool(json.loads(body)["done"])
    except wire.FAILURES:
        return False
