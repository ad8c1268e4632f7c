# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the mesh: WireGuard between the nodes."""

from __future__ import annotations

from trivet.node.specs.service_spec import Listen, Machines, Name, Peer, Port, ServiceSpec, Switch, Unit

ENABLED = Switch(
    name="mesh_enabled",
    default=False,
    what="whether all traffic between the nodes is encrypted",
    setting=True,
    changeable=True,
)
PORT = Port(
    name="mesh_port",
    default=51820,
    what="WireGuard: carries all other traffic between the nodes",
    listens=(Listen.ALL,),
    peers=(Peer.NODE, Peer.CLIENT, Peer.WEB),
    protocols=("udp",),
)
INTERFACE = Name(name="mesh_interface", default="trivet0", what="interface of the mesh")
UNIT = "trivet-mesh"

SPEC = ServiceSpec(
    service="mesh",
    units=(Unit(name=UNIT, machines=Machines.ALL),),
    ports=(PORT,),
    names=(INTERFACE,),
    enabled=ENABLED,
    secrets=("mesh_secret",),
)
