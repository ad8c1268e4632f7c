# SPDX-License-Identifier: GPL-3.0-or-later
"""The recorded scenarios. Each section builds on the state that the earlier ones leave.

The command line and the case identify a recording in the baselines. Add lines; do not change or remove one.
"""

from __future__ import annotations

import asyncio
import base64
import contextlib
import grp
import json
import os
import re
import shlex
import shutil
import socket
import sqlite3
import subprocess
import sys
import threading
import time
import zlib
from pathlib import Path
from unittest.mock import patch

from tests.push import fake_service
from tests.unit.surface import internals
from tests.unit.surface.console_client import Console, add_operation, client, free_port, wait_for
from tests.unit.surface.fakes import BACKUP, DUMP, REQUEST
from tests.unit.surface.sandbox import Reply, own_ports, skip

NODES = {f"node-{number}": f"10.0.0.1{number}" for number in (1, 2, 3)}
APPLICATION = {
    "name": "store",
    "role": "trivet.commerce.store",
    "user": "store",
    "uid": 880,
    "gid": 880,
    "home": "/srv/store",
    "document_root": "/srv/store/pub",
    "socket": "/run/php/store.sock",
    "health_page": "/health_check.php",
    "front_controller": "index",
    "entry_points": ["index"],
    "probe": "demo",
}
CONSOLE = "https://console.example"
GATEWAYS = ["10.0.0.101", "10.0.0.102", "10.0.0.103"]
SLOW_QUERY = "# User@Host: app[app] @ []\n# Query_time: 1.5 Rows_examined: 7\nSET timestamp={};\nSELECT 1;\n"
SECTIONS = {}


def section(function):
    SECTIONS[function.__name__] = function
    return function


def run(trivet, programs, server, names):
    set_up(trivet, programs)
    for name in names or SECTIONS:
        SECTIONS[name](trivet, programs, server)


def write(path, content):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(content if isinstance(content, str) else json.dumps(content))


def git(*arguments):
    subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.org", *arguments], check=True, stdout=2)


@contextlib.contextmanager
def replying(programs, pattern, reply):
    programs.overrides[pattern] = reply
    try:
        yield
    finally:
        del programs.overrides[pattern]


@contextlib.contextmanager
def one_node_down(programs):
    programs.unreachable.add(NODES["node-3"])
    yield
    programs.unreachable.clear()


@contextlib.contextmanager
def changed_facts(programs, **values):
    programs.change_facts = lambda facts: {key: values.get(key, value) for key, value in facts.items()}
    yield
    programs.change_facts = None


def write_inventory(name, root, **more):
    hosts = {node: {"ansible_host": address, "trivet_node_id": int(node[-1])} for node, address in NODES.items()}
    write(f"{name}/hosts.yml", {"all": {"children": {"trivet_nodes": {"hosts": hosts}}}})
    variables = {
        "trivet_environment": name,
        "trivet_gateway_addresses": GATEWAYS,
        "trivet_size": "6",
        "trivet_application": APPLICATION,
        "trivet_domains": ["shop.example"],
        "trivet_provider": "command",
        "trivet_provider_command": f"{root}/bin/provider",
        "trivet_autoscale": {"max": 2},
        "trivet_admin_networks": ["0.0.0.0/0", "::/0"],
        "search_repository_local_directory": str(root),
        **more,
    }
    write(f"{name}/group_vars/all/environment.yml", variables)


