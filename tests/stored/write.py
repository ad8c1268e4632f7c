# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the fixtures of stored files: ``.venv/bin/python tests/stored/write.py COMMIT`` or ``… VERSION``.

A writer belongs to the commit whose directory first had its kinds. With that commit, this runs its writers with its
code. With a version such as 0.3.0, it runs all writers with the code of HEAD. Earlier writers are in the Git history.
Writers supply inputs and replace servers with mocks. The product serializes the data.
"""

from __future__ import annotations

import base64
import json
import os
import re
import runpy
import shutil
import socket
import subprocess
import sys
import tempfile
import zlib
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace as Stub
from typing import Any
from unittest.mock import MagicMock, patch

STORED = Path(__file__).resolve().parent
NOW = 1798416000.0
SECRET = "not-a-secret"
OWNER = "anna@laptop:1"
PUBLIC_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f"
PRIVATE_KEY = re.compile(rb"(?s)(-----BEGIN [A-Z ]*PRIVATE KEY-----(?:\n|\\n)).*?((?:\n|\\n)-----END)")
UNWANTED = (
    ".gitignore",
    "*.md",
    "build.log",
    "*.turn",
    "lock",
    ".lock",
    "acme.lock",
    "backup.lock",
    "cron.lock",
    "handover.lock",
)

Writer = Callable[[Path], None]
WRITERS: dict[str, list[Writer]] = defaultdict(list)


def writer(commit: str) -> Callable[[Writer], None]:
    """Register a function that writes fixtures of a commit into a folder. Writers run in the order of this file."""
    return WRITERS[commit].append


def put(path: Path, text: str) -> Path:
    """Write a file and create its folder."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def folder(path: Path) -> Path:
    """Create a folder."""
    path.mkdir(parents=True, exist_ok=True)
    return path


def mock(module: Any, **values: Any) -> None:
    """Replace attributes for the rest of this process."""
    patch.multiple(module, **values).start()


def node_config(out: Path) -> Any:
    """Return the settings of the first node, with ``out/volume`` as its shared volume."""
    from trivet.node.health.config import NodeConfig
    from trivet.node.services.application import releases

    mock(releases, is_mounted=lambda path: True)
    data = json.loads((out / "node/node.json").read_text())
    return NodeConfig.from_mapping(data | {"settings": {"files_mount": str(folder(out / "volume"))}})


def create_inventory(path: Path, **variables: Any) -> Any:
    """Create the inventory of ``trivet init`` for three nodes, with secrets."""
    from trivet.machines.ansible.secrets import ensure_secrets
    from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, new_inventory

    nodes, gateways = ([f"192.0.2.{first + number}" for number in range(3)] for first in (11, 21))
    environment = new_inventory(
        path,
        InventoryRequest(EnvironmentKind.PRODUCTION, "shop", nodes, gateways, ["shop.example"], variables=variables),
    )
    ensure_secrets(environment)
    return environment


def render(inventory: Path, out: Path, files: dict[str, tuple[str, str, str]]) -> None:
    """Render files with Ansible on localhost. Each has a host, a role, and a template of the role or an expression."""
    from trivet.machines.ansible.settings import ansible_environment
    from trivet.paths import collection_root

    plays = []
    for name, (host, role, source) in files.items():
        folder((out / name).parent)
        if source.endswith(".j2"):
            task = {
                "template": {"src": f"{collection_root()}/roles/{role}/templates/{source}", "dest": f"{out}/{name}"}
            }
        else:
            task = {"copy": {"content": f"{{{{ {source} }}}}\n", "dest": f"{out}/{name}"}}
        variables_only = {"role": f"trivet.commerce.{role}", "when": False}
        plays.append({"hosts": host, "gather_facts": False, "roles": [variables_only], "tasks": [task]})
    local = {"ansible_connection": "local", "ansible_become": False, "ansible_python_interpreter": sys.executable}
    facts = {"default_ipv4": {"interface": "eth0"}, "processor_nproc": 2, "memtotal_mb": 3840}
    extra = json.dumps({**local, "ansible_facts": {**facts, "distribution_major_version": "13"}})
    command = [Path(sys.executable).with_name("ansible-playbook"), "-i", inventory, "-e", extra]
    playbook = put(Path("render.yml"), json.dumps(plays))
    subprocess.run([*command, playbook], env=os.environ | ansible_environment(), stdin=subprocess.DEVNULL, check=True)


