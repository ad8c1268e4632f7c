# SPDX-License-Identifier: GPL-3.0-or-later
"""Three nodes that run only HAProxy, Varnish, lego and the agent, with the roles' files.

Each node has its own network namespace and copy of a Debian root. The test thread is attached to their isolated
switch. A fake shop replaces each nginx.
"""

from __future__ import annotations

import ctypes
import gzip
import http.client
import json
import os
import re
import signal
import ssl
import subprocess
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import TCPServer
from typing import Any

import yaml

from tests.templates.conftest import FACTS, ROOT, Environment, Written
from tests.templates.daemons import Daemons
from tests.templates.test_daemons import CERTIFICATE
from trivet.node.agent.archive import build
from trivet.node.services.proxy.haproxy import Runtime, parse_stat, stat_command
from trivet.node.specs.debian import RELEASES
from trivet.node.specs.web import NGINX_PORT

PACKAGES = (
    *("haproxy", "openssl", "varnish", "varnish-modules", "lego", "pebble", "python3", "iproute2"),
    *("gdnsd", "bind9", "bind9-dnsutils", "nginx", "php-fpm", "redis-server"),
)
RELEASE = RELEASES[os.environ.get("TRIVET_EDGE_RELEASE", "trixie")]
CLIENT, OTHER_CLIENT, DOMAIN = "192.0.2.1", "192.0.2.2", "shop.example"
NEW_NETWORK = 0x40000000
LIBC = ctypes.CDLL(None)
UNVERIFIED = ssl._create_unverified_context()
MACHINE = """set -e
mount -t tmpfs tmpfs "$1"; cd "$1"; mkdir upper work root
mount -t overlay overlay -o "lowerdir=$0,upperdir=upper,workdir=work" root
mkdir -p root/srv/shared root/run/haproxy
mount --bind ../shared root/srv/shared; mount --rbind /dev root/dev; mount -t proc proc root/proc
echo ready; cat; exit
"""


def until(condition: Callable[[], object], seconds: float = 180) -> None:
    """Wait for a condition. The default timeout allows for a busy machine."""
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"timed out after {seconds} s"
        time.sleep(0.1)


@contextmanager
def network(of_process: int | None = None) -> Iterator[None]:
    """Move this thread into the network namespace of a process, or into a new one."""
    with Path("/proc/thread-self/ns/net").open() as former:
        if of_process is None:
            assert LIBC.unshare(NEW_NETWORK) == 0
        else:
            with Path(f"/proc/{of_process}/ns/net").open() as wanted:
                assert LIBC.setns(wanted.fileno(), NEW_NETWORK) == 0
        try:
            yield
        finally:
            assert LIBC.setns(former.fileno(), NEW_NETWORK) == 0


