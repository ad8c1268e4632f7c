# SPDX-License-Identifier: GPL-3.0-or-later
"""Fakes of the programs and servers that Trivet calls: SSH, Incus, Ansible, MariaDB, HAProxy, Redis and metrics.

The real agent runs every subcommand that `Programs.agent` does not list. All nodes share one file system.
A program without a fake succeeds and prints nothing.
"""

from __future__ import annotations

import base64
import gzip
import io
import json
import os
import re
import shlex
import socketserver
import sys
import threading
import time
import types
from collections import defaultdict
from pathlib import Path
from urllib.parse import parse_qs

from tests.unit.surface.sandbox import Reply, is_real

DUMP = "-- MariaDB dump 10.19\nCREATE TABLE store_order (id INT PRIMARY KEY);\n-- Dump completed\n"
BACKUP = {
    "id": "20260101-020000",
    "environment": "test",
    "node": "node-2",
    "began": 1.7e9,
    "ended": 1.7e9 + 60,
    "database": {"snapshot": "a", "bytes": 1, "added": 1, "version": "10.11.6-MariaDB"},
    "files": {"snapshot": "b", "number": 1, "bytes": 1, "added": 1, "root": "/shared"},
    "instance": "store",
    "proof": {"at": 1.7e9, "good": True, "seconds": 1.5},
}
WEB_ADDRESS = "10.0.0.31"
REQUEST = "ab" * 16