@writer("260d6c55")
def inventory_and_settings(out: Path) -> None:
    from trivet.changes.scaling.record import Progress, WebHost, WebNodeRecord
    from trivet.machines.ansible.variables import set_variable
    from trivet.operations.mail import store_password

    features = {f"{name}_enabled": True for name in ("acme", "backup", "cache", "dns", "edge", "metrics")}
    project = {"branches": {"production": "shop"}, "keys": [{"name": "anna", "key": PUBLIC_KEY}], "integration": True}
    environment = create_inventory(
        out / "shop",
        **features,
        acme_email="anna@shop.example",
        backup_repository="/srv/backup",
        cache_cdn="fastly",
        cache_cdn_id="service1",
        cache_cdn_token=SECRET,
        dns_zone="shop.example",
        edge_origin_addresses=["192.0.2.21"],
        grid_console=True,
        grid_console_approval=True,
        grid_openid_issuer="https://login.example",
        grid_openid_client="console",
        metrics_muted_alerts=["slow"],
        trivet_projects={"shop": {**project, "roles": {"anna": "admin"}}},
    )
    others = {"edge": "192.0.2.41", "grid": "192.0.2.51"}
    hosts = (
        f"trivet_{name}: {{hosts: {{shop-{name}: {{ansible_host: {ip}, trivet_address: {ip}}}}}}}\n"
        for name, ip in others.items()
    )
    put(out / "shop/more-hosts.yml", "---\n" + "".join(hosts))
    store_password(environment, SECRET)
    set_variable(environment, "env:PHONE", "0612345670", sensitive=False)
    set_variable(environment, "env:KEY", SECRET, sensitive=True)
    WebNodeRecord(environment).add([WebHost("shop-web-1", "192.0.2.31", 11, Progress.SERVING)])
    grid_inventory = "lookup('trivet.commerce.grid_inventory', __grid_key, __grid_known_hosts ~ '-shop').text | trim"
    derived = """{'acme': ('not-a-secret' | trivet.commerce.acme_account).thumbprint,
        'edge': 'not-a-secret' | trivet.commerce.edge_link | hash('sha256'),
        'mesh': ('shop-1' | trivet.commerce.mesh_keys('not-a-secret-at-all')).public} | to_nice_json"""
    files = {
        "node/node.json": ("shop-1", "agent", "node.json.j2"),
        "node/heal.json": ("shop-1", "agent", "heal.json.j2"),
        "node/metrics.json": ("shop-1", "metrics", "metrics.json.j2"),
        "node/redis/node.json": ("shop-1", "redis", "node.json.j2"),
        "node/acme.json": ("shop-1", "acme", "__acme_settings | to_nice_json"),
        "node/backup.json": ("shop-1", "backup", "__backup_file | to_nice_json(sort_keys=true)"),
        "node/cache.json": ("shop-1", "cache", "__cache_relay_settings | to_nice_json"),
        "node/dns.json": ("shop-1", "dns", "__dns_settings | to_nice_json"),
        "edge/node.json": ("shop-edge", "edge", "node.json.j2"),
        "grid/projects.json": ("shop-grid", "grid", "__grid_settings_file | to_nice_json(sort_keys=true)"),
        "grid/shop/hosts.json": ("shop-grid", "grid", grid_inventory),
        "derived-keys.json": ("shop-1", "acme", derived),
    }
    render(out / "shop", out, files)


@writer("260d6c55")
def hetzner(out: Path) -> None:
    from ipaddress import IPv4Network

    from trivet.machines.providers.hetzner.folder import InventoryFiles
    from trivet.machines.providers.hetzner.settings import ENDPOINT, Settings
    from trivet.operations import provisioning
    from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, new_inventory

    settings = Settings("rented", "t0123", "fsn1", {"6": "ccx13"}, IPv4Network("10.0.0.0/24"), 50, "lb11", ENDPOINT)
    balancer = {"balancers": ["10.0.0.5"], "balancer_networks": ["10.0.0.5/32"]}
    rented = provisioning._provider_settings(settings, own_key=True)
    answers = InventoryRequest(
        EnvironmentKind.INTEGRATION, "rented", ["10.0.0.11"], (), ["shop.example"], **balancer, rented=rented
    )
    provisioning.store_credentials(new_inventory(out / "rented", answers), "-".join([SECRET] * 3))
    InventoryFiles(out / "rented").save_node("rented-1", "203.0.113.11", "10.0.0.11", "enp7s0")
    InventoryFiles(out / "rented").set_host_keys("203.0.113.11", f"203.0.113.11 {PUBLIC_KEY}")


@writer("260d6c55")
def lab(out: Path) -> None:
    from trivet.chaos import record, table
    from trivet.chaos.result import ClientImpact, ScenarioResult
    from trivet.containers.state import GridNode
    from trivet.machines.ansible import load_environment
    from trivet.machines.lab.lab import Lab, _shared_variables
    from trivet.machines.lab.state import LabState
    from trivet.paths import inventories_directory

    os.environ["TRIVET_LABS"] = str(out / "labs")
    variables = _shared_variables(load_environment(str(inventories_directory() / "integration")))
    nodes = [GridNode("old-1", 1, "10.86.2.11")]
    state = LabState("old", 2, "6", nodes, ["10.86.2.21"], like="integration", scale=0.5, variables=variables)
    state.builder, state.edges = GridNode("old-grid", 231, "10.86.2.251"), [GridNode("old-edge-1", 0, "10.86.2.6")]
    state.save()
    Lab._write_inventory(Stub(_push_key=lambda state: PUBLIC_KEY), state, integration=True)
    record.FaultRecord(state.directory).save("kill-nginx", record.Targets(("old-1",), ("old-2",)))
    customers = ClientImpact(900, 0, 1, 0, {"timeout": 1}, 0.15, 0.36, 0.26, 1.12, None, 145, 0, 0)
    row = ScenarioResult(
        "kill-nginx", "services", "kill nginx", "0 failed", "2026-12-28", ("old-1",), customers=customers
    )
    table.write(state.directory / "scenarios.json", [row], "old")


