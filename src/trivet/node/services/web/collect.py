# SPDX-License-Identifier: GPL-3.0-or-later
"""Check this node's nginx and PHP-FPM by requesting real pages, directly and through HAProxy."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from dataclasses import replace

from trivet.node.common.standby import standby_units
from trivet.node.health.collector import Collect
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, QueryTimeout, http_get, unit_state
from trivet.node.health.http import Response
from trivet.node.services.web.facts import Page, WebFacts
from trivet.node.specs.gateway import HTTP_PORT, HTTPS_PORT
from trivet.node.specs.web import NGINX_PORT, PHP_FPM_UNIT

_REDIRECTS = (301, 302, 307, 308)


def collect(config: NodeConfig, deadline: Deadline) -> WebFacts:
    facts = collect_own(config, deadline)
    # The HAProxy of a web node has no public frontend.
    return (
        facts if config.web_only else replace(facts, proxied=time_request(lambda: _request_proxied(config, deadline)))
    )


def collect_own(config: NodeConfig, deadline: Deadline) -> WebFacts:
    """Collect everything but the shop's front page, which costs more than all other queries and may need TLS."""
    return WebFacts(
        nginx=unit_state("nginx.service", deadline),
        php_fpm=php_fpm_state(deadline.units()),
        direct=time_request(lambda: _request_direct(config, deadline)),
    )


def php_fpm_state(units: Mapping[str, str]) -> str:
    """Return the state of PHP-FPM, whose unit name includes the PHP version or the application instance.

    After a PHP upgrade and during a deploy there are several units. A running one takes precedence.
    """
    ignored = standby_units()
    states = [state for unit, state in units.items() if PHP_FPM_UNIT.fullmatch(unit) and unit not in ignored]
    return min(states, key=lambda state: state in ("inactive", "failed", "masked"), default="inactive")


def _request_direct(config: NodeConfig, deadline: Deadline) -> Response:
    port = config.terms[NGINX_PORT]
    return http_get(config.address, port, config.health_page, deadline, headers={"Host": config.domain})


def _request_proxied(config: NodeConfig, deadline: Deadline) -> Response:
    headers = {"Host": config.domain}
    response = http_get("127.0.0.1", HTTP_PORT.default, "/", deadline, headers=headers)
    if response.status in _REDIRECTS and response.location.startswith("https://"):
        return http_get("127.0.0.1", HTTPS_PORT.default, "/", deadline, headers=headers, tls_name=config.domain)
    return response


def time_request(request: Callable[[], Response]) -> Page:
    started = time.monotonic()
    try:
        response = request()
    except NoAnswer as error:
        return Page(
            error=str(error), seconds=round(time.monotonic() - started, 3), late=isinstance(error, QueryTimeout)
        )
    return Page(status=response.status, seconds=round(time.monotonic() - started, 3))


COLLECT = Collect(facts=WebFacts, full=collect, own=collect_own, is_cheap=True)