class Programs:
    """Fakes each program that Trivet starts, and records what Trivet passes to user-supplied programs."""

    def __init__(self, root):
        self.root = root
        self.unreachable = set()
        self.overrides = {}
        """Replies by regular expression; they override the fakes. A function returns a reply or None."""
        self.change_facts = None
        """Transforms each object in the facts of node-3."""
        self.hook_variables = {}
        self.provider_calls = {}
        self.incus = Incus(self)
        self.shop_url = ""
        self.internals = None
        self._web_node = ""
        self._agent_lock = threading.RLock()

    def __call__(self, argv, stdin, env, node=""):
        argv = as_incus_exec(argv)
        line, program = " ".join(argv), Path(argv[0]).name
        if program == "ssh":
            return self._ssh(argv, stdin)
        reply = next((reply for pattern, reply in [*self.overrides.items()] if re.search(pattern, line)), None)
        reply = reply() if callable(reply) else reply
        if reply is None:
            reply = self._run(program, argv, line, stdin, env, node)
        if isinstance(reply, dict):
            return Reply(json.dumps(reply) + "\n")
        return Reply(reply) if isinstance(reply, str) else reply

    def _run(self, program, argv, line, stdin, env, node):
        if program == "runuser" or (program == "systemd-run" and "--scope" in argv):
            return argv[argv.index(sys.executable if program == "systemd-run" else "env") :]
        if "incus" in argv[:3]:
            return self.incus(argv, stdin)
        if "trivet-agent" in argv:
            return self.agent(argv[argv.index("trivet-agent") + 1 :], stdin, node)
        if program == "provider":
            variables = {name: value for name, value in env.items() if name not in os.environ}
            self.provider_calls[argv[1]] = {"stdin": json.loads(stdin), "variables": variables}
            self._web_node = {"create": argv[2], "delete": ""}.get(argv[1], self._web_node)
            self.unreachable = {WEB_ADDRESS} if argv[1] == "delete" else set()
            return {"address": WEB_ADDRESS}
        if unit := re.search(r"EnvironmentFile=(\S+) ", line):
            if hook := re.search(r"--unit=trivet-hook-(\w+)", line):
                self.hook_variables[hook[1]] = Path(unit[1]).read_text()
            return "output of the application\n"
        if "mariadb" in line and program != "dpkg-query" and "mmdebstrap" not in argv:
            return sql(f"{line} {stdin.decode(errors='replace')}")
        if argv[0] == "python3":
            return self._doctor(node)
        if node:
            return Reply(code=1) if program == "cat" else self._system(program, argv)
        if argv[0] == sys.executable:
            return self._python(argv)
        return argv if is_real(argv) else self._system(program, argv)

    def _python(self, argv):
        """Only the inventory listing, the console's runner and the probe run. The probe gets the fake shop."""
        if self.internals.PROBE_MODULE in argv:
            options = [re.sub(r"https?://[^,]+", self.shop_url, word) for word in argv[: argv.index("--")]]
            return [*options, self.shop_url]
        return argv if "--list" in argv or argv[-1] == self.internals.RUNNER_MODULE else "search.deb"

    def _ssh(self, argv, stdin):
        if "-O" in argv or "-N" in argv:
            return Reply()
        address = argv[-2].rpartition("@")[2]
        if known_hosts := re.search(r"UserKnownHostsFile=\"?([^\s\"]+)", " ".join(argv)):
            with Path(known_hosts[1]).open("a") as file:
                file.write(f"{address} ssh-ed25519 AAAA\n")
        if address in self.unreachable:
            return Reply(err="Connection timed out", code=255)
        return self.shell(argv[-1], stdin, address)

    def shell(self, line, stdin, node):
        """Run a command line of a login shell on a node."""
        marked, _, command = line.rpartition("---'; exec ")
        reply = self(shlex.split(command), stdin, {}, node)
        return Reply(f"{self.internals.OUTPUT_MARKER}\n" * bool(marked) + reply.out, reply.err, reply.code)

    def _system(self, program, argv):
        if argv[:3] == ["unshare", "--mount", "mmdebstrap"]:
            Path(next(word for word in argv if word.endswith(".tar"))).touch()
        if program == "dpkg-query":
            return "".join(f"{name} installed\n" for name in argv[4:])
        if program == "varnishstat":
            names = "n_object cache_hit cache_hit_grace cache_miss cache_hitmiss s_pass n_lru_nuked uptime"
            names += " SMA.pages.g_bytes SMA.pages.g_space"
            return {"counters": {name: {"value": 1} for name in names.split()}}
        if "is-active" in argv:
            return Reply(code=3 if "hook" in argv[-1] else 0)
        if "fstab" in argv[-1]:
            return "enp7s0\n"
        if "--property=MainPID" in argv:
            return str(threading.get_native_id())
        if argv[:3] == ["systemctl", "list-units", "--all"]:
            return "nginx.service loaded active running nginx\n"
        return {"curl": "200", "journalctl": "a log line\n"}.get(program, "")

    def _doctor(self, address):
        network = {"addresses": {"eth0": [f"10.0.0.1{address[-1]}/24"]}, "default_interface": "eth0"}
        return {"at": time.time(), "rooms": {}, "listeners": [], "is_set_up": True, "reboot_required": True, **network}

    def agent(self, argv, stdin, node):
        line = " ".join(argv)
        page = {"path": "/", "status": 200, "seconds": 0.1}
        replies = {
            "session": {"session": "unsupported"},
            "collect": lambda: self._facts(node),
            "application.* shell": lambda: application_shell(line),
            "application.* database": lambda: sql(line),
            "logs access": "2026-01-01 10:00:00 GET /\n",
            "proxy states": self._web_servers,
            "proxy": {"in_flight": 0},
            "database report": {},
            "backup create": Reply(json.dumps(BACKUP), "reading the database\n"),
            "backup list": {"backups": [BACKUP], "damaged": {"20250101-020000": "no manifest"}, "told": ["a note"]},
            "backup fit": {"why": None, "writer": False},
            "backup stop": {"stopped": True},
            "backup": {},
            "mail test": {"state": "taken", "relay": "mail.example", "said": "250 OK"},
            "release (receive|unpack|retire|sync)": {},
            "release runtime": {"missing": [], "installed": [], "warnings": []},
            "release visit": {"warmed": [page]},
        }
        if node == "container":
            replies = {"release (?!runtime)": {"warmed": [page]}, **replies}
        for pattern, reply in replies.items():
            if re.match(pattern, line):
                if argv[:2] == ["release", "unpack"]:
                    (self.root / "srv/releases" / argv[2] / "app").mkdir(parents=True, exist_ok=True)
                return reply() if callable(reply) else reply
        with self._agent_lock:
            before, sys.stdin = sys.stdin, io.TextIOWrapper(io.BytesIO(stdin))
            try:
                code, result = self.internals.agent(argv)
            finally:
                sys.stdin = before
        return Reply(json.dumps(result), "a line of output\n" * line.startswith(("cron run", "release hook")), code)

    def _facts(self, address):
        facts = self.internals.healthy_facts(address, self._web_node)
        facts["host"]["clock"] = time.time()
        return json.loads(json.dumps(facts), object_hook=self.change_facts) if address.endswith("3") else facts

    def _web_servers(self):
        is_drained = any((self.root / "run/trivet/drain").glob("*web*"))
        return {"servers": [{"backend": "web", "server": self._web_node, "state": "DRAIN" if is_drained else "UP"}]}


