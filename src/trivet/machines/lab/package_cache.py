# SPDX-License-Identifier: GPL-3.0-or-later
"""A caching apt proxy on the lab's bridge. Nodes need no internet access, and labs share their downloads."""

from __future__ import annotations

import contextlib
import os
import re
import signal
from pathlib import Path

from trivet.containers.machine import CACHE_DIRECTORY, RUN_DIRECTORY
from trivet.containers.shell import run
from trivet.errors import GridError
from trivet.node.common.wait import wait_until

PORT = 3142
PACKAGES = ("nginx-light",)
"""apt-cacher-ng is not used because it fails with resolvers that do not answer AAAA queries."""


def _runtime_files(address: str) -> tuple[Path, Path]:
    """Return the configuration file and pid file of the cache that listens on ``address``."""
    return RUN_DIRECTORY / f"packages-{address}.conf", RUN_DIRECTORY / f"packages-{address}.pid"


def start(address: str) -> None:
    """Start or restart the cache on ``address``, this machine's address on the lab's bridge."""
    stop(address)
    RUN_DIRECTORY.mkdir(parents=True, exist_ok=True)
    (CACHE_DIRECTORY / "packages").mkdir(parents=True, exist_ok=True)
    configuration, pid = _runtime_files(address)
    servers = _nameservers(Path("/etc/resolv.conf").read_text(encoding="utf-8"))
    configuration.write_text(_configuration(address, pid, servers), encoding="utf-8")
    run(["nginx", "-c", str(configuration), "-p", str(RUN_DIRECTORY)], timeout=30)


def _nameservers(resolv_conf: str) -> str:
    """Format the nameservers for nginx, skipping scoped addresses such as fe80::1%eth0, which it cannot use."""
    servers = re.findall(r"^nameserver\s+(\S+)", resolv_conf, re.MULTILINE)
    usable = [f"[{server}]" if ":" in server else server for server in servers if "%" not in server]
    if not usable:
        raise GridError(
            f"/etc/resolv.conf has no nameserver usable by the package cache (found: {', '.join(servers) or 'none'})",
            "add a nameserver without an interface to /etc/resolv.conf",
        )
    return " ".join(usable)


def stop(address: str) -> None:
    configuration, pid_file = _runtime_files(address)
    pid = pid_file.read_text().strip() if pid_file.exists() else ""
    if pid.isdigit():
        _stop_nginx(int(pid))
    # Clean up only after nginx has exited: while exiting, it would delete its successor's pid file.
    pid_file.unlink(missing_ok=True)
    configuration.unlink(missing_ok=True)


def _stop_nginx(pid: int) -> None:
    """Stop nginx gracefully, or else by force."""
    for signal_number in (signal.SIGQUIT, signal.SIGTERM, signal.SIGKILL):
        if not _is_nginx(pid):
            return
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal_number)
        wait_until(lambda: not _is_nginx(pid), 5, 0.05)


def _is_nginx(pid: int) -> bool:
    try:
        # The command line of a zombie is empty.
        return b"nginx" in Path(f"/proc/{pid}/cmdline").read_bytes()
    except OSError:
        return False


def _configuration(address: str, pid: Path, resolvers: str) -> str:
    cache = CACHE_DIRECTORY / "packages"
    zone = "packages_" + address.replace(".", "_")
    upstream = (
        "proxy_pass http://$http_host$request_uri; proxy_http_version 1.1;"
        ' proxy_set_header Connection ""; proxy_set_header Host $http_host;'
        f" proxy_cache {zone}; proxy_cache_key $http_host$request_uri;"
        " proxy_cache_lock on; proxy_cache_lock_timeout 120s;"
        " proxy_ignore_headers Cache-Control Expires Vary Set-Cookie; proxy_cache_use_stale error timeout;"
    )
    return f"""\
worker_processes 1;
pid {pid};
error_log {RUN_DIRECTORY}/packages-{address}.log warn;
events {{ worker_connections 256; }}
http {{
  access_log off;
  resolver {resolvers} ipv6=off;
  proxy_cache_path {cache} levels=1:2 keys_zone={zone}:10m max_size=8g inactive=90d use_temp_path=off;
  server {{
    listen {address}:{PORT};
    location / {{ {upstream} proxy_cache_valid 200 90d; }}
    # Indexes change under the same name, packages never do.
    location ~ /dists/ {{ {upstream} proxy_cache_valid 200 30m; }}
  }}
}}
"""


def client_files(host_address: str) -> dict[str, str]:
    """Return the files, as content by path, that make a container use the cache."""
    return {"/etc/apt/apt.conf.d/01trivet-lab": f'Acquire::http::Proxy "http://{host_address}:{PORT}";\n'}
