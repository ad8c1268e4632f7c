# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the guard: rules that HAProxy applies to every request."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import Name, Place, ServiceSpec, Switch, member_port

UNIT = "trivet-guard"
PORT = member_port("guard_port", 9708, "guard: signed requests for the rule set from other nodes")
DIRECTORY = Place(
    name="guard_directory",
    default=Path("/var/lib/trivet/guard"),
    what="0700, on nodes and edges: the rule set `rules.json`, its earlier versions, and HAProxy's maps",
)
MAPS = Name(
    name="guard_maps",
    default="page classes trusted blocked-watch blocked-enforce denied-watch denied-enforce agents-watch agents-enforce"
    " admin-paths admin-clients maintenance open-paths settings",
    what="the guard's maps, in the order in which they are replaced",
    pattern=r"[a-z -]+",
    takes="a list of names",
)
NOINDEX = Switch(
    name="trivet_noindex",
    default=False,
    what="whether every response asks search engines not to index it",
    setting=True,
    changeable=True,
)

SPEC = ServiceSpec(service="guard", ports=(PORT,), places=(DIRECTORY,), names=(MAPS,), switches=(NOINDEX,))