def set_up(trivet, programs):
    """Write the inventories, a project, and the files that a converge leaves on a node."""
    root = programs.root
    shutil.copytree(Path(__file__).with_name("project"), "project")
    write_inventory("test", root)
    write_inventory(
        "shop",
        root,
        backup_enabled=True,
        cache_enabled=True,
        metrics_enabled=True,
        base_mail_relay_host="mail.example",
        backup_repository="rest:https://backup.example/",
    )
    for name in ("provider", "mvn", "javac", "dpkg-scanpackages"):
        (root / "bin" / name).symlink_to("true")
    git("init", "--quiet", "--initial-branch=main", "project")
    git("-C", "project", "add", ".")
    git("-C", "project", "commit", "--quiet", "--message=First")
    members = [{"name": name, "id": int(name[-1]), "address": address} for name, address in NODES.items()]
    receivers = [{"kind": kind, "url": f"http://192.0.2.1/{kind}"} for kind in ("webhook", "slack", "teams")]
    files = {
        "etc/trivet/node.json": {"environment": "shop", **members[0], "interface": "eth0", "nodes": members},
        "etc/trivet/heal.json": {"alert_receivers": receivers},
        "etc/trivet/metrics.json": {
            "password": "x",
            "workers": 4,
            "slow_seconds": 1,
            "otlp_url": "http://192.0.2.1/otlp",
        },
        "etc/os-release": "VERSION_CODENAME=trixie",
        "etc/apt/sources.list": "deb http://mirror.example/debian trixie main",
        "etc/resolv.conf": "nameserver 192.0.2.1",
        "var/lib/lxcfs/proc/meminfo": "",
        "var/log/trivet-database/slow.log": "",
        **{f"etc/php/8.4/mods-available/{name}.ini": "" for name in internals.PHP_EXTENSIONS},
    }
    for path, content in files.items():
        write(root / path, content)
    for path in (
        "etc/systemd/system",
        "etc/nginx",
        "run/systemd/system",
        "run/trivet-metrics",
        "srv/shared",
        "var/lib/trivet-metrics",
    ):
        (root / path).mkdir(parents=True, exist_ok=True)


@section
def set_up_commands(trivet, programs, server):
    machines = " ".join(f"--node {address}" for address in NODES.values())
    gateways = " ".join(f"--gateway {address}" for address in GATEWAYS)
    trivet("init new {machines} --domain shop.example --json", machines=f"{machines} {gateways}")
    trivet("init incomplete --json")
    trivet("doctor test --json")
    trivet("converge test --json")
    trivet("converge shop --json")
    trivet("status test --json")
    trivet("status unknown --json")
    with changed_facts(programs, drains={"web": {"owner": "anna", "expires": time.time() + 3600}}):
        trivet("status test --json", "a node is drained")
    with one_node_down(programs):
        for command in ("status", "doctor", "converge", "events", "agent resume"):
            trivet(f"{command} test --json", "a node is down")
        trivet("clean test --plan --json", "a node is down")
        trivet("recover test --plan --json", "a node is down")


@section
def projects(trivet, programs, server):
    trivet("project check project --json")
    trivet("project check project --environment ./test --json")
    write("broken/.magento.app.yaml", "name: [")
    trivet("project check broken --json")
    trivet("build broken --json")
    internals.write_magento(Path("magento"))
    if trivet("project init magento --print --json"):  # Earlier releases refused a plain Magento.
        trivet("project check magento --json")
    trivet("project init magento --json")
    trivet("project init magento --ddev --grid git@grid.example --json")
    with replying(programs, "sh /.*/build-hook", Reply(code=1)):
        trivet("build project --json", "the hook fails")
    trivet("build project --clear-cache --json")


@section
def variables(trivet, programs, server):
    trivet("variable set shop env:COLOR blue --json")
    trivet("variable list shop --json")
    trivet("variable get shop env:COLOR --json")
    trivet("variable get shop env:UNSET --json")
    trivet("variable delete shop env:COLOR --json")


@section
def deploys(trivet, programs, server):
    trivet("deploy test project --plan --json")
    trivet("deploy test project --yes --json")
    for hook, text in programs.hook_variables.items():
        values = dict(word.split("=", 1) for word in shlex.split(text) if "=" in word)
        for name, value in values.items():
            with contextlib.suppress(ValueError):
                values[name] = json.loads(base64.b64decode(value, validate=True))
        trivet.add("hook variables", hook, [values])
    trivet.run("variable set test env:COLOR red")
    trivet("redeploy test --plan --json")
    trivet("redeploy test --full --yes --json")
    trivet("releases test --json")
    trivet("rollback test --yes --json")
    trivet("deploy test --resume --json", "nothing was interrupted")
    runs = trivet("runs test --json")
    trivet("runs test {id} --json", id=runs[0]["id"] if runs else "")