@writer("260d6c55")
def grid(out: Path) -> None:
    from trivet.branches.grid_hosts import GridHosts
    from trivet.branches.state import Registry
    from trivet.console_backend.audit import Audit
    from trivet.console_backend.credentials import Credential, Credentials
    from trivet.model.grid import SINGLE_MACHINE
    from trivet.push.activity import Activity, Record

    registry = Registry(out / "grid/environments")
    branch = registry.new("shop", "main", "integration.internal", None)
    registry.save(replace(branch, state="active", services={"mysql": "mysql"}, variables={"env:COLOR": "green"}))
    GridHosts(SINGLE_MACHINE, out / "grid").set_evacuated("shop-grid-2", evacuated=True)
    details = {"token": {"name": "ci", "project": "shop"}, "passkey": {"public_key": "AAAA", "count": 7}}
    for kind in ("link", "session", "token", "passkey"):
        draft = Credential(kind, "anna", ["SHA256:key"], groups=["staff"], **details.get(kind, {}))
        Credentials(out / "grid/credentials").issue(draft, 120, f"{SECRET}-{kind}")
    name = "20261228-000000-c1ec"
    Audit(out / "grid/audit").record(Stub(person="anna", token="ci"), "backup", "shop", name)
    record = Record(name, "backup", "shop", "production", "shop", "", "", "anna", "running", NOW)
    record = replace(record, what="backup create", token="ci", request="request-1", process=4711)
    activity = Activity(folder(out / "grid/activities"), record, print)
    activity.line("The backup is complete.")
    activity.end("done", "healthy")


@writer("260d6c55")
def certificates(out: Path) -> None:
    from trivet.branches import certificate
    from trivet.node.services.acme import command, lego, renew
    from trivet.node.services.application.releases import Store

    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=shop.example"
    pem = subprocess.check_output([*request.split(), "-days", "90"], text=True)
    mock(renew, obtain=lambda order: pem, _lifetime=lambda pem: (NOW, NOW + 90 * 86400))
    mock(lego, SETTINGS_FILE=Stub(default=out / "node/acme.json"))
    config = node_config(out)
    mock(
        command,
        STATE_FILE=Stub(default=out / "node/state/acme.json"),
        install_certificate=bool,
        Store=Stub(of=lambda data: Store(config)),
    )
    command.run_renew(Stub(retry=False, force=False), {})
    router = folder(out / "grid/router")
    mock(certificate, FOLDER=router, RECORD_FILE=router / "acme.json", ACCOUNT_KEY_FILE=router / "account.key")
    mock(certificate, SETTINGS_FILE=lego.SETTINGS_FILE, install_certificate=lambda pem, path: True)
    certificate.renew_certificate(retry=False)


PROJECT = {
    ".magento.app.yaml": """name: shop
type: php:8.4
relationships: {database: "mysql:mysql"}
mounts: {var: "shared:files/var", app/etc: "shared:files/etc", pub/static: "shared:files/static"}
hooks: {build: php ./vendor/bin/ece-tools build, deploy: php ./vendor/bin/ece-tools deploy}
crons: {tick: {spec: "*/5 * * * *", cmd: php bin/magento cron:run}}
web: {locations: {/: {root: pub, passthru: /index.php}}}
""",
    ".magento/routes.yaml": '"https://{default}/": {type: upstream, upstream: "shop:http"}\n',
    ".magento/services.yaml": 'mysql: {type: "mysql:10.6", disk: 512}\n',
    "composer.json": "{}\n",
    "composer.lock": '{"packages": [{"name": "magento/framework", "version": "103.0.7"}]}\n',
    "bin/magento": "<?php\n",
    "pub/index.php": "<?php\n",
    "app/etc/config.php": "<?php return ['modules' => ['Acme_Shop' => 1]];\n",
    "app/code/Acme/Shop/etc/module.xml": '<module name="Acme_Shop"/>\n',
    "app/code/Acme/Shop/Setup/Recurring.php": "<?php\n",
    "app/code/Acme/Shop/view/frontend/templates/page.phtml": "page\n",
}


