# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's DNS watcher, used by health checks and by the other watchers."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.health.facts import ServiceFacts

STATUS_COMMAND = "trivet-agent dns status"


@dataclass(frozen=True, kw_only=True)
class DnsFacts(ServiceFacts):
    """The watcher's report. ``error`` and ``down`` describe the watcher, not gdnsd."""

    NAME = "dns"

    answers: tuple[str, ...] = ()
    """The addresses to publish; empty until the watcher has observed them for long enough."""
    dead: tuple[str, ...] = ()
    seen: dict[str, float] = field(default_factory=dict)
    """Seconds since any node last saw each address respond."""
    follows: str = ""
    """The node that this watcher votes for to update the provider."""
    unheard: tuple[str, ...] = ()
    has_majority: bool = True
    writes: bool = False
    written: tuple[str, ...] = ()
    """The addresses that this node last published, while it is the writer."""
    failure: str = ""
    """Why publishing failed."""
    challenges: dict[str, str] = field(default_factory=dict)
    """ACME challenges that this node wants every gdnsd to serve, as a map of token to name."""
    proofs: tuple[str, ...] = ()
    """The challenge tokens that the local gdnsd has."""
    server: ServiceFacts = field(default_factory=ServiceFacts)
    """The status of the local gdnsd."""

    @property
    def dead_summary(self) -> str:
        if set(self.dead) & set(self.answers):
            return "no address is responding, so all of them stay in DNS"
        return f"removed from DNS because they are not responding: {', '.join(self.dead)}" if self.dead else ""


FACTS = DnsFacts