@section
def application(trivet, programs, server):
    trivet("relationships test --json")
    service = {"scheme": "mysql", "type": "mysql:10.11", "host": "127.0.0.1", "port": 3306, "path": "store"}
    encoded = base64.b64encode(json.dumps({"database": [service]}).encode()).decode()
    with replying(programs, "printenv", encoded), patch("signal.pause", side_effect=KeyboardInterrupt):
        trivet("tunnel test --json")
        trivet("tunnel test --stdio --json")
    trivet("ssh test -- true")
    with replying(programs, "shell -- false", Reply(code=7)):
        trivet("ssh test -- false")
    trivet("logs test --json")
    trivet("logs test access --json")
    records = [{"log": "access", "truncated": True}, {"log": "access", "time": 1.5, "text": "GET /"}]
    with replying(programs, "logs --query", "".join(f"{json.dumps(record)}\n" for record in records)):
        trivet("logs test access error --since 1h --grep get --json")
    with one_node_down(programs):
        trivet("logs test access --json", "a node is down")
    trivet("cron list test --json")
    trivet("cron run test heartbeat --json")
    with replying(programs, "by-hand.service", Reply(code=1)):
        trivet("cron run test heartbeat --json", "it fails")
    trivet("cron pause test --stop --json")
    trivet("cron resume test --json")
    trivet("mount list test --json")
    trivet("mount upload test pub/media project/pub --json")
    trivet("mount download test pub/media downloaded --json")
    trivet("mail test shop --to a@example.org --json")
    trivet("cache status shop --json")
    trivet("cache why shop / --json")
    trivet("cache purge shop --all --json")
    trivet("alert test shop --json")
    for kind in ("webhook", "slack", "teams"):
        trivet.add("webhook", f"alert to {kind}", [json.loads(server.posted.get(f"/{kind}", "null"))])
    with one_node_down(programs):
        for command in ("mail test shop --to a@example.org", "cache status shop", "alert test shop"):
            trivet(f"{command} --json", "a node is down")


@section
def guard(trivet, programs, server):
    request = "0b5e7a52-6f0c-4c51-9d0e-3f1f6f3f6f0a"
    fields = f"guard;198.51.100.7;;;block-1;;{request};;;;curl"
    line = f'1.0 shop-1 haproxy[1]: 198.51.100.7:1 [1] public web/a 0/0 403 1 {{{fields}}} "GET / HTTP/1.1"\n'
    trivet("guard trust shop 198.51.100.9 --json", "no HAProxy is running")
    with replying(programs, "^journalctl", line), patch("trivet.node.services.guard.proxy.apply"):
        trivet("guard block shop 198.51.100.7 --plan --json")
        trivet("guard block shop 0.0.0.0/0 --yes --json", "it would block everybody")
        for command in (
            *("block shop 198.51.100.7 --for 1h", "deny shop --path /a --method POST", "advisory shop CVE-2025-54236"),
            *("limit shop payment 5/m --enforce", "bots shop", "enforce shop bots", "maintenance shop"),
            "admin shop --allow 198.51.100.8 --path /office",
        ):
            trivet(f"guard {command} --yes --json")
        for command in ("trust shop 198.51.100.8", "top shop", f"why shop {request}"):
            trivet(f"guard {command} --json")
        trivet("guard list shop --json", "no HAProxy is running")
        shown = json.loads(programs.agent(["guard", "show"], b"", "").out)
        with replying(programs, "^trivet-agent guard show", shown | {"applied": shown["rules"]["version"]}):
            trivet("guard list shop --json")
        trivet("guard password shop --yes --json", stdin="a long password\n")
        change = {"id": "3f9c2a71b0de", "at": 1.0, "kind": "file", "description": "new file"}
        for case, changes in (("", []), ("a new file", [change])):
            with replying(
                programs, "^trivet-agent integrity list", {"checked": 1.0, "changes": changes, "problems": []}
            ):
                trivet("guard changes shop --json", case)
        trivet("guard accept shop --all --json")
        trivet("guard remove shop maintenance --json")
        trivet("guard undo shop --json")