def build_release(source: Path, project: Any, store: Any) -> Any:
    """Build a release of a project. A mock of the build container returns the project's files."""
    from trivet.release.build import BuildSettings, build, tree_of_directory

    def run_builder(_job: Any, _needs: Any, _cache: Path, workspace: Any, _query: Any) -> str:
        shutil.copytree(source, workspace.app, dirs_exist_ok=True)
        return "php8.4-cli 8.4.0 amd64\n"

    mock(sys.modules[build.__module__], _run_builder=run_builder)
    tree, settings = tree_of_directory(source), BuildSettings(cache=Path("cache").absolute())
    return tree, build(tree, project.applications[0], store=store, settings=settings, output=print)


@writer("260d6c55")
def release_and_instance(out: Path) -> None:
    from trivet.branches.release_cache import ReleaseCache
    from trivet.changes.deploy.compose import compose
    from trivet.changes.deploy.source import save_project_files
    from trivet.machines.ansible import load_environment
    from trivet.node.services.application import generated, instance, releases, sql, static
    from trivet.node.services.application.upgrade import forecast, pending, stamp
    from trivet.release.build import Store
    from trivet.release.project import check

    source = Path("releases/source/app").absolute()
    for name, text in PROJECT.items():
        put(source / name, text)
    project, store = check(source, environment="production", domains=["shop.example"]), Store(out / "grid/releases")
    tree, release = build_release(source, project, store)
    save_project_files(tree, project, release)
    store.supersede(folder(store.directory / "shop-000000000000").name, release.name)
    composed = compose(load_environment(str(out / "shop")), project, project.applications[0], release, source, {})
    served, volume = composed.instance, releases.Store(node_config(out))
    volume.record(served)
    ReleaseCache(Path(), None, MagicMock()).unpack(release, served, "")

    files = folder(out / "node/instance")
    database = sql.Database("main", "magento", f"[client]\npassword={SECRET}\n", "m2_")
    forecast._write_plan(Stub(directory=files), database, [pending.Statement("note", "ALTER TABLE note ADD color INT")])
    mock(generated, directory_of=lambda found: files)
    mock(sql, read_env_php=lambda found: {}, database_from_env_php=lambda settings, user: database)
    mock(sql.Database, ask=(ask := MagicMock(return_value="")))
    mock(instance, RELEASES=Stub(default=source.parents[1]))
    static.refresh_after_hook(replace(served, release="source"), 1, {})
    with stamp.renew(replace(served, release="source")):
        pass
    put(out / "database/trivet_setup.sql", ask.call_args.args[0] + "\n")

    put(Path("generated/static/deployed_version.txt"), "1798416000")
    mock(generated, directory_of=lambda found: Path("generated"), mounts_of=lambda found: [Stub(target="")])
    generated.pack(served, volume)
    shutil.copy(Path("generated", generated.COMPLETE), files)


@writer("260d6c55")
def hook_merge(out: Path) -> None:
    from trivet.node.services.application import mount_overlay
    from trivet.node.services.application.merge import Merge, Overlay

    mock(mount_overlay, OVERLAYS=out / "node/views")
    mount_overlay.create_overlays(Stub(name="shop", mounts=()))
    for name in ("mount/changed.txt", "mount/private/kept.txt"):
        put(Path(name), "before\n")
    for name in ("changed.txt", "new.txt", "private/kept.txt"):
        put(Path("overlay/written", name), "after\n")
    Path("overlay/written/private").chmod(0o700)
    written = Path("overlay/written")
    Merge(Path("mount"), out / "volume/.trivet/replaced/shop/0").apply(Overlay(written, written, 0))


@writer("260d6c55")
def journals(out: Path) -> None:
    from tests.unit.deploy import test_deploy_run as deploy
    from tests.unit.environments import environment
    from tests.unit.rollout.simulation import Handle, World, change_of
    from trivet.changes.rollout import engine, rotations
    from trivet.changes.rollout.change import Kind, Step
    from trivet.changes.run.journal import Journal
    from trivet.errors import ChangeHalted, RemoteError
    from trivet.node.agent import journal

    mock(engine, SETTLE_SECONDS=-1.0, POLL_SECONDS=0.0)
    mock(rotations, run_owner=lambda: OWNER)
    world = World(fails={("node-3", Step.START): RemoteError("the node does not start")})
    with suppress(ChangeHalted):
        rotations.Rotations(environment(), print, connect=Handle(world)).apply(change_of(Kind.RESIZE))
    (lines,) = world.machines["node-1"].journals.values()
    mock(journal, JOURNAL_DIRECTORY=out / "node/journals")
    journal.run_append(Stub(id="resize", lines=map(json.dumps, lines)), {})
    journal.run_stop(Stub(id="resize", by=OWNER), {})

    record, nodes = Journal("deploy", Handle(World()), out / "node/journals/deploy.jsonl", []), deploy.World(hold=True)
    record.write("plan", owner=OWNER, plan=deploy.PLAN.to_dict())
    nodes.switch = MagicMock(side_effect=RemoteError("the node does not respond"))
    with suppress(RemoteError):
        deploy.run(nodes, record)


