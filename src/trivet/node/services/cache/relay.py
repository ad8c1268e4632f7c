# SPDX-License-Identifier: GPL-3.0-or-later
"""The relay: takes the application's purges, and has every node's Varnish carry them out.

A purge is pushed to the other relays at once. Each also pulls the others' logs every second, so a lost push costs a
second. A relay that has not read the logs of a majority for :data:`PERMIT_SECONDS` lets its Varnish's permit end.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import json
import logging
import math
import os
import time
from collections.abc import Coroutine, Mapping
from dataclasses import dataclass
from typing import Any

from trivet.node.contracts.cache import INSTANCE_HEADER, RELAY_PORT
from trivet.node.health.config import Member, NodeConfig
from trivet.node.services.application import instance
from trivet.node.services.cache import keys, wire
from trivet.node.services.cache.log import Log, Purge
from trivet.node.services.cache.varnish import Varnish

REPEAT_SECONDS = (3.0, 30.0)
"""Magento purges before it commits, and a page that is in the making is stored after the purge. A purge of all pages
has only the first: Varnish keeps nothing that was begun before one."""
PERMIT_SECONDS = 3.0
PULL_SECONDS = 1.0
RENEW_SECONDS = 0.5
PATIENCE_SECONDS = 1.0
"""How long a save waits for the nodes at most."""

logger = logging.getLogger(__name__)


@dataclass
class Peer:
    """How far another relay's log was read.

    Attributes:
        run: names that relay's process; empty before the first answer.
        heard: when the last question that it answered was put, by the monotonic clock.
        cut_off: this node was without a majority since then.
    """

    member: Member
    run: str = ""
    number: int = 0
    heard: float = -math.inf
    cut_off: bool = False

    @property
    def is_there(self) -> bool:
        """Whether it is worth waiting for."""
        return time.monotonic() < self.heard + PERMIT_SECONDS


class Relay:
    """One node's."""

    def __init__(self, config: NodeConfig) -> None:
        self._config = config
        self._run = os.urandom(8).hex()
        self._log = Log()
        self._varnish = Varnish()
        self._peers = [Peer(member) for member in config.members if member.name != config.name]
        self._tasks = asyncio.TaskGroup()

    async def serve(self) -> None:
        """Run until a part fails; systemd starts the relay again."""
        async with self._tasks, await wire.listen(self._config.address, RELAY_PORT.default, self._reply):
            for peer in self._peers:
                self._tasks.create_task(self._follow(peer))
            while True:
                serving = [one.name for one in _together(instance.current())]
                await self._varnish.permit(time.time() + self._permit_seconds(), serving)
                await asyncio.sleep(RENEW_SECONDS)

    def _permit_seconds(self) -> float:
        """How long this node may still believe that it knows of every purge."""
        now = time.monotonic()
        heard = sorted([now, *(peer.heard for peer in self._peers)], reverse=True)
        return max(0.0, heard[len(heard) // 2] + PERMIT_SECONDS - now)

    async def _reply(self, method: str, headers: Mapping[str, str]) -> Mapping[str, Any]:
        if method == "PURGE":
            given = headers.get("keys") or " ".join(keys.of_pattern(headers["x-magento-tags-pattern"]))
            if given == keys.ALL:
                logger.info("all pages are purged, by %.200r", headers.get("x-magento-tags-pattern", "a command"))
            return await self._spread(Purge(os.urandom(8).hex(), _checked(given)))
        if method == "PUSH":
            self._take(Purge(headers["name"][:16], _checked(headers["keys"]), 1))
            return {"done": await self._purge_here()}
        if method == "PULL":
            return self._news(headers["run"], int(headers["number"]))
        if method == "GET":
            return self._state()
        raise ValueError(f"the relay knows no method {method[:20]}")

    async def _spread(self, purge: Purge) -> dict[str, Any]:
        self._take(purge)
        work: dict[str, Coroutine[Any, Any, bool]] = {self._config.name: self._purge_here()}
        work |= {peer.member.name: _push(peer, purge) for peer in self._peers if peer.is_there}
        tasks = {name: self._tasks.create_task(one) for name, one in work.items()}
        await asyncio.wait(tasks.values(), timeout=PATIENCE_SECONDS)
        return {"purged": sorted(name for name, task in tasks.items() if task.done() and task.result())}

    async def _purge_here(self) -> bool:
        """Nobody waits for a Varnish that hangs: it gets what it is owed before its next permit."""
        return self._varnish.answers and await self._varnish.purge()

    def _take(self, purge: Purge) -> None:
        if self._log.take(purge, time.monotonic()):
            self._varnish.owe(purge.keys.split())
            for seconds in REPEAT_SECONDS[: 1 if purge.keys == keys.ALL else None]:
                asyncio.get_running_loop().call_later(seconds, self._repeat, purge)

    def _repeat(self, purge: Purge) -> None:
        self._varnish.owe(purge.keys.split())
        self._tasks.create_task(self._purge_here())

    def _news(self, run: str, number: int) -> dict[str, Any]:
        """A relay that has just begun has purged all its pages. It needs only what is still to be repeated."""
        if run:
            purges = self._log.after(number if run == self._run else 0)
        else:
            purges = self._log.since(time.monotonic() - REPEAT_SECONDS[-1])
        return {"run": self._run, "number": self._log.last, "purges": purges}

    async def _follow(self, peer: Peer) -> None:
        while True:
            with contextlib.suppress(*wire.FAILURES):
                await self._pull(peer)
            await asyncio.sleep(PULL_SECONDS)

    async def _pull(self, peer: Peer) -> None:
        asked = time.monotonic()
        headers = {"Run": peer.run, "Number": str(peer.number)}
        said = json.loads(await wire.ask(peer.member.address, RELAY_PORT.default, "PULL", headers))
        if not self._permit_seconds() and any(other.run for other in self._peers):
            for other in self._peers:
                other.cut_off = True
        if said["purges"] is None or (peer.cut_off and said["run"] != peer.run):
            logger.warning("%s no longer knows all that was missed here: all pages are purged", peer.member.name)
            self._varnish.owe([keys.ALL])
        for name, text, hops in said["purges"] or ():
            self._take(Purge(name, _checked(text), hops + 1))
        peer.run, peer.number, peer.heard, peer.cut_off = said["run"], said["number"], asked, False

    def _state(self) -> dict[str, Any]:
        return {
            "current": self._permit_seconds() > 0,
            "unheard": [peer.member.name for peer in self._peers if not peer.is_there],
            "purges": self._log.last,
            "release_purges": all(INSTANCE_HEADER.default in one.nginx for one in _together(instance.current())),
        }


@functools.lru_cache(maxsize=1)
def _together(name: str | None) -> tuple[instance.Instance, ...]:
    """An instance and those beside it; none before the first deploy."""
    return instance.load(name).together if name else ()


async def _push(peer: Peer, purge: Purge) -> bool:
    try:
        said = await wire.ask(peer.member.address, RELAY_PORT.default, "PUSH", {"Name": purge.name, "Keys": purge.keys})
        return bool(json.loads(said)["done"])
    except wire.FAILURES:
        return False


def _checked(text: str) -> str:
    """Keys that Varnish takes: one that it refuses would be owed for ever."""
    if not all(map(keys.KEY.fullmatch, text.split())):
        raise ValueError("a key takes up to 4096 visible characters of ASCII, and no comma")
    return " ".join(text.split())