@section
def data(trivet, programs, server):
    trivet("db sql test 'SELECT 1'")
    trivet("db dump test --file dump.sql --json")
    write("load.sql", DUMP)
    trivet("db load test load.sql --yes --json")
    trivet("db previous test --json")
    trivet("magento key test --json")
    with replying(programs, "value REGEXP", f"1\tdefault 0\tpayment/key\t{b'0:3:AAAA'.hex()}\n"):
        trivet("magento key test --json", "a setting is unreadable")
    trivet("magento domains test --json")
    trivet("sync test --from shop --project project --database --media --plan --json")
    trivet("sync test --from shop --project project --database --media --yes --json")
    trivet("backup create shop --json")
    trivet("backup list shop --json")
    trivet("backup stop shop --json")
    trivet("backup verify shop --json")
    with replying(
        programs, r"(?s)^incus exec .*python3.* database$", {"seconds": 1.5, "problems": ["a table is missing"]}
    ):
        trivet("backup verify shop --json", "damaged")
    trivet("backup verify shop unknown --json")
    trivet("restore shop --database main --plan --json")
    trivet("restore shop --database main --yes --json")
    trivet(f"backup forget shop {BACKUP['id']} --yes --json")


@section
def exports(trivet, programs, server):
    settings, repository = programs.root / "etc/trivet/projects.json", programs.root / "srv/trivet/git/live.git"
    write(settings, {"queue_seconds": 1, "projects": {"live": {"branches": {"main": "shop"}, "pushers": []}}})
    git("clone", "--quiet", "--bare", "project", str(repository))
    trivet("export db shop --json", "nothing is sanitized yet")
    trivet("export refresh shop --json")
    trivet("export db shop --json")
    trivet("export media shop --json")
    settings.unlink()
    shutil.rmtree(programs.root / "srv/trivet/activities")


@section
def repairs(trivet, programs, server):
    trivet("agent pause test --json")
    trivet("clean test --plan --json")
    trivet("clean test --yes --json")
    trivet("agent resume test --json")
    trivet("events test --json")
    trivet("recover test --plan --json")
    with changed_facts(programs, nginx="inactive", units={"nginx": "inactive"}):
        trivet("recover test --plan --json", "nginx is down")
    trivet("recover test --json")
    trivet("exclusive test -- true")
    trivet("exclusive test -- cat missing")


@section
def scaling(trivet, programs, server):
    trivet("scale-out test --web 1 --plan --json")
    with one_node_down(programs):
        trivet("scale-out test --web 1 --plan --json", "a node is down")
    trivet("scale-out test --web 1 --yes --json")
    trivet("scale-in test --web 1 --plan --json")
    trivet("scale-in test --web 1 --yes --json")
    trivet("autoscale shop --plan --json")
    for verb, call in programs.provider_calls.items():
        trivet.add("provider command", verb, [call])


@section
def rolling_changes(trivet, programs, server):
    cluster = internals.SimulatedCluster()
    trivet("upscale test --size 12 --plan --json")
    trivet("upscale test --size 12 --json", "not confirmed")
    trivet("upscale test --size 12", "declined", stdin="n\n")
    trivet("upscale test --size 12 --yes --json")
    trivet("restart test --all --yes --json")
    trivet("patch test --yes --json")
    trivet("upgrade test --release trixie --yes --json")
    trivet("replace test --node node-2 --yes --json")
    trivet("rotation status test --json")
    for end, size in {"resume": 24, "abort": 48, "rollback": 48}.items():
        cluster.fail_next_drain()
        trivet(f"upscale test --size {size} --yes --json", f"halts before {end}")
        trivet("rotation status test --json", f"before {end}")
        trivet("patch test --plan --json", f"before {end}")
        trivet(f"rotation {end} test --yes --json")
    trivet("rotation history test --json")
    trivet("rotation report test --json")


class Recorded(BaseException):
    """Ends the metrics recorder."""


