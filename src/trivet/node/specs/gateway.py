# SPDX-License-Identifier: GPL-3.0-or-later
"""The contract of the gateway: HAProxy, and keepalived or somebody's load balancer in front of it."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.contract import Contract, Days, Listen, Machines, Name, Peer, Place, Port, Unit

ARP, BALANCER = "arp", "balancer"
PLANNED_MODES = ("provider", "fixed")
"""Names that are kept for an address that an API moves, and for nodes that each keep their own."""
MODE = Name(
    name="trivet_gateway_mode",
    default=ARP,
    what="who leads customers away from a node: gateway addresses that move by ARP, or a load balancer in front",
    setting=True,
    pattern=f"{ARP}|{BALANCER}",
    takes=f"{ARP} or {BALANCER}",
)

HTTP_PORT = Port(
    name="gateway_http_port",
    default=80,
    what="HAProxy, public frontend; it serves the shop too unless `haproxy_redirect_to_https`",
    listens=(Listen.ALL,),
    peers=(Peer.PUBLIC,),
)
HTTPS_PORT = Port(
    name="gateway_https_port",
    default=443,
    what="HAProxy, public frontend with TLS and HTTP/2",
    listens=(Listen.ALL,),
    peers=(Peer.PUBLIC,),
)
BALANCER_HTTP_PORT = Port(
    name="balancer_http_port",
    default=10080,
    what="HAProxy, public frontend: what the balancer takes on port 80, with the PROXY protocol",
    listens=(Listen.ALL,),
    peers=(Peer.BALANCER,),
    only=(MODE, BALANCER),
)
BALANCER_HTTPS_PORT = Port(
    name="balancer_https_port",
    default=10443,
    what="HAProxy, public frontend: what the balancer takes on port 443, with the PROXY protocol; TLS ends here",
    listens=(Listen.ALL,),
    peers=(Peer.BALANCER,),
    only=(MODE, BALANCER),
)
BALANCER_HEALTH_PORT = Port(
    name="balancer_health_port",
    default=10081,
    what="HAProxy: the health page for the balancer's checks, by HTTP, with or without the PROXY protocol",
    listens=(Listen.ALL,),
    peers=(Peer.BALANCER,),
    only=(MODE, BALANCER),
)
BALANCER_PAGE_PORT = Port(
    name="balancer_page_port",
    default=10082,
    what="HAProxy: answers what comes to the port of the health page",
    listens=(Listen.LOCAL,),
    only=(MODE, BALANCER),
)
BALANCER_HEALTH_PAGE = Name(
    name="balancer_health_page",
    default="/health",
    what="200 while the balancer is to send customers to the node, else 503",
    pattern=r"/\w+",
    takes="a path",
)
BALANCER_CHECKS_BACKEND = Name(
    name="balancer_checks_backend", default="balancer_checks", what="of HAProxy: every check of the balancer passes it"
)
CLIENT_ADDRESS_HEADERS = Name(
    name="client_address_headers",
    default="Fastly-Client-IP CF-Connecting-IP True-Client-IP X-Real-IP X-Client-IP Client-IP X-Cluster-Client-IP",
    what="that modules of Magento trust: HAProxy replaces their values by the client's address",
    pattern=r"[\w -]+",
    takes="names of headers",
)
BALANCER_PORTS = {HTTP_PORT.default: BALANCER_HTTP_PORT.default, HTTPS_PORT.default: BALANCER_HTTPS_PORT.default}
"""Where a balancer sends to on a node, by the port that it listens on."""
PEERS_PORT = Port(
    name="haproxy_peers_port",
    default=10000,
    what="HAProxy peers: the writer's stick table",
    listens=(Listen.NODE,),
    peers=(Peer.NODE, Peer.CLIENT, Peer.WEB),
)
HAPROXY_SOCKET = Place(
    name="haproxy_socket", default=Path("/run/haproxy/admin.sock"), what="HAProxy's runtime API, level admin"
)
HAPROXY_MASTER_SOCKET = Place(
    name="haproxy_master_socket",
    default=Path("/run/haproxy-master.sock"),
    what="HAProxy's master, by Debian's unit: leads to the processes that a reload has replaced",
)
HAPROXY_FILE = Place(
    name="haproxy_file",
    default=Path("/etc/haproxy/haproxy.cfg"),
    what="HAProxy's configuration, written by role `haproxy`",
)
HAPROXY_STATE_FILE = Place(
    name="haproxy_state_file",
    default=Path("/run/haproxy/server-state"),
    what="what was set in HAProxy at run time, saved for the process after a reload",
)
GATEWAY_DIRECTORY = Place(
    name="gateway_directory",
    default=Path("/run/trivet/gateway"),
    what="`<n>.release`: 1 while this node is not eligible for gateway address *n*, tracked by keepalived; "
    "`handover.json`: forwards and releases in force, with owner and expiry, there only while there are any",
)
KEEPALIVED_ALIVE = Place(
    name="keepalived_alive",
    default=GATEWAY_DIRECTORY.default / "keepalived.alive",
    what="touched by keepalived every three seconds",
)
CERTIFICATE_FILE = Place(
    name="haproxy_certificate_file",
    default=Path("/etc/haproxy/certs/public.pem"),
    what="certificate, chain and private key of the public frontend, 0600",
)
TRUSTED_FILE = Place(
    name="haproxy_trusted_file",
    default=Path("/usr/local/share/ca-certificates/trivet-shop.crt"),
    what="the same certificate alone, which the programs of the node trust",
)
CERTIFICATE_RENEWAL_DAYS = Days(
    name="haproxy_certificate_renewal_days",
    default=30,
    what="so long before its end the certificate is told of, and a self-signed one renewed",
    setting=True,
    changeable=True,
)
HANDOVER_BACKEND = "handover"
"""Its servers are switches, one for each backend with a hold port: in maintenance sends everybody to that port."""
HANDOVER_TABLE = ("inet", "trivet_handover")
"""Belongs to the agent; there only while a gateway address is forwarded."""
FIREWALL_TABLE = ("inet", "trivet")
"""Belongs to role ``base``, which loads it on every node; there is no setting without it."""

CONTRACT = Contract(
    service="gateway",
    units=(Unit(name="haproxy", machines=Machines.ALL), Unit(name="keepalived", only=(MODE, ARP))),
    ports=(
        HTTP_PORT,
        HTTPS_PORT,
        PEERS_PORT,
        BALANCER_HTTP_PORT,
        BALANCER_HTTPS_PORT,
        BALANCER_HEALTH_PORT,
        BALANCER_PAGE_PORT,
    ),
    names=(MODE, BALANCER_HEALTH_PAGE, BALANCER_CHECKS_BACKEND, CLIENT_ADDRESS_HEADERS),
    times=(CERTIFICATE_RENEWAL_DAYS,),
    places=(
        HAPROXY_FILE,
        CERTIFICATE_FILE,
        TRUSTED_FILE,
        HAPROXY_SOCKET,
        HAPROXY_MASTER_SOCKET,
        HAPROXY_STATE_FILE,
        GATEWAY_DIRECTORY,
        KEEPALIVED_ALIVE,
    ),
    # Behind a balancer alone: its health page answers 503.
    drainable=True,
)
