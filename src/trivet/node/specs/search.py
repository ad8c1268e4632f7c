# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the search engine."""

from __future__ import annotations

from trivet.node.specs.debian import DEFAULT, by_release
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.service_spec import Backend, Listen, Name, NameBy, Peer, Port, ServiceSpec, Unit, local_port

HTTP_PORT = Port(
    name="search_http_port",
    default=9200,
    what="search: HTTP",
    setting=True,
    listens=(Listen.NODE,),
    peers=(Peer.NODE, Peer.CLIENT),
)
TRANSPORT_PORT = Port(
    name="search_transport_port",
    default=9300,
    what="search: transport between the members",
    setting=True,
    listens=(Listen.NODE,),
    peers=(Peer.NODE,),
)
ENGINE = Name(
    name="search_engine",
    default="opensearch",
    what="the search engine; also the name of its package, unit, user and directories",
    setting=True,
    pattern="opensearch|elasticsearch",
    takes="opensearch or elasticsearch",
)
OPENSEARCH_VERSION = NameBy(
    name="opensearch_version",
    default=DEFAULT.opensearch,
    what="default OpenSearch version for the Debian release",
    other=DEBIAN_RELEASE,
    defaults=by_release(lambda release: release.opensearch),
)
VERSION = NameBy(
    name="search_version",
    default=DEFAULT.opensearch,
    what="version of the engine",
    setting=True,
    changeable=True,
    pattern=r"\d+\.\d+\.\d+",
    takes="a version such as 2.19.4",
    other=ENGINE,
    defaults={"opensearch": OPENSEARCH_VERSION, "elasticsearch": "7.10.2"},
)
JAVA_VERSION = NameBy(
    name="search_java_version",
    default=DEFAULT.java,
    what="Debian's Java version, used if the engine's package bundles none",
    other=DEBIAN_RELEASE,
    defaults=by_release(lambda release: release.java),
)
ALLOCATION = "cluster.routing.allocation.enable"
ALLOCATION_FLAG = "cluster.metadata.trivet_allocation"
"""A metadata setting with the owner and expiry of an allocation limit, as JSON. It is stored in the cluster with the
limit itself, so that it survives the loss of any node."""

SPEC = ServiceSpec(
    service="search",
    units=(Unit(name=ENGINE),),
    ports=(HTTP_PORT, TRANSPORT_PORT),
    names=(ENGINE, VERSION, JAVA_VERSION),
    backends=(
        Backend(
            name="search",
            servers=HTTP_PORT,
            asks="search",
            chooses="least connections",
            local=local_port("search_local_port", 9200, "HAProxy → search"),
        ),
    ),
    drainable=True,
)
