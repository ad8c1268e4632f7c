# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab's load balancer: an HAProxy container limited to the features and failover speed of a cloud balancer."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from trivet.containers import GridNode, image, instances
from trivet.containers.exec import exec_argv
from trivet.containers.shell import run
from trivet.containers.state import GridState
from trivet.errors import GridError
from trivet.machines.lab import package_cache
from trivet.model import Checks, Size
from trivet.node.specs import debian, gateway

HOST_OCTET = 5
"""The last octet of the balancer's address."""
SIZE = Size("balancer", 1, 512)
INSTALL_SCRIPT = f"""
set -e
if ! command -v haproxy >/dev/null; then
  apt-get update -q
  DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends haproxy
fi </dev/null
file={gateway.HAPROXY_FILE.default}
cat >$file.new
haproxy -c -q -f $file.new
if cmp --quiet $file.new $file; then rm $file.new; systemctl start haproxy; exit; fi
mv $file.new $file
systemctl reload-or-restart haproxy
"""


def balancer_of(state: GridState) -> GridNode:
    """Return the name and address reserved for a lab's balancer, whether or not it exists."""
    return GridNode(f"{state.name}-balancer", 0, state.address(HOST_OCTET))


def balancer_configuration(
    targets: Sequence[str],
    checks: Checks,
    *,
    ports: Mapping[int, int] = gateway.BALANCER_PORTS,
    health_port: int = gateway.BALANCER_HEALTH_PORT.default,
    health_page: str = gateway.BALANCER_HEALTH_PAGE.default,
) -> str:
    """Render the balancer's HAProxy configuration.

    It forwards TCP round-robin with the PROXY protocol. Like a cloud balancer, it never retries on another target,
    detects failures only through health checks (one per port), and does not close established connections.

    Args:
        targets: The nodes' addresses.
        ports: The target port for each listening port.
    """
    lines = [
        "global",
        f"  stats socket {gateway.HAPROXY_SOCKET.default} mode 600 level admin",
        "  maxconn 4000",
        "defaults",
        "  mode tcp",
        "  balance roundrobin",
        "  retries 0",
        f"  timeout connect {checks.timeout_seconds}s",
        f"  timeout check {checks.timeout_seconds}s",
        "  timeout client 1h",
        "  timeout server 1h",
    ]
    rate = f"inter {checks.interval_seconds}s fall {checks.failures} rise {checks.failures}"
    for listen_port, port in ports.items():
        lines += [
            f"listen port_{listen_port}",
            f"  bind :{listen_port}",
            f"  option httpchk GET {health_page}",
            f"  default-server send-proxy-v2 check port {health_port} {rate} check-send-proxy",
            *(f"  server {address} {address}:{port}" for address in targets),
        ]
    return "\n".join(lines) + "\n"


def ensure_balancer(state: GridState, configuration: str, progress: Callable[[str], None] = lambda text: None) -> str:
    """Create or reconfigure the balancer and return its address. It is removed with the lab.

    The lab's network, SSH key and package cache must already exist.
    """
    machine = balancer_of(state)
    instance = instances.list_instances().get(machine.name)
    if instance is not None and instance.grid != state.name:
        raise GridError(f"the instance {machine.name} already belongs to lab {instance.grid}")
    if instance is None or not instance.made:
        instances.delete(machine.name)
        progress(f"creating {machine.name} at {machine.address}")
        alias = image.ensure_image(progress, image.node_image(debian.DEFAULT.name))
        instances.create(state, machine, alias, SIZE, package_cache.client_files(state.host_address))
    instances.start(machine.name)
    run(exec_argv(machine.name, ["sh", "-c", INSTALL_SCRIPT]), stdin=configuration, timeout=600)
    return machine.address