@section
def metrics(trivet, programs, server):
    def send(request):
        head = {"id": request, "mark": request, "route": "cms_index_index", "path": "/", "status": 500, "seconds": 1000}
        head |= {"cpu": 0.1, "memory": 1, "period": 0.01, "fatal": "Out of memory", "place": "/app/a.php:1"}
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as php:
            datagram = json.dumps(head).encode() + b"\n" + zlib.compress(b"main;slow 3\n", wbits=-15)
            php.sendto(datagram, str(next((programs.root / "run/trivet-metrics").glob("php*"))))

    def end_when_complete():
        with (programs.root / "var/log/trivet-database/slow.log").open("a") as log:
            log.write(SLOW_QUERY.format(int(time.time()) - 500))
        has_route = b"cms_index_index" in server.posted.get("/api/v1/import/prometheus", b"")
        has_statement = details.exists() and b"SELECT ?" in details.read_bytes()
        if (has_route and has_statement and "/otlp" in server.posted) or time.perf_counter() > deadline:
            raise Recorded

    details = programs.root / "var/lib/trivet-metrics/details.sqlite"
    deadline = time.perf_counter() + 60
    skip(3600)  # The charts mark the runs of the last hour.
    server.on_haproxy_query = lambda: send(REQUEST)
    with contextlib.suppress(Recorded), replying(programs, "GLOBAL STATUS", end_when_complete):
        internals.agent(["metrics", "record"])
    server.on_haproxy_query = lambda: None
    trivet.run("exclusive shop -- true")
    found = {}
    for name, labels in re.findall(r"(?m)^(\w+)\{(.*)\}", server.posted["/api/v1/import/prometheus"].decode()):
        found[name] = dict(re.findall(r'(\w+)="([^"]*)"', labels))
    for name, labels in sorted(found.items()):
        trivet.add("metric", name, [labels])
    trivet.add("webhook", "spans to OTLP", [json.loads(server.posted["/otlp"])])
    trivet("metrics shop --json")
    trivet("metrics shop --route cms_index_index --json")
    trivet("metrics shop --query trivet_cpus --json")
    trivet("metrics shop --export prometheus --json")
    trivet("metrics shop --export grafana --json")
    trivet("errors shop --json")
    trivet(f"trace shop {REQUEST} --json")
    with replying(programs, "^journalctl", ""):
        trivet("trace shop 00000000 --json")

    def profile(headers):
        if "x-trivet-profile" in headers:
            with sqlite3.connect(details) as database:
                database.execute("UPDATE requests SET id = ?", [headers["x-request-id"]])

    server.on_page = profile
    trivet("profile shop / --json")


@section
def console(trivet, programs, server):
    port = free_port()

    def requests():
        link = wait_for(lambda: port in own_ports and os.pread(sys.stdout.fileno(), 200, 0)).decode()
        api = Console(trivet, port, link, "shop")

        def is_read():
            shop = json.load(api.send("GET", "/api/v1/environments/shop"))
            return shop["status"] and shop["backups"] and shop["release"]

        wait_for(is_read)
        api("GET /environments")
        api("GET /environments/shop")
        api("GET /environments/unknown")
        api("GET /metrics/shop")
        api("GET /metrics/shop?route=cms_index_index")
        api("GET /guard/shop")
        api("GET /guard/shop/top")
        api("GET /activities")
        with replying(programs, "restart .*--plan", lambda: trivet.run("restart shop --all --plan --json")[1]):
            api("POST /environments/shop/restart", "without the digest of the plan")

    with client(requests):
        trivet("console shop --port {port}", port=port)


@section
def probes(trivet, programs, server):
    loop, shop = asyncio.new_event_loop(), internals.ShopServer()
    programs.shop_url = loop.run_until_complete(shop.__aenter__()).url
    threading.Thread(target=loop.run_forever, daemon=True).start()
    probe = "probe {url} --mix order=1 --rate 150 --duration 1"
    trivet(probe + " --verify {url} --json", url=shop.url)
    trivet("patch test --node node-2 --yes --probe 5 --contract pages --json")
    shop.keep_orders = lambda number: 0
    trivet(probe + " --verify {url} --json", "orders are lost", url=shop.url)
    shop.fault = lambda request: internals.Fault(status=500) if request.method == "POST" else None
    trivet(probe + " --json", "requests fail", url=shop.url)
    trivet(probe + " --capacity --cores 2 --json", "requests fail", url=shop.url)