def ip(*commands: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


@dataclass
class Page:
    """A response of the fake shop."""

    text: str = ""
    headers: Sequence[tuple[str, str]] = ()
    status: int = 200


@dataclass
class Answer:
    """The response that a client receives."""

    status: int
    headers: Message
    text: str

    @property
    def found(self) -> str | None:
        return self.headers["X-Magento-Cache-Debug"]


class Shop:
    """A fake shop with pages by path. Any other path echoes the request headers."""

    def __init__(self) -> None:
        self.pages: dict[str, Callable[[Message], Page]] = {}
        self.asked: list[str] = []
        self.is_up = True

    def made(self, beginning: str) -> int:
        return sum(target.startswith(beginning) for target in self.asked)

    def serve(self, address: str) -> ThreadingHTTPServer:
        shop = self

        class Server(ThreadingHTTPServer):
            request_queue_size = 128
            server_bind = TCPServer.server_bind

            def handle_error(self, *_arguments: object) -> None:
                """Ignore errors: health checks disconnect early."""

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                if not shop.is_up:
                    return
                shop.asked.append(self.path)
                page = shop.pages.get(self.path.partition("?")[0], _echo)(self.headers)
                body = page.text.encode()
                self.send_response_only(page.status)
                if "gzip" in self.headers.get("Accept-Encoding", ""):
                    body = gzip.compress(body)
                    self.send_header("Content-Encoding", "gzip")
                for header in (*page.headers, ("Content-Type", "text/html"), ("Content-Length", str(len(body)))):
                    self.send_header(*header)
                self.end_headers()
                self.wfile.write(body)

            do_POST = do_PURGE = do_GET

        server = Server((address, NGINX_PORT.default), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return server


def _echo(headers: Message) -> Page:
    return Page(json.dumps({name.lower(): ", ".join(headers.get_all(name, [])) for name in headers}))


def ask(connection: http.client.HTTPConnection, method: str, target: str, headers: Mapping[str, str]) -> Answer:
    with closing(connection):
        connection.request(method, target, headers={"Host": DOMAIN, **headers})
        answer = connection.getresponse()
        return Answer(answer.status, answer.headers, answer.read().decode())


class Node:
    """A simulated node. Its processes end with the test process."""

    def __init__(self, environment: Environment, name: str, debian: Path, folder: Path) -> None:
        self.name, self.address, self._environment = name, environment.address(name), environment
        self._folder = folder / name
        self._folder.mkdir()
        argv = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", MACHINE]
        self._machine = subprocess.Popen([*argv, debian, self._folder], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self._machine.stdout and self._machine.stdout.readline() == b"ready\n"
        self.process = self._machine.pid
        self.root = Path(f"/proc/{self.process}/root{self._folder}/root")
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        ip(f"link add {name} type veth peer name eth0 netns {self.process}", f"link set {name} master switch up")
        with network(self.process):
            ip(
                "link set lo up",
                "link set eth0 up",
                f"address add {self.address}/24 dev eth0",
                "route add default dev eth0",
            )

    def close(self) -> None:
        for name in list(self._running):
            self.kill(name)
        self._machine.communicate()

    def write(self, name: str, content: str | bytes, mode: int = 0o644) -> None:
        path = self.root / name.lstrip("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        path.chmod(mode)

    def files(self, role: str, **variables: Any) -> dict[str, Written]:
        overrides = {
            "base_debian_release": RELEASE.name,
            "trivet_domains": [DOMAIN],
            "haproxy_maxconn": 200,
            **variables,
        }
        if self.name in self._environment.edges:
            # The edge role runs the cache role with its own variables.
            overrides = {**yaml.safe_load((ROOT / "roles/edge/defaults/main.yml").read_text()), **overrides}
        return self._environment.written(role, self.name, **overrides)

    def configure(self, role: str, **variables: Any) -> None:
        """Write the files of a role."""
        for file in self.files(role, **variables).values():
            self.write(file.dest, file.content, int(file.mode, 8))

    def inside(self, *words: str) -> list[str]:
        spaces = [f"--target={self.process}", "--net", "--mount", f"--pid=/proc/{self.process}/ns/pid_for_children"]
        bare = ["env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin"]
        return ["nsenter", *spaces, "chroot", f"{self._folder}/root", *bare, *words]

    def run(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.inside(*words), capture_output=True, text=True, timeout=300, check=False)

    def agent(self, *words: str) -> dict[str, Any]:
        result = self.run("trivet-agent", *words)
        assert result.stdout, result.stderr
        return dict(json.loads(result.stdout))

    def command_of(self, name: str) -> str:
        unit = self.root / f"etc/systemd/system/{name}.service"
        text = (unit if unit.exists() else Path(f"{unit}.d/trivet.conf")).read_text().replace("\\\n", "")
        return re.findall(r"(?m)^ExecStart=(.+)", text)[0]

    def start(self, name: str, command: str = "") -> None:
        """Start a command, by default that of the unit of this name."""
        command = command or self.command_of(name)
        with self._folder.with_suffix(f".{name}.log").open("a") as log:
            argv = self.inside("sh", "-c", f"exec {command}")
            self._running[name] = subprocess.Popen(
                argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True
            )

    def start_proxy(self) -> None:
        self.start("haproxy", "haproxy -db -f /etc/haproxy/haproxy.cfg")

    def send(self, name: str, number: signal.Signals) -> None:
        os.killpg(self._running[name].pid, number)

    def kill(self, name: str) -> None:
        self.send(name, signal.SIGKILL)
        self._running.pop(name).wait()

    def used_seconds(self, *names: str) -> float:
        """Return the CPU time of the named processes."""
        sessions = ",".join(str(self._running[name].pid) for name in names)
        processes = subprocess.check_output(["ps", "-o", "pid=", "-s", sessions], text=True).split()
        fields = [Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split() for process in processes]
        return sum(int(one[11]) + int(one[12]) for one in fields) / os.sysconf("SC_CLK_TCK")

    def proxy(self, command: str) -> str:
        folder = os.open(self.root / "run/haproxy", os.O_RDONLY)
        try:
            # The whole path is too long for a socket.
            return Runtime(Path(f"/proc/self/fd/{folder}/admin.sock")).ask(command)
        finally:
            os.close(folder)

    def uses(self, backend: str) -> int:
        """Count the backend's servers that pass HAProxy's health checks."""
        try:
            return sum(server.status == "UP" for server in parse_stat(self.proxy(stat_command(backend))))
        except RuntimeError:
            return 0

    def get(
        self,
        target: str,
        headers: Mapping[str, str] | None = None,
        *,
        method: str = "GET",
        tls: bool = False,
        source: str = CLIENT,
    ) -> Answer:
        """Send a request as a client."""
        options: dict[str, Any] = {"timeout": 60, "source_address": (source, 0)}
        if tls:
            connection = http.client.HTTPSConnection(self.address, context=UNVERIFIED, **options)
            return ask(connection, method, target, headers or {})
        return ask(http.client.HTTPConnection(self.address, **options), method, target, headers or {})


@contextmanager
def machines(
    folder: Path,
    packages: Sequence[str],
    roles: Sequence[str],
    count: int,
    edges: Mapping[str, Mapping[str, Any]] | None = None,
    **variables: Any,
) -> Iterator[list[Node]]:
    """Create nodes with the files of some roles, followed by the edges. Start nothing on them."""
    debian = Daemons(RELEASE.name, packages)
    with debian.locked():
        debian.ensure()
    facts = {**FACTS, "distribution_major_version": RELEASE.version}
    kind, edges = "production" if count > 1 else "integration", edges or {}
    environment = Environment(kind, folder / "inventory", facts, edges=edges)
    (folder / "shared").mkdir()
    with network(), ExitStack() as stack:
        ip("link set lo up", "link add switch address 02:00:00:00:00:01 type bridge", "link set switch up")
        ip(
            *(f"address add {address}/24 dev switch" for address in (CLIENT, OTHER_CLIENT)),
            "route add default dev switch",
        )
        names = [*environment.nodes, *edges]
        nodes = [stack.enter_context(closing(Node(environment, name, debian.root, folder))) for name in names]
        archive = build(ROOT / "src/trivet")
        for node in nodes:
            for role in ("edge", "cache") if node.name in edges else ("haproxy", *roles):
                node.configure(role, **variables)
            node.write("/usr/local/lib/trivet/agent.pyz", archive)
            if node.name not in edges:
                node.run("sh", "-c", CERTIFICATE).check_returncode()
        yield nodes


@contextmanager
def edge(folder: Path, shop: Shop, roles: Sequence[str], count: int = 3, **variables: Any) -> Iterator[list[Node]]:
    """Create nodes with the files of some roles, and start HAProxy on them."""
    with machines(folder, PACKAGES, roles, count, **variables) as nodes, ExitStack() as stack:
        for node in nodes[:count]:
            with network(node.process):
                stack.callback(stack.enter_context(shop.serve(node.address)).shutdown)
        for node in nodes:
            node.start_proxy()
        until(lambda: all(node.uses("web") == count for node in nodes[:count]))
        yield nodes


@contextmanager
def load(request: Callable[[int], Answer], customers: int = 4) -> Iterator[None]:
    """Run clients in the background, each at up to 50 requests per second. No request may fail."""
    results: list[object] = []
    over = threading.Event()

    def run_client() -> None:
        while not over.wait(0.02):
            try:
                results.append(request(len(results)).status)
            except (OSError, http.client.HTTPException) as problem:
                results.append(repr(problem))

    threads = [threading.Thread(target=run_client) for _ in range(customers)]
    for thread in threads:
        thread.start()
    try:
        until(lambda: len(results) > 20)
        yield
        enough = len(results) + 100
        until(lambda: len(results) > enough)
    finally:
        over.set()
        for thread in threads:
            thread.join()
    print(f"{len(results)} requests")
    assert set(results) == {200}, Counter(results)
