# SPDX-License-Identifier: GPL-3.0-or-later
"""Configure nginx for the active instance, and for a candidate instance that only this node can reach.

nginx includes every file in ``/etc/nginx/trivet/``. An instance's server is the default for its addresses, so it
replaces the server written by the role. Changes are applied by a reload, which drops no requests: old workers finish
theirs with the old configuration.
"""

from __future__ import annotations

import contextlib
import socket
import time
from collections.abc import Mapping
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from urllib.parse import urljoin, urlsplit, urlunsplit

from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.common.wait import attempts, wait_until
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, http_get
from trivet.node.health.http import Response, exchange
from trivet.node.services.application.instance import CURRENT, Instance, is_active
from trivet.node.specs.application import INSTANCES, SOCKETS
from trivet.node.specs.web import NGINX_PORT, PHP_VERSION

SERVERS = Path("/etc/nginx/trivet")
SERVING = SERVERS / "serving.conf"
CANDIDATE = SERVERS / "candidate.conf"
NGINX = "nginx.service"
RELOAD_SECONDS = 30.0
DRAIN_SECONDS = 90.0
"""Must exceed the lifetime of old nginx workers (``nginx_worker_shutdown_timeout_seconds``)."""
PAGE_SECONDS = 60.0
REDIRECTS = 3
"""Maximum same-host redirects to follow. Magento redirects to HTTPS before it renders a page."""
POLL_SECONDS = 0.05
INSTANCE_PATH = "/trivet-instance"
LOCAL_ONLY = "if ($server_addr != 127.0.0.1) { return 404; }"


@dataclass(frozen=True)
class PageResult:
    """The result of a page request. ``status`` is 0 if there was no response."""

    path: str
    status: int
    seconds: float
    error: str | None = None

    def to_dict(self) -> dict[str, object]:
        return asdict(self)


def active_server(instance: Instance, config: NodeConfig) -> str:
    port = config.terms[NGINX_PORT]
    applications = "".join(_upstream(app, port) for app in instance.together)
    companions = "".join(_companion_server(app, port) for app in instance.beside)
    sites = "".join(_site_server(host, text, config.address, port) for host, text in instance.sites.items())
    return f"""{applications}{companions}{sites}server {{
    listen {config.address}:{port} default_server;
    listen 127.0.0.1:{port} default_server;
    listen {instance.address}:{port} default_server;
    server_name _;
    absolute_redirect off;
    location = {INSTANCE_PATH} {{ {LOCAL_ONLY} default_type text/plain; return 200 "{instance.name}"; }}
    location = /nginx-status {{ {LOCAL_ONLY} access_log off; stub_status; }}
{instance.nginx}
}}
"""


def _upstream(instance: Instance, port: int) -> str:
    """Render the upstream through which site servers reach an application.

    Every configuration listens on the main application's address, because an old nginx worker that has closed its own
    listener may still connect to it.
    """
    return f"upstream trivet_{instance.application} {{ server {instance.address}:{port}; }}\n"


def _companion_server(instance: Instance, port: int) -> str:
    """Render a companion's server, used by sites and by applications that have a relationship to it."""
    return f"""server {{
    listen {instance.address}:{port} default_server;
    server_name _;
    absolute_redirect off;
{instance.nginx}
}}
"""


def _site_server(host: str, text: str, address: str, port: int) -> str:
    """Render the server for a host whose responses are cached or assembled in front of the application's server."""
    return f"""server {{
    listen {address}:{port};
    listen 127.0.0.1:{port};
    server_name {host};
{text}
}}
"""


def candidate_server(instance: Instance) -> str:
    return f"""server {{
    listen unix:{candidate_socket(instance)};
    server_name _;
    absolute_redirect off;
    # A Unix socket has no client address, and applications reject requests without one.
    set_real_ip_from unix:;
    real_ip_header X-Forwarded-For;
{instance.nginx}
}}
"""


def candidate_socket(instance: Instance) -> Path:
    return SOCKETS.default / f"{instance.name}.candidate"


def add_candidate(instance: Instance) -> None:
    """Serve an instance on a local socket. If nginx rejects the configuration, the previous one is restored."""
    _write_config(CANDIDATE, "".join(map(candidate_server, instance.together)))
    if is_active(NGINX):
        _reload()


def remove_candidate() -> None:
    if CANDIDATE.exists():
        CANDIDATE.unlink()
        if is_active(NGINX):
            _reload()


def warm(instance: Instance, redirects: int = REDIRECTS) -> list[PageResult]:
    """Request the health and warm-up pages of the candidate and its companions.

    A companion's paths are prefixed with its application name.
    """
    companions = [
        replace(page, path=f"{app.application}:{page.path}")
        for app in instance.beside
        for page in _warm_one(app, redirects)
    ]
    return [*_warm_one(instance, redirects), *companions]


def _warm_one(instance: Instance, redirects: int) -> list[PageResult]:
    endpoint = candidate_socket(instance)
    if not wait_until(lambda: _is_listening(endpoint), RELOAD_SECONDS, POLL_SECONDS):
        raise AgentError(f"timed out waiting for nginx to listen for {instance.name}")
    return _request_pages(instance, endpoint, redirects)


