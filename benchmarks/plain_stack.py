# SPDX-License-Identifier: GPL-3.0-or-later
"""Run on a node: time uncached requests through Trivet, and alternately through a plain stack with the same release.

The plain stack has the same PHP settings, but preloads nothing. It has local directories, and no proxy before nginx,
MariaDB or Redis.
Prints the two medians of each kind of request, in seconds.
"""

from __future__ import annotations

import json
import shutil
import ssl
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path

sys.path.insert(0, "/usr/local/lib/trivet/agent.pyz")

from trivet.node.agent.liveness import servers
from trivet.node.health.external import Deadline
from trivet.node.services.application import instance, web
from trivet.node.specs import database
from trivet.node.specs.application import SOCKETS

REQUESTS = {
    "cart page": ("GET", "/checkout/cart/"),
    "cart section": ("GET", "/customer/section/load/?sections=cart"),
    "new guest cart": ("POST", "/rest/V1/guest-carts"),
}
WARM_UP_ROUNDS, ROUNDS = 15, 36
NAME, PORT, DIRECTORY = "plain-stack", 8099, Path("/srv/plain-stack")
WITHOUT_PROXY = r"""
[, $file, $database, $cache, $session] = $argv;
$env = require $file;
$env['db']['connection']['default']['host'] = $database;
foreach ($env['cache']['frontend'] as &$frontend) {
    $frontend['id_prefix'] = 'plain_';
    [$frontend['backend_options']['server'], $frontend['backend_options']['port']] = explode(':', $cache);
}
[$env['session']['redis']['host'], $env['session']['redis']['port']] = explode(':', $session);
file_put_contents($file, '<?php return ' . var_export($env, true) . ';');
"""


def run(*command: object) -> None:
    subprocess.run(list(map(str, command)), check=True, stdout=sys.stderr)


@contextmanager
def plain_stack(app: instance.Instance) -> Iterator[None]:
    with ExitStack() as stack:
        DIRECTORY.mkdir()
        stack.callback(shutil.rmtree, DIRECTORY)
        local = {item.target: f"{DIRECTORY}/{number}" for number, item in enumerate(app.mounts) if item.shared}
        for mount in (item for item in app.mounts if item.shared):
            run("cp", "--archive", mount.source, local[mount.target])
        # The servers on 127.0.0.1 are the agent's hold ports.
        direct = (server for server in servers(Deadline(5)) if server.up and not server.address.startswith("127."))
        primaries = {server.backend: server.address for server in direct}
        services = (
            f"127.0.0.1:{database.PORT.default}",
            *(primaries[f"redis_{name}_primary"] for name in ("cache", "session")),
        )
        run(app.php_program, "-r", WITHOUT_PROXY, "--", f"{local['/app/app/etc']}/env.php", *services)

        def renamed(text: str) -> str:
            return text.replace(f"{SOCKETS.default}/{app.name}", f"{SOCKETS.default}/{NAME}")

        (pool := DIRECTORY / "php-fpm.conf").write_text(renamed(app.files["php-fpm.conf"]))
        settings = [
            *("Type=notify", f"EnvironmentFile={app.directory}/environment", *instance.mount_settings(app, local)),
            f"Environment=PHP_INI_SCAN_DIR={app.directory}/fpm.d:{app.directory}/php",
        ]
        php_fpm = (f"/usr/sbin/php-fpm{app.php}", "--nodaemonize", "--fpm-config", pool, "-d", "opcache.preload=")
        run("systemd-run", "--collect", f"--unit={NAME}", *(f"--property={item}" for item in settings), *php_fpm)
        stack.callback(run, "systemctl", "stop", NAME)
        (server := web.SERVERS / f"{NAME}.conf").write_text(
            f"server {{ listen 127.0.0.1:{PORT};\n{renamed(app.nginx)}\n}}\n"
        )
        stack.callback(run, "systemctl", "reload", "nginx")
        stack.callback(server.unlink)
        run("systemctl", "reload", "nginx")
        time.sleep(2)
        yield


def request_seconds(connection: HTTPConnection, host: str, method: str, target: str) -> float:
    headers = {"Host": host, "X-Forwarded-Proto": "https", "X-Requested-With": "XMLHttpRequest" * ("section" in target)}
    started = time.monotonic()
    connection.request(method, target, headers=headers)
    response = connection.getresponse()
    body = response.read()
    if response.status != 200:
        sys.exit(f"{target} returned {response.status} on port {connection.port}: {body[:300]!r}")
    return time.monotonic() - started


def main() -> None:
    app = instance.active_instance()
    assert app is not None
    medians = {}
    with plain_stack(app):
        unverified = ssl.create_default_context()
        unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE
        for what, request in REQUESTS.items():
            stacks = (HTTPSConnection("127.0.0.1", context=unverified), HTTPConnection("127.0.0.1", PORT))
            rounds = [
                [request_seconds(stack, app.domain, *request) for stack in stacks]
                for _ in range(WARM_UP_ROUNDS + ROUNDS)
            ]
            medians[what] = [statistics.median(column) for column in zip(*rounds[WARM_UP_ROUNDS:], strict=True)]
    print(json.dumps(medians))


if __name__ == "__main__":
    main()
