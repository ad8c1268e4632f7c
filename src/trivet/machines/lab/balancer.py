# SPDX-License-Identifier: GPL-3.0-or-later
"""A load balancer for a lab: a container with HAProxy that does no more, and is no faster, than a cloud's."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from trivet.containers import GridNode, image, instances
from trivet.containers.shell import run
from trivet.containers.state import GridState
from trivet.errors import GridError
from trivet.machines.lab import package_cache
from trivet.model import Checks, Size
from trivet.node.specs import debian, gateway

HOST = 5
"""Last octet of its address."""
SIZE = Size("balancer", 1, 512)
INSTALL = f"""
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
    """Name and address of a lab's balancer, whether it has one or not."""
    return GridNode(f"{state.name}-balancer", 0, state.address(HOST))


def balancer_configuration(
    targets: Sequence[str],
    checks: Checks,
    *,
    ports: Mapping[int, int] = gateway.BALANCER_PORTS,
    health_port: int = gateway.BALANCER_HEALTH_PORT.default,
    health_page: str = gateway.BALANCER_HEALTH_PAGE.default,
    header_in_checks: bool = True,
) -> str:
    """What its HAProxy reads.

    It passes TCP on with the PROXY protocol, in turn. It tries no other target when one fails, learns of a target by
    its checks alone, and leaves open connections where they are. Each port has checks of its own.

    Args:
        targets: addresses of the nodes.
        ports: where it sends to on a target, by the port that it listens on.
        header_in_checks: whether its checks begin with the PROXY header, too.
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
    pace = f"inter {checks.interval_seconds}s fall {checks.failures} rise {checks.failures}"
    for listened, port in ports.items():
        lines += [
            f"listen port_{listened}",
            f"  bind :{listened}",
            f"  option httpchk GET {health_page}",
            f"  default-server send-proxy-v2 check port {health_port} {pace}{' check-send-proxy' * header_in_checks}",
            *(f"  server {address} {address}:{port}" for address in targets),
        ]
    return "\n".join(lines) + "\n"


def ensure_balancer(state: GridState, configuration: str, progress: Callable[[str], None] = lambda text: None) -> str:
    """Have the balancer run with a configuration; its address. It goes with the lab.

    Args:
        state: a lab whose network, key and package cache are there.

    Raises:
        GridError: another lab has an instance of its name, or a step fails.
    """
    machine = balancer_of(state)
    present = instances.listed().get(machine.name)
    if present is not None and present.grid != state.name:
        raise GridError(f"an instance {machine.name} exists that belongs to lab {present.grid}")
    if present is None or not present.made:
        instances.delete(machine.name)
        progress(f"making {machine.name} at {machine.address}")
        alias = image.ensure_image(progress, image.node_image(debian.DEFAULT.name))
        instances.create(state, machine, alias, SIZE, package_cache.files(state.host_address))
    instances.start(machine.name)
    run(["incus", "exec", machine.name, "--", "sh", "-c", INSTALL], stdin=configuration, timeout=600)
    return machine.address