def as_incus_exec(argv):
    """Rewrite a call of Trivet's exec client as the `incus exec` that earlier releases use."""
    start = 2 if argv[0] == "env" else 0
    match argv[start:]:
        case [_, "-I", "-S", "-X", "utf8", "-c", _, *rest] | [_, "-I", "-S", "-X", "utf8", _, *rest]:
            return [*argv[:start], "incus", "exec", *rest]
    return argv


def application_shell(line):
    """Return the output of a command in the application's shell."""
    if "printenv" in line:
        return "e30="
    if "env.php" in line and " cat " in line[:40]:
        return f"<?php return ['crypt' => ['key' => '{'a' * 32}']];"
    return "\0" * 1024 if "tar --create" in line else ""


def sql(text):
    """Return the output of the MariaDB client for a query."""

    def row(*values):
        return json.dumps(values).encode().hex()

    replies = {
        " dump database": DUMP,
        "GLOBAL STATUS": "".join(f"{name}\t1\n" for name in re.findall(r"'(\w+)'", text)),
        "SHOW TABLES": "store_order\ncore_config_data\n",
        "path REGEXP": f"1\tdefault 0\tweb/secure/base_url\t{b'https://old.example/'.hex()}\n",
        "c.COLUMN_NAME, c.DATA_TYPE": "store_order\temail\tvarchar\t64\t1\t0\t0\t0\n",
        r"\| base64": base64.b64encode(b"SET NAMES utf8mb4;\n").decode(),
        r"COALESCE\(SUM\(.* REGEXP": "0\n",
        "mysql.(global_priv|user)": row("%", "*PASSWORD"),
        r"SUM\(DATA_LENGTH": "1024",
        "UNION ALL SELECT 'trigger'": "table\tstore_order\n",
        r"TABLE_NAME, DATA_LENGTH": row("store_order", 1024),
    }
    return next((reply for pattern, reply in replies.items() if re.search(pattern, text)), "")


class Incus:
    """Containers with their state, configuration and snapshots, by host and project."""

    def __init__(self, programs):
        self._programs = programs
        self._projects = defaultdict(dict)
        self._lock = threading.Lock()

    def __call__(self, argv, stdin):
        host = argv[1].partition("=")[2] if argv[0] == "env" else "local"
        argv = argv[argv.index("incus") + 1 :]
        if argv[0] == "exec":
            return self._exec(argv[argv.index("--") + 1 :], stdin)
        project = "default"
        if "--project" in argv:
            place = argv.index("--project")
            project, argv = argv[place + 1], argv[:place] + argv[place + 2 :]
        with self._lock:
            return self._manage(self._projects[host, project], project, argv, stdin)

    def _exec(self, command, stdin):
        line = " ".join(command)
        if command[0] == "trivet-agent":
            return self._programs(command, stdin, {}, "container")
        if "trivet-agent application" in line:
            return self._programs.shell(command[-1], stdin, "container")
        if command[0] == "python3" and command[-1] in ("database", "files", "page"):
            return {"seconds": 1.5, "problems": [], "page": "200"}
        if " du " in f" {line}":
            return "1024"
        if "host_ed25519_key.pub" in line:
            return "ssh-ed25519 AAAA"
        return sql(f"{line} {stdin.decode(errors='replace')}") if "mariadb" in line else ""

    def _manage(self, containers, project, argv, stdin):
        settings = dict(word.split("=", 1) for word in argv if "=" in word)
        new = {
            "status": "Stopped",
            "config": settings,
            "devices": {},
            "snapshots": [],
            "created_at": "2999-01-01T00:00Z",
        }
        match argv:
            case ["image", "list", *_]:
                return "[]"
            case ["list", *options] if "json" in options:
                return json.dumps([{"name": name, **item} for name, item in containers.items()])
            case ["init", _, name, *_]:
                containers[name] = new
            case ["copy", source, target, *_]:
                (host, name), target_project = target.split(":"), argv[argv.index("--target-project") + 1]
                original = self._projects[source.split(":")[0], project].get(name, new)
                self._projects[host, target_project][name] = {**new, "snapshots": list(original["snapshots"])}
            case ["start" | "stop", *words]:
                for name in containers.keys() & words:
                    containers[name]["status"] = "Running" if argv[0] == "start" else "Stopped"
            case ["delete", *words]:
                for name in words:
                    containers.pop(name, None)
            case ["rename", old, name]:
                containers[name] = containers.pop(old)
            case ["config", "set", name, *_]:
                containers[name]["config"] |= settings
            case ["config", "get", name, key]:
                return containers.get(name, new)["config"].get(key, "")
            case ["snapshot", "create", name, snapshot]:
                containers[name]["snapshots"].append({"name": snapshot, "created_at": "2026-01-01T00:00:00Z"})
            case ["file", "push", *_, path] if b"export " in stdin and "/run/trivet" in path:
                self._programs.hook_variables["build"] = stdin.decode()
        return ""


