# SPDX-License-Identifier: GPL-3.0-or-later
"""The services as a node sees them: one folder each.

A folder has these parts, each a module with one value that has its name in capitals. A service that has nothing to say
there lacks the module. :mod:`trivet.node.services.parts` finds them.

- ``facts.py``: what a node says of it, a kind of ``ServiceFacts``. Read by ``verdict.facts``.
- ``collect.py``: how a node finds that out, a ``Collect``. Asked by ``verdict.collect``.
- ``rules.py``: what healthy means, a pure ``Rules``. Asked by ``verdict.assess``.
- ``repair.py``: symptoms, their repairs and the healer's pulse, a ``Repair``. ``agent.symptoms`` has the order.
- ``flags.py``: what it sets on a node for a time, a ``FlagKind`` by its name. Asked by ``agent.flags``.
- ``drain.py``: what must be done before it is drained, a ``Drain``. Asked by ``agent.drain``.
- ``command.py``: its words of ``trivet-agent``, listed in ``agent.commands``.

Three packages have a module with the service's name: :mod:`trivet.node.specs`, :mod:`trivet.changes.rollout.services`
and :mod:`trivet.chaos.faults`. A service may look at the facts of another. Most rest on ``proxy``, a machine's HAProxy.
"""