@section
def labs(trivet, programs, server):
    trivet("lab up lab --scale 1 --json")
    trivet("lab status lab --json")
    trivet("chaos lab --list --json")
    internals.simulate_chaos(programs.root / "tmp")
    trivet("chaos lab power-off-quiet --yes --json")
    trivet("lab down lab --json")


@section
def hetzner(trivet, programs, server):
    with internals.fake_hetzner(time.monotonic) as api:
        os.environ["HCLOUD_ENDPOINT"] = api.endpoint
        options = "--provider hetzner --domain shop.example --search-packages . --location fsn1"
        trivet(f"init rented {options} --plan --json", stdin=internals.TOKEN)
        trivet(f"init rented {options} --yes --json", stdin=internals.TOKEN)
        trivet("destroy rented --plan --json")
        trivet("destroy rented --confirm rented --json")


def become_grid_machine(root):
    machines = {"first": "grid-1", "addresses": {"grid-1": "10.0.0.41", "grid-2": "10.0.0.42"}, "ssh": ""}
    project = {
        "branches": {},
        "pushers": ["anna"],
        "roles": {"anna": {"*": "operator"}},
        "integration": True,
        "origin": "git@git.example:store.git",
    }
    settings = {"queue_seconds": 1, "projects": {"store": project}, "machines": machines, "console": CONSOLE}
    write(root / "etc/trivet/projects.json", settings)
    for name in ("webhook/store", "webhook/store.key.pub", "git-keys"):
        write(root / "etc/trivet" / name, "ssh-ed25519 AAAA anna")
    os.environ["TRIVET_PUSHER"] = "anna"
    (root / "srv/trivet/activities").mkdir(parents=True, exist_ok=True)


@section
def growth(trivet, programs, server):
    write_inventory("small", programs.root, trivet_environment="test", trivet_gateway_addresses=GATEWAYS[:1])
    shutil.copy("test/group_vars/all/secrets.yml", "small/group_vars/all")
    hosts = {"node-1": {"ansible_host": NODES["node-1"], "trivet_node_id": 1}}
    write("small/hosts.yml", {"all": {"children": {"trivet_nodes": {"hosts": hosts}}}})
    path = Path("small/group_vars/all/environment.yml")
    write(path, "".join(f"{key}: {json.dumps(value)}\n" for key, value in json.loads(path.read_text()).items()))
    options = "--node 10.0.0.12 --node 10.0.0.13 --gateway 10.0.0.102 --gateway 10.0.0.103"
    with (
        patch("trivet.changes.grow.planner.first_node_refusals", return_value=[]),
        patch("trivet.changes.grow.engine.first_node_refusals", return_value=[]),
        replying(programs, r"^test -e .*node\.json", Reply(code=1)),
        replying(programs, "files heal", {"pending": 0}),
        replying(programs, "wc -c", "1\n"),
        replying(programs, "glusterd/vols", "count=1\n"),
    ):
        trivet("grow small {options} --plan --json", options=options)
        trivet("grow small {options} --yes --json", options=options)