@writer("260d6c55")
def agent(out: Path) -> None:
    from trivet.node.agent.events import EventJournal
    from trivet.node.agent.lease import VoteFile
    from trivet.node.common.flag_files import FlagFiles
    from trivet.node.services.application.cron import scheduler
    from trivet.node.services.application.cron.state import CHANGE_PAUSE, CronState
    from trivet.node.services.files.collect import write_mark as write_volume_mark
    from trivet.node.services.rabbitmq import cluster
    from trivet.paths import collection_root

    write_volume_mark(out / "volume/write-mark", NOW)
    cluster.Member._mark(Stub(directory=folder(out / "node/rabbitmq/rabbit@shop-1")))
    VoteFile(out / "node/lease.json").acquire(OWNER, "backup", 60, "no-change")
    VoteFile(out / "node/lease.json").acquire("shop-2", "repair", 60, "repair")
    FlagFiles(out / "node/drain").set("web", OWNER, 60)
    EventJournal(out / "node/events").append("shop-1", "repaired", service="database", attempt=1)
    write_mark = runpy.run_path(str(collection_root() / "plugins/plugin_utils/tree.py"))["write_mark"]
    write_mark(str(out / "node/pending-restart"), "database", ["/etc/mysql/trivet.cnf"])

    state, minute = CronState(folder(out / "volume/.trivet")), int(NOW) // 60
    with scheduler.Scheduler("shop-1", state)._locked():
        state.set_done(minute)
    state.claim("tick", minute, "shop-1")
    state.pauses.set(CHANGE_PAUSE, OWNER, 60)


@writer("260d6c55")
def runtime_state(out: Path) -> None:
    from trivet.node.agent import heal
    from trivet.node.agent.repair import Incident
    from trivet.node.common.symptom import Symptom
    from trivet.node.services.database import ages
    from trivet.node.services.database import command as database
    from trivet.node.services.gateway import command as gateway
    from trivet.node.services.metrics import alert_rules, recorder
    from trivet.node.services.solr import supervisor

    run = folder(out / "node/run")
    symptom = Symptom(service="database", subject="mariadb", problem="hangs", reason="no response", looks=2)
    heal.save_incidents(
        run / "heal-memory.json", {"database/mariadb/hangs": Incident(symptom=symptom, since=100.0, attempts=2)}
    )
    mock(ages, CLIENTS_FILE=run / "database-clients.json")
    with patch("time.monotonic", return_value=100.0):
        ages.connection_ages([Stub(number=7, host="192.0.2.11:40000", seconds=30)])
    recovered = Stub(stdout="", stderr="WSREP: Recovered position: 0c7d7e2a-fffb-11f1-94f0-02d79653cb84:26")
    mock(database, POSITION_FILE=run / "galera-position.json", run_command=lambda *_: recovered)
    mock(database, fingerprint=lambda directory: [[1, 2]])
    database.recover_position()
    mock(gateway, DIRECTORY=run, held_addresses=lambda config: [], write_release=MagicMock())
    config = json.loads((out / "node/node.json").read_text())
    gateway.run_release(Stub(address="192.0.2.21", owner=OWNER, expires=60, timeout=1), config)
    mock(recorder, STATE_FILE=Stub(default=run / "metrics.json"))
    matches = alert_rules.update_matches((), {alert_rules.ALERT_RULES[0].name: "too high"}, NOW)
    recorder.Recorder._write(Stub(_exporter=Stub(error=None), _matches=matches), "the store is full")
    mock(supervisor.solr, STATE_FILE=Stub(default=run / "solr.json"))
    supervisor.Supervisor._write_state(Stub(_facts=None), supervisor.SolrFacts(role="active", failed_cores=("main",)))


