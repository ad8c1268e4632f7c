# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the real backend, runner and web server in a subprocess, with fakes for the nodes and ``trivet``."""

from __future__ import annotations

import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import time
from contextlib import nullcontext
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from tests.console.measured import measured
from tests.unit.report.journals import BEGAN, NODES, plan, steps, whole_journal
from trivet.branches.state import ACTIVE, Registry
from trivet.console_backend.auth import Authenticator
from trivet.console_backend.cluster_reader import status_of
from trivet.console_backend.config import Site
from trivet.console_backend.credentials import SESSION, TOKEN, Credential
from trivet.node.common.atomic import replace_file
from trivet.node.health.findings import Finding, State
from trivet.node.services.guard.rule_set import DEFAULT_LIMITS, Rule
from trivet.node.specs.registry import SERVICES, enabled_services
from trivet.node.specs.service_spec import SettingValues
from trivet.node.status.assess import HealthReport
from trivet.operations.guard.reports import GuardCount, GuardRules, GuardTraffic, public
from trivet.push import settings
from trivet.push.activity import RUNNING, activities

HOSTILE = "<img src=x onerror=alert(1)>\"'{{7*7}}"
ROLES = {
    "olga": {"*": "operator"},
    "otto": {"*": "operator"},
    "anna": {"*": "admin"},
    "ben": {},
    "carl": {"main": "viewer", "production": "viewer"},
    "vera": {"*": "viewer"},
}
PROJECTS = {
    "shop": {"branches": {"production": "production", "staging": "staging"}, "pushers": [*ROLES], "roles": ROLES},
    "blog": {"branches": {"live": "blog"}, "pushers": ["dora"], "roles": {"dora": {"*": "operator"}}},
}
RUN = {
    "id": "20261124-080000-operator@desk:1",
    "kind": "resize",
    "what": "resize to size 12",
    "owner": "operator@desk:1",
    "began": BEGAN,
    "seconds": 312.0,
    "state": "done",
    "error": None,
}
NOTE = Finding("web", NODES[0], State.HEALTHY, "waits for a restart", "trivet node restart staging")
PLAN = {**plan()["plan"], "refusals": []}
CLIENT = "198.51.100.7"
BLOCK = public(Rule(id="block-4", kind="block", networks=(CLIENT,), reason=HOSTILE, expires=BEGAN))


