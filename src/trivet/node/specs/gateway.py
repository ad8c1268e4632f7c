# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the gateway: HAProxy, with keepalived or an external load balancer."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import Days, Listen, Machines, Name, Peer, Place, Port, ServiceSpec, Unit

ARP, BALANCER, DIRECT = "arp", "balancer", "direct"
PLANNED_MODES = ("provider", "fixed")
"""Reserved mode names: for an address that a provider's API moves, and for one fixed address per node."""
MODE = Name(
    name="trivet_gateway_mode",
    default=ARP,
    what="how traffic arrives: at gateway addresses that move by ARP, through an external load balancer, or at the "
    "address of the only node",
    setting=True,
    pattern=f"{ARP}|{BALANCER}|{DIRECT}",
    takes=f"{ARP}, {BALANCER} or {DIRECT}",
)

HTTP_PORT = Port(
    name="gateway_http_port",
    default=80,
    what="HAProxy, public frontend; also serves the shop unless `haproxy_redirect_to_https` is set",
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
    what="HAProxy, public frontend: traffic from the balancer's port 80, with the PROXY protocol",
    listens=(Listen.ALL,),
    peers=(Peer.BALANCER,),
    only=(MODE, BALANCER),
)
BALANCER_HTTPS_PORT = Port(
    name="balancer_https_port",
    default=10443,
    what="HAProxy, public frontend: traffic from the balancer's port 443, with the PROXY protocol; terminates TLS",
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
    what="HAProxy: internal listener that serves the balancer's health page",
    listens=(Listen.LOCAL,),
    only=(MODE, BALANCER),
)
BALANCER_HEALTH_PAGE = Name(
    name="balancer_health_page",
    default="/health",
    what="returns 200 while the balancer should send traffic to the node, otherwise 503",
    pattern=r"/\w+",
    takes="a path",
)
BALANCER_CHECKS_BACKEND = Name(
    name="balancer_checks_backend",
    default="balancer_checks",
    what="HAProxy backend that handles the balancer's health checks",
)
CLIENT_ADDRESS_HEADERS = Name(
    name="client_address_headers",
    default="Fastly-Client-IP CF-Connecting-IP True-Client-IP X-Real-IP X-Client-IP Client-IP X-Cluster-Client-IP",
    what="headers that Magento modules trust; HAProxy overwrites them with the client's address",
    pattern=r"[\w -]+",
    takes="a list of header names",
)
BALANCER_PORTS = {HTTP_PORT.default: BALANCER_HTTP_PORT.default, HTTPS_PORT.default: BALANCER_HTTPS_PORT.default}
"""The node port for each balancer port."""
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
    what="HAProxy's master socket, set by Debian's unit; gives access to the old workers after a reload",
)
HAPROXY_FILE = Place(
    name="haproxy_file",
    default=Path("/etc/haproxy/haproxy.cfg"),
    what="HAProxy's configuration, written by role `haproxy`",
)
HAPROXY_STATE_FILE = Place(
    name="haproxy_state_file",
    default=Path("/run/haproxy/server-state"),
    what="HAProxy's runtime server state, saved for the next reload",
)
GATEWAY_DIRECTORY = Place(
    name="gateway_directory",
    default=Path("/run/trivet/gateway"),
    what="`<n>.release`: 1 while this node is not eligible for gateway address *n*, tracked by keepalived; "
    "`handover.json`: active forwards and releases, with owner and expiry; absent when there are none",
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
    what="the public frontend's certificate without its key, in the node's trust store",
)
CERTIFICATE_RENEWAL_DAYS = Days(
    name="haproxy_certificate_renewal_days",
    default=30,
    what="days before expiry at which the certificate is reported, and renewed if it is self-signed",
    setting=True,
    changeable=True,
)
SWITCHOVER_BACKEND = "handover"
"""Has one server as a switch for each backend with a hold port. Maintenance sends new connections to that port."""
SWITCHOVER_TABLE = ("inet", "trivet_handover")
"""The agent's nftables table. It exists only while a gateway address is forwarded."""
FIREWALL_TABLE = ("inet", "trivet")
"""The nftables table that the role ``base`` loads on every node. It cannot be turned off."""

SPEC = ServiceSpec(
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
    # Only behind a balancer: the health page then returns 503.
    drainable=True,
)