@section
def branches(trivet, programs, server):
    root = programs.root
    become_grid_machine(root)
    repository = str(root / "srv/trivet/git/store.git")
    git("clone", "--quiet", "--bare", "project", repository)
    programs.overrides["cat /proc/meminfo"] = "MemTotal: 64000000 kB\nMemAvailable: 64000000 kB\n"
    trivet("project webhook store --json")
    trivet("environment push project main --json")
    trivet("branch feature main --json")
    trivet("environment list --json")
    trivet("environment info feature --json")
    trivet("environment url feature")
    trivet("environment ssh feature -- true")
    trivet("environment snapshot create feature before --json")
    trivet("environment snapshot list feature --json")
    trivet("environment snapshot restore feature before --yes --json")
    trivet("environment redeploy feature --json")
    trivet("environment sync feature data --yes --json")
    git("-C", "project", "commit", "--quiet", "--allow-empty", "--message=Second")
    git("-C", repository, "fetch", "--quiet", str(root / "work/project"), "main:feature")
    trivet("environment merge feature main --json")
    trivet("environment sleep feature")
    trivet("environment wake feature --json")
    trivet("environment deactivate feature --yes")
    trivet("environment activate feature --json")
    trivet("environment delete feature --yes")
    commit = Path("project/.git/refs/heads/main").read_text().strip()
    for case, ref in {"": "heads/pushed", "refused": "heads/../x"}.items():
        trivet("receive store", case, stdin=f"{'0' * 40} {commit} refs/{ref}\n")
    trivet("activity list --json")
    trivet("activity log store:main --json")
    trivet("grid list --json")
    trivet("grid replicate --json")
    trivet("grid evacuate grid-1 --yes --json")
    trivet("grid restore grid-1")
    order = {"directory": "", "email": "", "domains": ["*.shop.example"], "ca_certificate": "", "account_key": ""}
    order |= {"dns_provider": "", "dns_resolvers": [], "dns_wait": False, "dns_environment": {}}
    write(root / "etc/trivet/acme.json", order)
    (root / "etc/trivet/router").mkdir()
    trivet("grid certificate --json")
    write(root / "etc/trivet/acme.json", {**order, "directory": "https://acme.example/"})
    with replying(programs, "^lego", Reply(err="refused", code=1)):
        trivet("grid certificate --json", "the order fails")


@section
def previews(trivet, programs, server):
    root = programs.root
    become_grid_machine(root)
    # The previous section leaves the directory of a router, which is not running.
    shutil.rmtree(root / "etc/trivet/router", ignore_errors=True)
    git("init", "--quiet", "--bare", str(root / "srv/trivet/git/store.git"))
    programs.overrides["cat /proc/meminfo"] = "MemTotal: 64000000 kB\nMemAvailable: 64000000 kB\n"
    commit = Path("project/.git/refs/heads/main").read_text().strip()
    settings = json.loads((root / "etc/trivet/projects.json").read_text())
    with fake_service.serving("gitlab") as api:
        settings["projects"]["store"] |= {
            "origin": str(root / "work/project"),
            "previews": {"service": api.service, "api": api.api, "repository": "me/shop"},
        }
        write(root / "etc/trivet/projects.json", settings)
        git("-C", "project", "update-ref", api.head_ref(1), commit)
        api.open(1, commit, "main", fork=True)
        trivet("environment preview connect --json", stdin=fake_service.TOKEN)
        trivet("environment preview update --json")
        trivet("environment preview approve pr-1 {commit} --json", commit=commit)
        trivet("environment preview list --json")
        api.close(1)
        api.failures.append(("GET /projects/me%2Fshop/merge_requests/1", (403, {}, {})))
        trivet("environment preview update --json", "the API refuses a request")
        trivet("environment preview update --json", "the request is closed")


@section
def grid_console(trivet, programs, server):
    become_grid_machine(programs.root)
    port, backend, link = free_port(), programs.root / "tmp/backend", trivet.run("desk link")[1]
    trivet("desk link")

    def requests():
        wait_for(backend.exists)  # Both servers read sys.argv.
        threading.Thread(target=internals.serve_console, args=(port, CONSOLE, backend), daemon=True).start()
        wait_for(lambda: port in own_ports)
        api = Console(trivet, port, link, "store")
        api("GET /token")
        api("GET /environments", "branches")
        api("GET /environments/main")
        activity = api("POST /environments/main/set-variable?wait=120", form={"name": "env:COLOR", "value": "blue"})
        for path in ("", "/log", "/events"):
            api("GET /activities/{id}" + path, id=activity.get("id"))
        api("GET /audit")
        for path, operations in api.document()["paths"].items():
            for method, operation in operations.items():
                add_operation(trivet, f"{method.upper()} {path}", operation)

    with client(requests):
        trivet("desk serve --socket {socket} --group {group}", socket=backend, group=grp.getgrgid(os.getgid()).gr_name)
