# SPDX-License-Identifier: GPL-3.0-or-later
"""One request: have it made with a profile, and find its lines in this machine's logs."""

from __future__ import annotations

import contextlib
import os
import socket
import time
from collections.abc import Iterator
from urllib.parse import urlsplit

from trivet.node.common.command import ProgramFailed, run_command
from trivet.node.common.errors import AgentError
from trivet.node.health.config import NodeConfig
from trivet.node.health.http import exchange
from trivet.node.services.application.logs import FILES
from trivet.node.services.metrics.details import opened
from trivet.node.specs.metrics import DETAILS_FILE, WANTED_DIRECTORY
from trivet.node.specs.web import NGINX_PORT

PAGE_SECONDS = 120.0
KEPT_SECONDS = 8.0
"""Within which the recorder has written a request."""
SEARCHED_BYTES = 256 * 1024 * 1024
SEARCH_SECONDS = 15.0
MOST_LINES = 20


def profiled(config: NodeConfig, url: str) -> dict[str, object]:
    """Ask this node's nginx for a page as a guest, past every cache; the id of that request, and its answer.

    Raises:
        AgentError: there is no answer, or PHP has not made it.
    """
    request, parts = os.urandom(16).hex(), urlsplit(url)
    query = "&".join(filter(None, (parts.query, f"trivet-profile={request[:8]}")))
    headers = {
        "Host": parts.netloc,
        "User-Agent": "trivet-agent",
        "Accept-Encoding": "gzip",
        "X-Forwarded-Proto": parts.scheme,
        "X-Request-Id": request,
        "X-Trivet-Profile": "1",
    }
    mark = WANTED_DIRECTORY.default / request
    mark.touch()
    try:
        with socket.create_connection((config.address, config.terms[NGINX_PORT]), PAGE_SECONDS) as connection:
            answer = exchange(connection, "GET", f"{parts.path or '/'}?{query}", headers)
        end = time.monotonic() + KEPT_SECONDS
        while time.monotonic() < end:
            with opened(DETAILS_FILE.default) as details:
                if details.request(request):
                    return {"id": request, "status": answer.status, "location": answer.location}
            time.sleep(0.2)
    finally:
        mark.unlink(missing_ok=True)
    raise AgentError(f"{url} answered {answer.status} without a profile: PHP did not make it, or has no Excimer")


def lines_of(request: str, since: float, problems: list[str]) -> Iterator[dict[str, str]]:
    """Those of HAProxy and nginx that have the id of a request. A search that was cut short joins the problems."""
    journal = ["journalctl", "--quiet", "--output=cat", "--identifier=haproxy", f"--since=@{int(since)}"]
    try:
        found = run_command([*journal, f"--grep=[{{]{request}[}}]"], SEARCH_SECONDS).stdout
    except ProgramFailed:
        found = ""  # Nothing matches.
    except AgentError as problem:
        problems.append(f"HAProxy's log was not searched to its end: {problem}")
        found = ""
    yield from ({"log": "haproxy", "line": line} for line in found.splitlines()[:MOST_LINES])
    with contextlib.suppress(FileNotFoundError), FILES["access"].open("rb") as stream:
        stream.seek(max(0, os.fstat(stream.fileno()).st_size - SEARCHED_BYTES))
        ending = f" {request}\n".encode()
        lines = [line for line in stream if line.endswith(ending)][:MOST_LINES]
        yield from ({"log": "nginx", "line": line.decode(errors="replace").rstrip()} for line in lines)
