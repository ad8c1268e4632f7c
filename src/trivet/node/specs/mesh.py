# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the mesh: WireGuard between the nodes."""

from __future__ import annotations

from trivet.node.specs.service_spec import Listen, Machines, Name, Peer, Port, ServiceSpec, Unit, optional_service

ENABLED = optional_service("mesh_enabled", "whether all traffic between the nodes is encrypted")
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
