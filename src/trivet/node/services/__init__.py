# SPDX-License-Identifier: GPL-3.0-or-later
"""The node-side code of the services, one package each.

A package may have the following modules, called parts. Each exports one value, named after the module in upper case,
which :mod:`trivet.node.services.parts` loads.

- ``facts.py``: a ``ServiceFacts`` subclass. Used by ``status.facts``.
- ``collect.py``: a ``Collect`` that gathers the facts. Used by ``status.collect``.
- ``rules.py``: the pure health ``Rules``. Used by ``status.assess``.
- ``repair.py``: a ``Repair`` with symptoms, repair actions and liveness checks. ``agent.symptoms`` sets the order.
- ``flags.py``: each ``FlagKind`` by name. Used by ``agent.flags``.
- ``drain.py``: a ``Drain`` with the precondition for draining. Used by ``agent.drain``.
- ``command.py``: subcommands of ``trivet-agent``, listed in ``agent.commands``.

:mod:`trivet.node.specs`, :mod:`trivet.changes.rollout.services` and :mod:`trivet.chaos.faults` also have a module per
service. A service may read another's facts. Most depend on ``proxy``, the machine's HAProxy.
"""
