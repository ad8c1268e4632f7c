# SPDX-License-Identifier: GPL-3.0-or-later
"""An edge's relay: follows the nodes' purges through the edge's own HAProxy.

Each node reports a purge after applying it, and the edge purges on every report, so its last purge follows theirs.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import statistics
import time
from collections.abc import Mapping
from typing import Any

from trivet.node.health.config import NodeConfig
from trivet.node.services.cache import edges, keys, wire
from trivet.node.services.cache.purge_follower import Peer, PurgeFollower
from trivet.node.services.cache.relay import DOWNSTREAM_DELAY_SECONDS, PULL_SECONDS, RENEW_SECONDS, schedule_repeats
from trivet.node.services.cache.varnish import Varnish
from trivet.node.specs.cache import ORIGIN_PORT, RELAY_PORT

TIMEOUT_SECONDS = edges.WAIT_SECONDS + 3.0
"""A new intercontinental connection takes about a second."""


async def request_node(name: str, method: str, headers: Mapping[str, str]) -> Any:
    """Send a request to a node's relay and return its JSON response. Raises one of ``wire.FAILURES``."""
    request_headers = {**headers, "X-Trivet-Relay": name}
    return json.loads(
        await wire.request("127.0.0.1", ORIGIN_PORT.default, method, request_headers, seconds=TIMEOUT_SECONDS)
    )


class EdgeRelay:
    def __init__(self, config: NodeConfig) -> None:
        self._config = config
        self._varnish = Varnish()
        self._follower = PurgeFollower(config.members, edges.PERMIT_SECONDS, is_node=False)
        self._instances: dict[str, tuple[str, ...]] = {}
        self._purges = 0
        self._tasks = asyncio.TaskGroup()

    async def serve(self) -> None:
        """Run until a task fails. systemd then restarts the relay."""
        async with self._tasks, await wire.listen(self._config.address, RELAY_PORT.default, self._reply):
            for peer in self._follower.peers:
                self._tasks.create_task(self._follow(peer))
            active: tuple[str, ...] = ()
            while True:
                # Use the instances active on most nodes. If no node is reachable, keep the previous ones.
                reachable = [peer.member.name for peer in self._follower.peers if self._follower.is_reachable(peer)]
                active = statistics.mode([self._instances[name] for name in reachable] or [active])
                await self._varnish.permit(time.time() + self._follower.permit_seconds(), active)
                await asyncio.sleep(RENEW_SECONDS)

    async def _reply(self, _method: str, _headers: Mapping[str, str]) -> Mapping[str, Any]:
        return {**self._follower.state(), "purges": self._purges}

    async def _follow(self, peer: Peer) -> None:
        while True:
            with contextlib.suppress(*wire.FAILURES):
                await self._pull(peer)
                continue
            await asyncio.sleep(PULL_SECONDS)

    async def _pull(self, peer: Peer) -> None:
        requested_at = time.monotonic()
        response = await request_node(peer.member.name, "FOLLOW", {**peer.request_headers, "Edge": self._config.name})
        self._instances[peer.member.name] = tuple(response["instances"])
        purges, lost = self._follower.read(peer, response, requested_at)
        self._purges += sum(purge.hops == 1 for purge in purges)
        if purged := keys.ALL if lost else " ".join(purge.keys for purge in purges):
            self._purge(purged.split())
            schedule_repeats(purged, self._purge, DOWNSTREAM_DELAY_SECONDS)

    def _purge(self, purged: list[str]) -> None:
        self._varnish.enqueue(purged)
        if self._varnish.answers:
            self._tasks.create_task(self._varnish.purge())