class StagedCluster:
    """A fake cluster. Only ``staging`` is unhealthy, and only it has metrics."""

    def __init__(self, name: str, site: Site) -> None:
        self.name, self.site = name, site

    def running(self) -> list[dict[str, Any]]:
        """Return a run for each command that is running against this cluster."""
        return [
            {
                **RUN,
                "id": item.id,
                "owner": f"root@{socket.gethostname()}:{item.process}",
                "began": item.began,
                "state": RUNNING,
                "seconds": time.time() - item.began,
            }
            for item in activities(self.site.activities, self.name)
            if item.state == RUNNING and item.process
        ]

    def outdated(self) -> bool:
        return False

    def read(self, topic: str) -> Any:
        broken = Finding(
            "database", NODES[1], State.BROKEN, f"it is down: {HOSTILE}", "trivet recover staging database"
        )
        backup = {
            "id": "20261124-020000",
            "began": time.time() - 7200,
            "keep": "",
            "proof": {"good": True, "seconds": 41},
        }
        services = SERVICES if self.name == "staging" else enabled_services(SettingValues())
        about = {"size": "6", "nodes": NODES, "host": "shop.example", "provider": "incus", "backed_up": True}
        return {
            "about": {**about, "measured": self.name == "staging"},
            "metrics": self.measured("overview", 3600) if self.name == "staging" else None,
            "status": status_of(
                HealthReport(self.name, NODES, (), (broken, NOTE) if self.name == "staging" else (), services)
            ),
            "runs": [*self.running(), RUN],
            "releases": {"current": "shop-9f6214cfa7e1-02", "kept": ["shop-51c0be77d2a4-01"]},
            "backups": {"backups": [{**backup, "database_bytes": 2**31, "files_bytes": 2**33}], "told": []},
        }[topic]

    def measured(self, *question: Any) -> dict[str, Any]:
        return measured(self.name, HOSTILE, *question)

    def guard_rules(self) -> dict[str, Any]:
        return GuardRules(4, (*map(public, DEFAULT_LIMITS), BLOCK), {"edge": "edge needs a converge"}).to_dict()

    def guard_top(self, seconds: int) -> dict[str, Any]:
        clients, texts = (
            (GuardCount(CLIENT, 90, 7),),
            tuple(GuardCount(text, 9, 0) for text in (HOSTILE, "", "/x" * 900)),
        )
        return GuardTraffic(seconds, 100, 7, clients, texts, texts, (GuardCount(BLOCK.id, 7, 7),), {}).to_dict()

    def journal(self, run: str) -> dict[str, Any]:
        for item in self.running():
            if item["id"] == run:
                return {**item, "lines": [{**plan(), "at": item["began"]}, steps(item["began"])[0]]}
        return {**RUN, "lines": whole_journal()}


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class Stage:
    """A console with two projects. Browsers resolve every subdomain of ``localhost`` to this machine."""

    def __init__(self, folder: Path, port: int) -> None:
        self.folder, self.port, self.script = folder, port, folder / "script"
        self.address = f"http://console.shop.localhost:{port}"
        self.registry = Registry(folder / "environments")
        program = (sys.executable, "-S", str(Path(__file__).with_name("stand_in.py")), str(self.script))
        self.site = Site(
            self.address,
            folder / "desk",
            folder / "activities",
            lambda: settings.read_settings(folder / "projects.json"),
            self.registry,
            folder / "keys",
            openid_secret=folder / "openid-secret",
            program=program,
        )
        self.door = Authenticator(self.site)

    def furnish(self) -> None:
        self.script.mkdir()
        for project, branch, parent in (
            ("shop", "main", ""),
            ("shop", "feature/x", "main"),
            ("shop", "<b>\"x'", "main"),
            ("shop", "fix/" + "long" * 30, "feature/x"),
            ("blog", "drafts", ""),
        ):
            made = self.registry.new(
                project, branch, "shop.localhost", self.registry.get(project, parent) if parent else None
            )
            made.state, made.release, made.snapshots = ACTIVE, "shop-9f6214cfa7e1", {"before": "shop-51c0be77d2a4"}
            made.variables, made.sensitive = {"env:KEY": "s3cret", "env:TEXT": HOSTILE}, ["env:KEY"]
            self.registry.save(made)
        self.git("init", "--bare", "--quiet")
        self.commit("production", "The beginning")
        self.commit("main", HOSTILE, "-p", "production")
        self.reset()

    def settle(self, **more: Any) -> None:
        replace_file(self.folder / "projects.json", json.dumps({"queue_seconds": 1, "projects": PROJECTS, **more}))

    def reset(self) -> None:
        self.settle()
        (self.folder / "keys").write_text(
            "".join(f"restrict ssh-ed25519 KEY{name} {name}\n" for name in (*ROLES, "dora"))
        )
        for path in self.script.iterdir():
            path.unlink()
        (self.script / "calls").touch()
        (self.script / "plan").write_text(json.dumps(PLAN))

    def git(self, *words: str) -> str:
        git = ["git", f"--git-dir={self.folder}/shop.git", "-c", "user.name=t", "-c", "user.email=t@example.org"]
        return subprocess.check_output([*git, *words], input="", text=True).strip()

    def commit(self, branch: str, subject: str, *parents: str) -> None:
        self.git(
            "update-ref", f"refs/heads/{branch}", self.git("commit-tree", self.git("mktree"), "-m", subject, *parents)
        )

    def start(self) -> None:
        words = [sys.executable, "-m", "tests.console.stage", str(self.folder), str(self.port)]
        self.process = subprocess.Popen(
            words, cwd=Path(__file__).parents[2], stdout=subprocess.PIPE, start_new_session=True
        )
        with self.process.stdout:
            assert self.process.stdout.readline() == b"listens\n"
        assert self.request("GET", "/sign-in")[0] == 200

    def kill(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def calls(self) -> list[dict[str, Any]]:
        return [json.loads(line) for line in (self.script / "calls").read_text().splitlines()]

    def id(self, branch: str, project: str = "shop") -> str:
        return self.registry.get(project, branch).id

    def token(self, person: str, role: str = "operator", project: str = "shop", seconds: float = 3600) -> str:
        return self.door.credentials.issue(
            Credential(TOKEN, person, self.site.keys_of(person), "ci", project, role), seconds
        )[0]

    def session(self, person: str) -> dict[str, str]:
        """Return the request headers of a signed-in user's browser."""
        secret = self.door.credentials.issue(Credential(SESSION, person, self.site.keys_of(person)), 3600)[0]
        return {"Cookie": f"trivet-{self.port}={secret}", "Origin": self.address}

    def request(
        self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None
    ) -> tuple[int, str]:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)
        sent = urlencode(body) if isinstance(body, dict) else body
        connection.request(method, path, sent, {"Host": self.address.removeprefix("http://"), **(headers or {})})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()

    def api(self, token: str, path: str, body: Any = None, once: str = "") -> tuple[int, Any]:
        """Send a GET request, or a POST request if there is a body."""
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Idempotency-Key": once}
        sent = json.dumps(body) if isinstance(body, dict) else body
        status, text = self.request("GET" if body is None else "POST", f"/api/v1/{path}", sent, headers)
        return status, json.loads(text) if text.startswith("{") else text


def main(stage: Stage) -> None:
    from trivet.console.server import listening, serve
    from trivet.console_backend.server import serving

    settings.REPOSITORIES = stage.folder
    with (
        serving(stage.site, stage.folder / "socket", opened=lambda name: nullcontext(StagedCluster(name, stage.site))),
        listening(stage.port) as listener,
    ):
        print("listens", flush=True)
        serve(listener, stage.address, stage.folder / "socket")


if __name__ == "__main__":
    main(Stage(Path(sys.argv[1]), int(sys.argv[2])))
