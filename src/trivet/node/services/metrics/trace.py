# SPDX-License-Identifier: GPL-3.0-or-later
"""Profile a single request, and find a request's lines in this machine's logs."""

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
from trivet.node.services.metrics.details import open_details
from trivet.node.specs.metrics import DETAILS_FILE, WANTED_DIRECTORY
from trivet.node.specs.web import NGINX_PORT

PAGE_SECONDS = 120.0
STORE_WAIT_SECONDS = 8.0
"""Maximum time for the recorder to store a request."""
SEARCHED_BYTES = 256 * 1024 * 1024
SEARCH_SECONDS = 15.0
MAX_LINES = 20


def profile_url(config: NodeConfig, url: str) -> dict[str, object]:
    """Request a page from this node's nginx as a guest, bypassing all caches. Return the request ID and status."""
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
    marker = WANTED_DIRECTORY.default / request
    marker.touch()
    try:
        with socket.create_connection((config.address, config.terms[NGINX_PORT]), PAGE_SECONDS) as connection:
            response = exchange(connection, "GET", f"{parts.path or '/'}?{query}", headers)
        deadline = time.monotonic() + STORE_WAIT_SECONDS
        while time.monotonic() < deadline:
            with open_details(DETAILS_FILE.default) as details:
                if details.request(request):
                    return {"id": request, "status": response.status, "location": response.location}
            time.sleep(0.2)
    finally:
        marker.unlink(missing_ok=True)
    raise AgentError(f"{url} returned {response.status} but no profile: PHP did not handle it, or Excimer is missing")


def log_lines(request: str, since: float, problems: list[str]) -> Iterator[dict[str, str]]:
    """Yield the HAProxy and nginx log lines of a request. An incomplete search is appended to ``problems``."""
    journal = ["journalctl", "--quiet", "--output=cat", "--identifier=haproxy", f"--since=@{int(since)}"]
    try:
        output = run_command([*journal, f"--grep=[{{]{request}[|}}]"], SEARCH_SECONDS).stdout
    except ProgramFailed:
        output = ""  # No match.
    except AgentError as error:
        problems.append(f"the search of HAProxy's log is incomplete: {error}")
        output = ""
    yield from ({"log": "haproxy", "line": line} for line in output.splitlines()[:MAX_LINES])
    with contextlib.suppress(FileNotFoundError), FILES["access"].open("rb") as stream:
        stream.seek(max(0, os.fstat(stream.fileno()).st_size - SEARCHED_BYTES))
        suffix = f" {request}\n".encode()
        lines = [line for line in stream if line.endswith(suffix)][:MAX_LINES]
        yield from ({"log": "nginx", "line": line.decode(errors="replace").rstrip()} for line in lines)