def _is_listening(endpoint: Path) -> bool:
    """Return whether a socket accepts connections. nginx creates the file shortly before it listens."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection:
        try:
            connection.connect(str(endpoint))
        except OSError:
            return False
    return True


def visitor_headers(instance: Instance) -> dict[str, str]:
    """Return the headers that a proxy would send for a local client."""
    return {
        "Host": instance.domain,
        "User-Agent": "trivet-agent",
        "X-Forwarded-For": "127.0.0.1",
        "Connection": "close",
    }


def visit(instance: Instance, config: NodeConfig) -> list[PageResult]:
    """Request the active instance's health and warm-up pages through the port that the proxy uses."""
    return _request_pages(instance, (config.address, config.terms[NGINX_PORT]))


def _request_pages(
    instance: Instance, endpoint: Path | tuple[str, int], redirects: int = REDIRECTS
) -> list[PageResult]:
    """Request the pages. Redirects of the health page are not followed, because proxies do not follow them."""
    paths = dict.fromkeys((*instance.warm_up, instance.health_page))
    headers = visitor_headers(instance)
    return [_request_page(endpoint, path, headers, 0 if path == instance.health_page else redirects) for path in paths]


def _request_page(
    endpoint: Path | tuple[str, int], path: str, headers: Mapping[str, str], redirects: int
) -> PageResult:
    started, url = time.monotonic(), f"http://{headers['Host']}{path}"
    try:
        response = _get(endpoint, path, headers)
        for _ in range(redirects):
            target = urlsplit(url := urljoin(url, response.location))
            if response.status // 100 != 3 or target.netloc != headers["Host"]:
                break
            page = urlunsplit(("", "", target.path or "/", target.query, ""))
            response = _get(endpoint, page, {**headers, "X-Forwarded-Proto": target.scheme})
    except (OSError, ValueError, NoAnswer) as error:
        return PageResult(path, 0, round(time.monotonic() - started, 3), str(error) or type(error).__name__)
    return PageResult(path, response.status, round(time.monotonic() - started, 3))


def _get(endpoint: Path | tuple[str, int], path: str, headers: Mapping[str, str]) -> Response:
    family, address = (socket.AF_UNIX, str(endpoint)) if isinstance(endpoint, Path) else (socket.AF_INET, endpoint)
    with socket.socket(family, socket.SOCK_STREAM) as connection:
        connection.settimeout(PAGE_SECONDS)
        connection.connect(address)
        return exchange(connection, "GET", path, headers)


def serve(instance: Instance, config: NodeConfig) -> float:
    """Activate an instance with one nginx reload. Return the seconds until the old workers exited.

    Raises:
        AgentError: nginx did not load the configuration, or rejected it. A rejected configuration is reverted.
    """
    started = time.monotonic()
    CANDIDATE.unlink(missing_ok=True)
    _write_config(SERVING, active_server(instance, config))
    if is_active(NGINX):
        old = _worker_pids()
        _reload()
        _wait_for_switch(instance, config)
        _wait_for_exit(old)
    link = INSTANCES.default / f".{CURRENT}"
    link.unlink(missing_ok=True)
    link.symlink_to(instance.name)
    link.replace(INSTANCES.default / CURRENT)
    # The inventory's pool no longer receives requests.
    pool = f"php{config.terms[PHP_VERSION]}-fpm.service"
    if is_active(pool):
        run_command(["systemctl", "stop", pool], DRAIN_SECONDS)
    return round(time.monotonic() - started, 3)


def is_configured(instance: Instance, config: NodeConfig) -> bool:
    with contextlib.suppress(OSError):
        return SERVING.read_text(encoding="utf-8") == active_server(instance, config)
    return False


def _wait_for_switch(instance: Instance, config: NodeConfig) -> None:
    for _ in attempts(RELOAD_SECONDS, POLL_SECONDS):
        with contextlib.suppress(NoAnswer):
            response = http_get("127.0.0.1", config.terms[NGINX_PORT], INSTANCE_PATH, Deadline(5.0))
            if response.status == 200 and response.body.decode().strip() == instance.name:
                return
    raise AgentError(f"nginx did not switch to {instance.name} within {RELOAD_SECONDS:.0f} s")


def _worker_pids() -> list[str]:
    master = run_command(["systemctl", "show", "--property=MainPID", "--value", NGINX], 30.0).stdout.strip()
    return Path(f"/proc/{master}/task/{master}/children").read_text(encoding="utf-8").split()


def _wait_for_exit(workers: list[str]) -> None:
    """Wait for old nginx workers to exit. Until then, the old instance can still receive requests."""
    if not wait_until(lambda: not any(Path("/proc", pid).exists() for pid in workers), DRAIN_SECONDS, POLL_SECONDS):
        raise AgentError(f"old nginx workers are still handling requests after {DRAIN_SECONDS:.0f} s")


def _write_config(path: Path, text: str) -> None:
    """Write an nginx configuration file. If ``nginx -t`` rejects it, restore the previous content and raise."""
    SERVERS.mkdir(exist_ok=True)
    before = path.read_text(encoding="utf-8") if path.exists() else None
    replace_file(path, text, PRIVATE)
    try:
        run_command(["nginx", "-t", "-q"], 30.0)
    except AgentError:
        if before is None:
            path.unlink()
        else:
            replace_file(path, before, PRIVATE)
        raise


def _reload() -> None:
    run_command(["systemctl", "reload", NGINX], 60.0)
