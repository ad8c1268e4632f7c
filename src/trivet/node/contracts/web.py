# SPDX-License-Identifier: GPL-3.0-or-later
"""The contract of the web tier: nginx and PHP-FPM."""

from __future__ import annotations

import re

from trivet.node.contracts.contract import Backend, Contract, Listen, Machines, NameBy, Peer, Port, Unit
from trivet.node.contracts.debian import DEFAULT, by_release
from trivet.node.contracts.host import DEBIAN_RELEASE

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

PHP_FPM_UNIT = re.compile(r"(php[\d.]*-fpm|trivet-app@[^/]+)\.service")
"""The units that ``php-fpm`` stands for: the inventory's pool in some version, or an instance of a release."""
CONTRACT = Contract(
    service="web",
    units=(Unit(name="nginx", machines=Machines.ALL), Unit(name="php-fpm", machines=Machines.ALL)),
    ports=(NGINX_PORT,),
    names=(PHP_VERSION,),
    backends=(
        Backend(
            name="web",
            servers=NGINX_PORT,
            asks="web",
            chooses="least connections; the health page answers 200",
            hold=Port(
                name="web_hold_port", default=9702, what="agent: hold port of the web servers", listens=(Listen.LOCAL,)
            ),
            # A deploy that changes the schema holds for as long as its hook needs.
            hold_limit_seconds=300.0,
            held_by_run=True,
            any_server=True,
        ),
    ),
    drainable=True,
)