@writer("260d6c55")
def backups(out: Path) -> None:
    from trivet.node.services.backup import binary_logs, exchange, make, stored
    from trivet.node.services.backup import repository as store
    from trivet.node.services.backup.catalogue import Database, Files, Verification
    from trivet.node.services.backup.database import STREAM
    from trivet.node.services.backup.settings import Settings
    from trivet.node.services.backup.shared_state import BackupState

    config, settings = node_config(out), Settings("shop", str(Path("restic").absolute()), SECRET)
    mock(store, CACHE=Path("restic-cache").absolute())
    mock(stored, CACHE_DIRECTORY=out / "node/backup/known")
    repository, notes = store.Repository(settings), BackupState(config)
    repository.ensure()

    def copy_database(_config: Any, _settings: Any, _store: Any, tags: dict[str, str], *_: Any) -> Any:
        snapshot = repository.save(STREAM, "data", tags).snapshot
        return Database(snapshot, 4, 4, "10.11.6-MariaDB", "cluster-1", "1-1-26", {"main.sales_order": 64}, True)

    def copy_files(_config: Any, _settings: Any, _store: Any, tags: dict[str, str]) -> Any:
        return Files(repository.save("files", "data", tags).snapshot, 1, 4, 4, "/srv/shared", {"/a": "0" * 64}), ()

    mock(make, copy_database=copy_database, copy_files=copy_files, unreplicated_tables=lambda config: ["main.log"])
    mock(make, instance=Stub(current=lambda: "shop-0123456789ab-01234567"), _runtime=lambda *_: ("8.4", ("gd",)))
    backup = make.create_backup(config, settings, "launch", OWNER, print)
    make.record_verification(
        config, repository, backup.id, Verification(NOW, True, 12.5, "grid", (), "/health_check.php")
    )
    stored.read_contents(repository)
    make.record_verification(
        config,
        Stub(save=MagicMock(), all_snapshots=repository.all_snapshots),
        backup.id,
        Verification(NOW, False, 1, problems=("a table differs",)),
    )
    logs = [put(Path(f"binlog.00000{number}").absolute(), "log") for number in (1, 2)]
    mock(binary_logs, run_sql=lambda *_: "1-1-30", list_logs=lambda: logs, cluster_uuid=lambda: "cluster-1")
    mock(binary_logs, _logs_continue_from=MagicMock(side_effect=[False, True]))
    for _ in ("with a gap", "without a gap"):
        binary_logs.ship("shop-1", repository, notes)
    notes.failed("the store is full")
    with notes.try_lock("backup"), patch.object(notes, "remove"), notes.running(OWNER, print):
        put(out / "restic-snapshots.json", repository.run(["snapshots", "--json"]))

    mock(exchange, run_command=lambda *_: Stub(stdout=base64.b64encode(b"CREATE PROCEDURE tidy() DO 1;")))
    ask = MagicMock(side_effect=["procedure\ttidy\n", ""])
    exchange._save_definitions(ask, "", "main", out / "node/backup/definitions.sql")


@writer("260d6c55")
def metrics(out: Path) -> None:
    from trivet.node.services.metrics import details, readings, recorder
    from trivet.node.services.metrics.errors import Error
    from trivet.node.services.metrics.statements import Statement
    from trivet.node.services.metrics.transactions import Routes, Transaction

    stacks = zlib.compress(b"main;render 3\n", wbits=-zlib.MAX_WBITS)
    request = Transaction("0123abcd", "catalog", "/shoes", "", 200, 2.0, 0.5, 4096, period_seconds=0.01, stacks=stacks)
    with details.open_details(out / "node/details.sqlite") as database:
        database.add_request(request, NOW, notable=True)
        database.add_statements([Statement("SELECT ?", NOW, 1.5, 900, True)])
        database.add_error(Error("TypeError", "Cart.php:7", "no price", "#0 main"), NOW, request=request.id)

    proxies = [
        defaultdict(lambda: "1", pxname="public", svname="FRONTEND"),
        defaultdict(lambda: "1", pxname="web", svname="shop-1", status="UP"),
    ]
    redis = MagicMock()
    redis.return_value.__enter__.return_value.text.return_value = "".join(
        f"{name}:1\n" for name in readings.REDIS_METRICS
    )
    mock(readings, _stat=lambda which: proxies, RedisClient=redis, LEASE_FILE=out / "node/lease.json")
    mock(readings, run_sql=lambda *_: "".join(f"{name}\t1\n" for name in readings.DATABASE_METRICS))
    mock(readings, disks=lambda folders: {"/": Stub(free_mib=1, free_percent=1)})
    routes, send = Routes(), MagicMock(return_value={})
    routes.add(request)
    receiver = Stub(round=lambda review: ([], routes.samples()[1]))
    node = MagicMock(_config=node_config(out), _receiver=receiver, _settings=Stub(workers=8), _send=send)
    recorder.Recorder._round(node, int(NOW) + 15, [1])
    # Without values, which describe the machine that runs this script.
    series = {line.rsplit(" ", 2)[0] for line in zlib.decompress(send.call_args.args[0], 31).decode().splitlines()}
    put(out / "metric-series.txt", "".join(f"{line}\n" for line in sorted(series)))


@writer("260d6c55")
def solr(out: Path) -> None:
    from trivet.node.services.solr import cores, leader_lock

    mock(cores, status=lambda url: ([], {}), request=MagicMock())
    core = {"files": {"schema.xml": "PHNjaGVtYS8+"}, "properties": {"schema": "schema.xml"}}
    cores.configure(out / "volume/solr", "", Path(), {"main": core})
    shutil.rmtree(out / "volume/solr/main/conf")
    mock(leader_lock, HEARTBEAT_SECONDS=3600)
    leader_lock.LockCandidate(folder(out / "volume/solr-turns"), "shop-1").take()


@writer("a2ba64ba")
def inventory_additions(out: Path) -> None:
    from trivet.operations.backup_store import SECRETS_FILE, BackupStore

    environment = create_inventory(Path("shop").absolute(), metrics_enabled=True)
    BackupStore(f"rest:https://anna:{SECRET}@backup.example/", credentials={"KEY": SECRET}).write_secrets(environment)
    put(out / "shop" / SECRETS_FILE, Path("shop", SECRETS_FILE).read_text())
    render(Path("shop"), out, {"node/php-fpm/inventory.json": ("shop-1", "php_fpm", "inventory.json.j2")})


