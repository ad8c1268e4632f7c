# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node says of the shop's names, to the verdict and to the other watchers."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.health.facts import ServiceFacts

STATUS = "trivet-agent dns status"


@dataclass(frozen=True, kw_only=True)
class DnsFacts(ServiceFacts):
    """The report of its watcher, of which ``error`` and ``down`` speak."""

    NAME = "dns"

    answers: tuple[str, ...] = ()
    """The addresses that the names should have; empty until the watcher has looked long enough."""
    dead: tuple[str, ...] = ()
    seen: dict[str, float] = field(default_factory=dict)
    """By address: how many seconds ago any node found that it answers."""
    follows: str = ""
    """The node that should write to a provider."""
    unheard: tuple[str, ...] = ()
    has_majority: bool = True
    writes: bool = False
    written: tuple[str, ...] = ()
    """What the provider took last from this node, while it writes."""
    failure: str = ""
    """Why the answers could not be published."""
    challenges: dict[str, str] = field(default_factory=dict)
    """Of ACME, which this node wants every gdnsd to answer: the name by its proof."""
    proofs: tuple[str, ...] = ()
    """Those that its own gdnsd has got."""
    server: ServiceFacts = field(default_factory=ServiceFacts)
    """Its gdnsd."""

    @property
    def loss(self) -> str:
        """The dead addresses in words; empty without any."""
        if set(self.dead) & set(self.answers):
            return "no address answers, so the names have all of them"
        return f"left out of the names, since nothing answers there: {', '.join(self.dead)}" if self.dead else ""


FACTS = DnsFacts
