# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of the web tier: nginx and PHP-FPM."""

from __future__ import annotations

import re
from pathlib import Path

from trivet.node.specs.debian import DEFAULT, by_release
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.node.specs.service_spec import (
    Backend,
    Limit,
    Listen,
    Machines,
    NameBy,
    Peer,
    Port,
    ServiceSpec,
    Unit,
    local_port,
)

NGINX_PORT = Port(
    name="nginx_port",
    default=8080,
    what="nginx",
    setting=True,
    listens=(Listen.NODE, Listen.LOCAL),
    peers=(Peer.NODE, Peer.WEB),
)
PHP_VERSION = NameBy(
    name="php_fpm_version",
    default=DEFAULT.php,
    what="version of PHP, which is part of package, unit and program names",
    setting=True,
    changeable=True,
    pattern=r"\d+\.\d+",
    takes='a version such as "8.2"',
    other=DEBIAN_RELEASE,
    defaults=by_release(lambda release: release.php),
)

# HTTP limits. Edges, HAProxy, Varnish, nginx, PHP and the grid's router are all configured from these.
MAX_BODY_MIB = Limit(
    name="trivet_http_max_body_mib", default=64, what="largest request body and upload", setting=True, changeable=True
)
TIMEOUT_SECONDS = Limit(
    name="trivet_http_timeout_seconds",
    default=120,
    what="how long the shop may take to respond",
    setting=True,
    changeable=True,
)
ADMIN_TIMEOUT_SECONDS = Limit(
    name="trivet_http_admin_timeout_seconds",
    default=600,
    what="response timeout for the admin panel and for requests with `Authorization`",
    setting=True,
    changeable=True,
)
MAX_HEADER_KIB = Limit(name="http_max_header_kib", default=32, what="largest URL and request headers together")
# nginx passes the URL twice, and all parameters must fit into one FastCGI record of 64 KiB.
MAX_URL_KIB = Limit(name="http_max_url_kib", default=16, what="longest URL")
# X-Magento-Tags of a large category has tens of KiB.
HEADER_BUFFER_KIB = Limit(name="http_header_buffer_kib", default=64, what="buffer for headers in every layer")
ATTEMPTS = Limit(name="http_attempts", default=3, what="maximum attempts to send a request to a web server")
HOLD_SECONDS = Limit(name="http_hold_seconds", default=300, what="how long a request can wait during a deploy")

MASTER_FILE, POOL_FILE = Path("/etc/trivet/php-fpm/master.conf"), Path("/etc/trivet/php-fpm/pool.conf")
"""Node-specific PHP-FPM master and pool settings, written by the ``php_fpm`` role."""
PHP_FPM_UNIT = re.compile(r"(php[\d.]*-fpm|trivet-app@[^/]+)\.service")
"""The units that ``php-fpm`` matches: the inventory's pool in any PHP version, or an instance of a release."""
SPEC = ServiceSpec(
    service="web",
    units=(Unit(name="nginx", machines=Machines.ALL), Unit(name="php-fpm", machines=Machines.ALL)),
    ports=(NGINX_PORT,),
    names=(PHP_VERSION,),
    limits=(
        *(MAX_BODY_MIB, TIMEOUT_SECONDS, ADMIN_TIMEOUT_SECONDS),
        *(MAX_HEADER_KIB, MAX_URL_KIB, HEADER_BUFFER_KIB, ATTEMPTS, HOLD_SECONDS),
    ),
    backends=(
        Backend(
            name="web",
            servers=NGINX_PORT,
            asks="web",
            chooses="least connections, among servers whose health page returns 200",
            hold=local_port("web_hold_port", 9702, "agent: hold port of the web servers"),
            # A deploy that changes the schema holds requests until its hook has finished.
            hold_limit_seconds=float(HOLD_SECONDS.default),
            held_by_run=True,
            any_server=True,
        ),
    ),
    drainable=True,
)