@writer("a2ba64ba")
def crons(out: Path) -> None:
    from trivet.node.services.application.cron.state import OPERATOR_PAUSE, CronState, CronStatus, LastRun

    state = CronState(folder(out / "volume/.trivet"))
    state.pauses.set(OPERATOR_PAUSE, OWNER, 60)
    state.set_status(CronStatus(NOW, {"tick": NOW - 60}, {"tick": 2}))
    state.set_last_run("tick", LastRun(int(NOW) // 60, "shop-1", NOW, 2))


@writer("a2ba64ba")
def previous_database(out: Path) -> None:
    from trivet.changes.load import previous

    swap = previous.Swap(("sales_order",), ("sales_order", "note"), "CREATE VIEW paid AS SELECT 'yes';")
    put(out / "database/trivet_previous.sql", previous.record("main__previous", swap))


@writer("a2ba64ba")
def magento_recipe(out: Path) -> None:
    from trivet.node.magento import deploy, inputs

    database = {"host": "127.0.0.1", "port": 3306, "path": "main", "username": "main", "password": SECRET}
    routes = {"https://shop.example/": {"primary": True, "upstream": "shop", "original_url": "https://{default}/"}}
    encoded = {"RELATIONSHIPS": {"database": [database]}, "ROUTES": routes, "VARIABLES": {}}
    variables = {name: base64.b64encode(json.dumps(value).encode()).decode() for name, value in encoded.items()}
    variables |= {"PROJECT_ENTROPY": SECRET, "APPLICATION_NAME": "shop", "LOCKS_DIR": "/srv/shared/locks"}
    ask = MagicMock(return_value="")
    mock(deploy.Database, ask=ask)
    mock(deploy, magento=MagicMock(), static=MagicMock(), _copy_built_files=MagicMock(), clear=MagicMock())
    folder(Path("app/etc"))
    deploy.deploy(inputs.Inputs({inputs.PREFIX + name: value for name, value in variables.items()}))
    shutil.copy("app/etc/env.php", out)
    _, installing, key, _ = (call.args[0] for call in ask.call_args_list)
    put(out / "database/trivet_installing.sql", f"{installing}\n")
    put(out / "database/trivet_key.sql", f"{key}\n")


@writer("a2ba64ba")
def recipe_project(out: Path) -> None:
    from trivet.changes.deploy.source import save_project_files
    from trivet.release.project import check

    source, product = Path("source"), "magento/product-community-edition"
    put(source / "composer.json", json.dumps({"require": {product: "2.4.8"}}))
    put(source / "composer.lock", json.dumps({"packages": [{"name": product, "version": "2.4.8"}]}))
    put(source / "app/etc/config.php", PROJECT["app/etc/config.php"])
    project = check(source, environment="production", domains=["shop.example"])
    save_project_files(Stub(directory=source), project, Stub(directory=out / "release"))


@writer("e1e01454")
def guard(out: Path) -> None:
    from trivet.node.services.guard import baseline, rule_set, store
    from trivet.node.services.guard.payments import Payments
    from trivet.node.services.guard.rule_set import Rule, RuleSet

    mock(store, DIRECTORY=Stub(default=folder(out / "node/guard")))
    with patch("os.urandom", lambda size: SECRET.encode().ljust(size)):
        password = rule_set.password_rule(SECRET, ("* /callback",))
    rules = (
        Rule(id="block-1", kind="block", networks=("198.51.100.0/24",), expires=NOW + 60, created=NOW, author="anna"),
        Rule(id="agent-1", kind="agent", agents=("TestBot",), enforce=False, reason="a note"),
        Rule(id="trust-1", kind="trust", networks=("2001:db8::/32",)),
        Rule(id="deny-1", kind="deny", routes=("POST /closed",)),
        Rule(id="payment", kind="limit", count=5, seconds=60),
        Rule(id="admin", kind="admin", networks=("203.0.113.7/32",)),
        Rule(id="maintenance", kind="maintenance", page="closed"),
        password,
    )
    store.save(RuleSet(environment="shop", version=1, changed=NOW, rules=rules))
    state = baseline.Baseline(checked=NOW, payments=vars(Payments().after({"1": 3}, NOW - 60).after({"1": 7}, NOW)))
    state.compare("main", {"administrator 1": baseline.Item("administrator", "anna", {"active"})}, NOW, is_first=False)
    baseline.save(folder(out / "volume/.trivet"), state)


@writer("e1e01454")
def site_password(out: Path) -> None:
    from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, new_inventory

    nodes, gateways = ([f"192.0.2.{first + number}" for number in range(3)] for first in (11, 21))
    request = InventoryRequest(EnvironmentKind.STAGING, "shop", nodes, gateways, ["shop.example"], site_password=SECRET)
    new_inventory(out / "shop", request)


@writer("3d679150")
def previews(out: Path) -> None:
    from trivet.operations import previews
    from trivet.push.preview_store import LIVE, Preview, PreviewStore

    store, commit, url = PreviewStore("shop", out / "grid/previews"), "c0ffee00" * 5, "https://pr-12.example/"
    preview = Preview(12, True, commit, "main", LIVE, f"Live at {url}", url, commit, "anna", True, f"Live at {url}")
    with store.lock(), store.open_log(preview.number) as log:
        store.save(replace(preview, key=SECRET.encode().hex().ljust(32, "0")))
        log.write("Opening application shop and its relationships\n")
        store.rate_limited_until = NOW + 60
    mock(previews, SECRETS_DIRECTORY=folder(out / "grid/webhook"), PullRequests=MagicMock())
    mock(previews, _load=lambda name: (Stub(name=name), Stub(repository="me/shop")))
    previews.connect("shop", SECRET)


@writer("3d679150")
def export_database(out: Path) -> None:
    from trivet.operations import export
    from trivet.push.settings import Project

    servers = ("load_environment", "require_backups", "Nodes", "connect_to_application", "scratch_image")
    mock(export, **{name: MagicMock() for name in (*servers, "scratch_database", "restore_backup")})
    mock(export, EXPORTS=out / "grid/exports", ACTIVITIES=Path("activities"))
    mock(export, get_backup=lambda *_: Stub(id="20261228-000000"))
    mock(export, write_database=lambda _server, _triggers, _rules, target, _log: target.write(b"DO 1;\n"))
    mock(export.LocalExports, _rules_file=b"like: magento\n")
    export.LocalExports(Project("shop", {"production": "shop"}, ()), "production", print).refresh()
    (out / "grid/exports/.shop.refresh.0").unlink()


@writer("3d679150")
def grown_inventory(out: Path) -> None:
    from trivet.changes.grow.inventory import add_nodes
    from trivet.changes.grow.plan import GrowRequest
    from trivet.changes.grow.planner import draft_plan
    from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, new_inventory

    request = InventoryRequest(EnvironmentKind.PRODUCTION, "shop", ["192.0.2.11"], (), ["shop.example"])
    environment = new_inventory(out / "shop", request)
    growth = GrowRequest(["192.0.2.12", "192.0.2.13"], ["192.0.2.21", "192.0.2.22", "192.0.2.23"])
    add_nodes(environment, draft_plan(environment, growth))


def write(commit: str, target: Path) -> None:
    """Run the writers of a commit in the current folder, and copy their output without secrets or local paths."""
    import trivet

    work = Path.cwd()
    assert Path(trivet.__file__).is_relative_to(work.parent), "the code of another commit was imported"
    local_names = re.compile(rf"\b{re.escape(socket.gethostname())}\b|{re.escape(sys.prefix)}".encode())
    with patch("time.time", lambda: NOW), patch("secrets.token_urlsafe", lambda size: f"{SECRET}-at-all"):
        for function in WRITERS[commit]:
            function(folder(work / "out"))
    shutil.copytree(work / "out", target, ignore=shutil.ignore_patterns(*UNWANTED))
    for path in filter(Path.is_file, target.rglob("*")):
        content = PRIVATE_KEY.sub(rb"\1" + SECRET.encode() + rb"\2", path.read_bytes())
        for local in (work / "out", work, work.parent):
            content = content.replace(bytes(local), b"")
        assert not local_names.search(content), f"{path} names this machine"
        path.write_bytes(content)


def write_with(revision: str, commit: str, target: Path) -> None:
    """Unpack a revision into a temporary folder, and run the writers of a commit with its code."""
    with tempfile.TemporaryDirectory() as name:
        archive = subprocess.check_output(["git", "archive", revision], cwd=STORED.parents[1])
        subprocess.run(["tar", "-x", "-C", name], input=archive, check=True)
        work = folder(Path(name, "work"))
        homes = {f"XDG_{kind}_HOME": f"{work}/{kind}" for kind in ("CACHE", "STATE")}
        homes["XDG_CONFIG_HOME"] = f"{work}/out/config"
        environment = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "PYTHONPATH": f"{name}/src:{name}", **homes}
        subprocess.run([sys.executable, STORED / "write.py", commit, target], cwd=work, env=environment, check=True)


def main(name: str) -> None:
    if (STORED / name).exists():
        sys.exit(f"{STORED / name} exists")
    if name in WRITERS:
        write_with(name, name, STORED / name)
    elif re.fullmatch(r"\d+\.\d+\.\d+", name):
        for commit in WRITERS:
            write_with("HEAD", commit, STORED / name / commit)
    else:
        sys.exit(f"{name} is neither a version nor a commit with writers in this script")


if __name__ == "__main__":
    if len(sys.argv) == 3:
        write(sys.argv[1], Path(sys.argv[2]))
    else:
        main(sys.argv[1])