def fake_ansible():
    """Replace the package ansible_runner: each playbook runs one task."""

    def run(event_handler, **_options):
        task = {"host": "node-1", "role": "trivet.commerce.base", "task": "A task", "duration": 0.5}
        event_handler({"event": "playbook_on_task_start", "event_data": task})
        event_handler({"event": "runner_on_ok", "event_data": {**task, "res": {"changed": True}}})
        return types.SimpleNamespace(rc=0, config=types.SimpleNamespace(command=[]), run=lambda: None)

    sys.modules["ansible_runner"] = sys.modules["ansible_runner.interface"] = types.SimpleNamespace(
        run=run, init_runner=run
    )


class Server(socketserver.ThreadingTCPServer):
    """Fakes all servers of a node, and the webhook receivers. Detects the protocol from the first line."""

    daemon_threads = True

    def __init__(self, root):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.root = root
        self.posted = {}
        """The last body for each path."""
        self.on_haproxy_query = lambda: None
        self.on_page = lambda headers: None
        threading.Thread(target=self.serve_forever, daemon=True).start()


class _Handler(socketserver.StreamRequestHandler):
    def handle(self):
        while line := self.rfile.readline().decode().strip():
            if line.startswith("*"):
                self._redis(int(line[1:]))
            else:
                self._http(line.split()[1]) if " HTTP/" in line else self._haproxy(line)
                return

    def _redis(self, count):
        for _ in range(2 * count):
            self.rfile.readline()
        info = "used_memory:1\r\nmaxmemory:2\r\nevicted_keys:3\r\ntotal_commands_processed:4\r\n"
        self.wfile.write(f"${len(info)}\r\n{info}\r\n".encode())

    def _haproxy(self, line):
        if line.startswith("show stat"):
            self.server.on_haproxy_query()
            self.wfile.write(b"# pxname,svname,scur,status,weight,check_status,hrsp_2xx,hrsp_3xx,hrsp_4xx,hrsp_5xx\n")
            self.wfile.write(b"public,FRONTEND,1,OPEN,,,1,1,1,1\nweb,node-1,1,UP,1,L7OK,1,1,1,1\n")

    def _http(self, path):
        headers = {}
        while line := self.rfile.readline().decode().strip():
            name, _, value = line.partition(":")
            headers[name.lower()] = value.strip()
        body = self.rfile.read(int(headers.get("content-length", 0)))
        self.server.posted[path] = gzip.decompress(body) if "content-encoding" in headers else body
        self.server.on_page(headers)
        reply = {"purged": ["node-1"]} if "keys" in headers else {}
        if path.startswith("/api/v1/query"):
            moment = int(float(parse_qs(body.decode()).get("start", [0])[0]))
            labels = {"route": "cms_index_index", "instance": "node-1"}
            reply = {"data": {"result": [{"metric": labels, "value": [0, "0.5"], "values": [[moment, "0.5"]]}]}}
        text = json.dumps(reply)
        if path == "/trivet-instance":
            text = re.search(r'200 "?([\w-]+)', (self.server.root / "etc/nginx/trivet/serving.conf").read_text())[1]
        cached = "X-Trivet-Left: 60\r\nX-Trivet-Made: 1\r\nX-Trivet-Rule: public\r\nxkey: tag"
        self.wfile.write(f"HTTP/1.0 200 OK\r\n{cached}\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
