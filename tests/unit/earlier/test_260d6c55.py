# SPDX-License-Identifier: GPL-3.0-or-later
"""The current readers return the values that commit 260d6c55 stored."""

from __future__ import annotations

import argparse
import gzip
import hashlib
import importlib
import json
import re
import runpy
import shutil
import sys
from collections import defaultdict
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace as Stub
from unittest.mock import MagicMock

import pytest

from tests.unit.earlier.fixtures import GENERATED_SECRET, NOW, OWNER, SECRET, data, is_whole, lines, opens
from trivet.branches import certificate, release_cache
from trivet.branches.grid_hosts import GridHosts
from trivet.branches.state import Registry
from trivet.changes.deploy.compose import compose
from trivet.changes.deploy.plan import DeployPlan, DeployProgress, DeployStep
from trivet.changes.deploy.source import Source
from trivet.changes.report.write import write_report
from trivet.changes.rollout.progress import Progress
from trivet.changes.scaling.record import WebNodeRecord
from trivet.chaos import record, table
from trivet.console_backend.audit import Audit
from trivet.console_backend.credentials import Credentials
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.secrets import check_secrets
from trivet.machines.ansible.variables import variables_of
from trivet.machines.lab.state import LabState
from trivet.machines.providers.hetzner import folder as hetzner
from trivet.machines.providers.hetzner.settings import Settings as HetznerSettings
from trivet.model.grid import SINGLE_MACHINE
from trivet.node.agent import heal, journal
from trivet.node.agent.events import EventJournal
from trivet.node.agent.lease import VoteFile
from trivet.node.common.command import run_command
from trivet.node.common.flag_files import Flag, FlagFiles
from trivet.node.health.config import NodeConfig
from trivet.node.health.external import Deadline
from trivet.node.services.acme import collect as acme_collect
from trivet.node.services.acme import lego, renew
from trivet.node.services.application import generated, mount_overlay, releases, static
from trivet.node.services.application.cron.state import CronState
from trivet.node.services.application.instance import Mount
from trivet.node.services.application.upgrade import forecast, stamp
from trivet.node.services.backup import collect as backup_collect
from trivet.node.services.backup import exchange, restore
from trivet.node.services.backup import settings as backup_settings
from trivet.node.services.backup import stored as catalogue
from trivet.node.services.backup.repository import Repository as BackupStore
from trivet.node.services.backup.shared_state import BackupState
from trivet.node.services.cache import settings as cache_settings
from trivet.node.services.database import ages
from trivet.node.services.database import command as database
from trivet.node.services.dns import settings as dns_settings
from trivet.node.services.files.collect import read_mark
from trivet.node.services.gateway import collect as gateway
from trivet.node.services.host import collect as host
from trivet.node.services.metrics import collect as metrics_collect
from trivet.node.services.metrics import details, readings, recorder
from trivet.node.services.metrics import settings as metrics_settings
from trivet.node.services.metrics.transactions import Routes, Transaction
from trivet.node.services.rabbitmq import cluster as rabbitmq
from trivet.node.services.solr import collect as solr_collect
from trivet.node.services.solr import cores, leader_lock
from trivet.node.specs import edge
from trivet.paths import collection_root
from trivet.push import activity
from trivet.push.settings import read_settings
from trivet.release.build import Store, sbom, verbatim

BACKUP = "20261228-000000"
INSTANCE = ("node/node.json", "volume/.trivet/current.json", "volume/.trivet/instances")


def node(stored: Path) -> NodeConfig:
    settings = {"files_mount": str(stored / "volume")}
    return NodeConfig.from_mapping(data(stored / "node/node.json") | {"settings": settings})


@opens("shop", "config")
def test_inventory_of_self_managed_machines(stored, caplog) -> None:
    environment = load_environment(str(stored / "shop"))
    check_secrets(environment)
    assert [item.address for item in environment.nodes] == ["192.0.2.11", "192.0.2.12", "192.0.2.13"]
    assert environment.gateways == ("192.0.2.21", "192.0.2.22", "192.0.2.23")
    assert environment.application.name == "magento"
    assert [item.name for item in environment.edges] == ["shop-edge"]
    assert environment.variables["edge_origin_addresses"] == ["192.0.2.21"]
    assert environment.variables["base_mail_relay_password"] == SECRET
    assert environment.variables["trivet_secrets"]["backup_password"] == GENERATED_SECRET
    assert variables_of(environment) == {"env:PHONE": "0612345670", "env:KEY": SECRET}
    assert [(item.name, item.progress) for item in WebNodeRecord(environment).hosts] == [("shop-web-1", "serving")]
    assert caplog.messages == []


@opens("rented", "config")
def test_hetzner_inventory(stored, monkeypatch) -> None:
    monkeypatch.setenv("HCLOUD_ENDPOINT", "http://127.0.0.1")
    environment, folder = load_environment(str(stored / "rented")), hetzner.InventoryFiles(stored / "rented")
    settings = HetznerSettings.of(environment)
    assert (settings.id, settings.location, settings.server_type("6")) == ("t0123", "fsn1", "ccx13")
    assert environment.variables["trivet_balancer_networks"] == ["10.0.0.5/32"]
    assert (environment.variables["ansible_host"], environment.nodes[0].address) == ("203.0.113.11", "10.0.0.11")
    assert folder.token() == "-".join([SECRET] * 3)
    assert folder.has_host_key("203.0.113.11") and folder.has_node("rented-1")
    key = Path(environment.variables["ansible_ssh_private_key_file"])
    assert key.is_file() and hetzner.public_key(key).startswith("ssh-ed25519 ")


@opens("grid/shop", "config", "shop/group_vars/all/secrets.yml")
def test_inventory_on_the_grid_machine(stored) -> None:
    shutil.copytree(stored / "shop/group_vars", stored / "grid/shop/group_vars")
    environment = load_environment(str(stored / "grid/shop"))
    assert [item.name for item in environment.nodes] == ["shop-1", "shop-2", "shop-3"]
    assert variables_of(environment) == {"env:PHONE": "0612345670", "env:KEY": SECRET}


@opens("labs/old/lab.json", "labs/old/inventory")
def test_lab(stored) -> None:
    assert is_whole(LabState.load("old"), stored / "labs/old/lab.json")
    environment = load_environment(str(stored / "labs/old/inventory"))
    assert [(item.name, item.address) for item in environment.nodes] == [("old-1", "10.86.2.11")]
    assert environment.variables["trivet_projects"]["shop"]["branches"] == {"production": "old"}


@opens("labs/old/chaos.json", "labs/old/scenarios.json")
def test_chaos_records(stored) -> None:
    lab = stored / "labs/old"
    assert record.FaultRecord(lab).load() == ("kill-nginx", record.Targets(("old-1",), ("old-2",)))
    rows = [row.to_dict() for row in table.read_rows(lab / "scenarios.json")]
    assert is_whole({"lab": "old", "rows": rows}, lab / "scenarios.json")


@opens("derived-keys.json")
def test_secrets_derive_the_same_keys(stored, monkeypatch) -> None:
    helpers = "ansible_collections.trivet.commerce.plugins.plugin_utils.source"
    monkeypatch.setitem(sys.modules, helpers, Stub(module=importlib.import_module))

    def ansible_filter(name):
        return runpy.run_path(str(collection_root() / "plugins/filter" / f"{name}.py"))[name]

    assert data(stored / "derived-keys.json") == {
        "acme": ansible_filter("acme_account")(SECRET)["thumbprint"],
        "edge": hashlib.sha256(ansible_filter("edge_link")(SECRET).encode()).hexdigest(),
        "mesh": ansible_filter("mesh_keys")("shop-1", GENERATED_SECRET)["public"],
    }


@opens("node/node.json", "node/heal.json", "edge/node.json")
def test_agent_settings(stored) -> None:
    config = NodeConfig.load(stored / "node/node.json")
    assert (config.name, config.address, config.domain) == ("shop-1", "192.0.2.11", "shop.example")
    assert (len(config.members), len(config.gateways), config.edges) == (3, 3, ("shop-edge",))
    assert config.redis_password == GENERATED_SECRET and config.heals and config.terms[edge.ENABLED]
    healer = heal.Settings.from_mapping(data(stored / "node/heal.json"))
    assert (healer.secret, healer.pulse_seconds, healer.look_seconds) == (GENERATED_SECRET, 5, 60)
    on_edge = NodeConfig.load(stored / "edge/node.json")
    assert (on_edge.name, [member.name for member in on_edge.members]) == ("shop-edge", ["shop-1", "shop-2", "shop-3"])


@opens("node/acme.json", "node/cache.json", "node/dns.json", "node/metrics.json", "node/backup.json")
def test_service_settings(stored, monkeypatch) -> None:
    modules = {"acme": lego, "cache": cache_settings, "dns": dns_settings, "metrics": metrics_settings}
    for name, module in modules.items():
        path = stored / "node" / f"{name}.json"
        monkeypatch.setattr(module, "SETTINGS_FILE", Stub(default=path))
        assert is_whole((lego.Order if module is lego else module.Settings).load(), path), name
    assert is_whole(backup_settings.load(stored / "node/backup.json"), stored / "node/backup.json")


@opens("node/redis")
def test_redis_settings(stored) -> None:
    program = runpy.run_path(str(collection_root() / "roles/redis/files/redis-node"))
    redis = program["Node"](data(stored / "node/redis/node.json"))
    assert (redis.peers, redis.instances["session"]["port"]) == (["192.0.2.12", "192.0.2.13"], 6390)
    assert redis.sentinel_settings["quorum"] == 2


@opens("grid/projects.json")
def test_grid_settings(stored) -> None:
    settings = read_settings(stored / "grid/projects.json")
    shop = settings.projects["shop"]
    assert (shop.branches, shop.pushers, shop.roles) == ({"production": "shop"}, ("anna",), {"anna": {"*": "admin"}})
    assert settings.console == "https://console.integration.internal:443" and settings.approval
    assert (settings.openid.issuer, settings.machines.name) == ("https://login.example", "shop-grid")


@opens("grid/environments", "grid/members")
def test_branch_environments(stored) -> None:
    (path,) = stored.glob("grid/environments/*")
    assert is_whole(Registry(path.parent).get("shop", "main"), path)
    assert GridHosts(SINGLE_MACHINE, stored / "grid").evacuated() == ["shop-grid-2"]


@opens("grid/credentials")
@pytest.mark.parametrize("kind", ["link", "session", "token", "passkey"])
def test_console_credentials(stored, kind) -> None:
    credential = Credentials(stored / "grid/credentials").find(f"{SECRET}-{kind}")
    assert (credential.kind, credential.person) == (kind, "anna")
    assert is_whole(credential, stored / "grid/credentials" / f"{credential.id}.json")


@opens("grid/audit", "grid/activities")
def test_audit_and_activities(stored) -> None:
    anna = Stub(person="anna", projects={"shop": None}, has_role=lambda role, project: False)
    (line,) = Audit(stored / "grid/audit").read(anna)["audit"]
    assert (line["by"], line["token"], line["what"]) == ("anna", "ci", "backup")
    folder = stored / "grid/activities"
    assert is_whole(activity.find(folder, line["activity"]), folder / f"{line['activity']}.json")
    assert activity.read_log(folder, line["activity"]) == "The backup is complete.\n"


@opens("node/acme.json", "node/state/acme.json", "volume/.trivet/acme.json", "grid/router")
def test_certificates_are_not_ordered_again(stored, monkeypatch) -> None:
    monkeypatch.setattr(renew, "obtain", lambda order: pytest.fail("a certificate was ordered"))
    monkeypatch.setattr(lego, "SETTINGS_FILE", Stub(default=stored / "node/acme.json"))
    for path in (stored / "volume/.trivet/acme.json", stored / "grid/router/acme.json"):
        assert is_whole(renew.renew(path, lego.Order.load(), retry=True), path)
    monkeypatch.setattr(acme_collect, "STATE_FILE", Stub(default=stored / "node/state/acme.json"))
    assert acme_collect.collect(None, None).looked == NOW
    monkeypatch.setattr(certificate, "ACCOUNT_KEY_FILE", stored / "grid/router/account.key")
    assert SECRET in certificate._account_key()


@opens("grid/releases")
def test_release(stored) -> None:
    store = Store(stored / "grid/releases")
    release = store.get(store.newest("shop-000000000000"))
    assert is_whole(release.manifest, release.directory / "release.json") and release.application == "shop"
    assert "app/pub/static" in release_cache._mount_points_of(release)
    parts = json.loads(sbom.copy_for_release(release.parts.read_text(), "shop-111111111111", "1" * 40))
    assert parts["metadata"]["component"]["name"] == "shop-111111111111" and len(parts["components"]) == 2
    sources = data(release.directory / "sources.json")
    ((template, entry),) = sources["verbatim"].items()
    edited = verbatim.Sources(sources["rest"], {template: "100644 " + "0" * 40})
    assert verbatim.find_base_release(edited, store) == (release, {template: entry.split()[1]})


@opens(*INSTANCE, "shop", "config", "grid/releases")
def test_instance_and_its_redeploy_have_the_same_directories_and_passwords(stored) -> None:
    served = releases.Store(node(stored)).recorded()
    assert is_whole(served, stored / "volume/.trivet/instances" / f"{served.name}.json")
    environment, source = load_environment(str(stored / "shop")), Source.built(served.release)
    with source.opened(environment, print) as opened:
        again = compose(environment, opened.project, opened.application, source.releases["shop"], source.directory, {})
    for name in ("MAGENTO_CLOUD_PROJECT_ENTROPY", "MAGENTO_CLOUD_RELATIONSHIPS"):
        assert again.instance.environment[name] == served.environment[name]
    assert Mount("/srv/shared/shop/var", "/app/var", shared=True) in set(served.mounts) & set(again.instance.mounts)


@opens(*INSTANCE, "grid/releases/*/archive.tar.zst", "database/trivet_setup.sql")
def test_release_archive_unpacks_and_matches_the_setup_row(stored, tmp_path, monkeypatch) -> None:
    volume = releases.Store(node(stored))
    served = volume.recorded()
    with (stored / "grid/releases" / served.release / "archive.tar.zst").open("rb") as archive:
        volume.receive(served.release, served.archive_sha256, archive)
    monkeypatch.setattr(releases, "RELEASES", Stub(default=tmp_path / "code"))
    monkeypatch.setattr(releases, "run_command", lambda argv, seconds: argv[0] == "sync" or run_command(argv, seconds))
    assert releases.unpack(volume, served.release, served.archive_sha256)
    flag, value = re.findall("'(.*?)'", (stored / "database/trivet_setup.sql").read_text())
    shop = Stub(table=str, ask=lambda query: f"{value}\n" if f"'{flag}'" in query else "")
    assert stamp.matches(Stub(code=tmp_path / "code" / served.release / "app"), shop)


@opens(*INSTANCE, "volume/.trivet/generated")
def test_generated_files(stored, tmp_path, monkeypatch) -> None:
    volume = releases.Store(node(stored))
    monkeypatch.setattr(generated, "directory_of", lambda instance: tmp_path)
    monkeypatch.setattr(generated, "mounts_of", lambda instance: [Stub(source=str(tmp_path / "static"))])
    monkeypatch.setattr(generated, "_empty", lambda instance: None)
    monkeypatch.setattr(
        generated, "run_command", lambda argv, seconds: run_command([*argv, "--no-same-owner"], seconds)
    )
    assert generated.fetch(volume.recorded(), volume)
    assert (tmp_path / "static/deployed_version.txt").read_text() == "1798416000"


@opens("node/instance")
def test_static_content_sources_and_schema_additions(stored, monkeypatch) -> None:
    folder = stored / "node/instance"
    assert (folder / generated.COMPLETE).exists()
    monkeypatch.setattr(generated, "directory_of", lambda instance: folder)
    assert is_whole(static._read_sources(None), folder / ".made-of")
    shop, statements = forecast._read_plan(Stub(directory=folder, name="shop"))
    assert is_whole({"database": shop, "statements": statements}, folder / "additions.json")


@opens("node/node.json", "node/views", "volume/.trivet/replaced")
def test_changes_of_a_deploy_hook_are_undone(stored, tmp_path, monkeypatch) -> None:
    mount, volume = tmp_path / "mount", releases.Store(node(stored))
    (mount / "private").mkdir(mode=0o700, parents=True)
    for name in ("changed.txt", "new.txt", "private/kept.txt"):
        (mount / name).write_text("after\n")
    monkeypatch.setattr("os.chown", MagicMock())
    monkeypatch.setattr(mount_overlay, "OVERLAYS", stored / "node/views")
    monkeypatch.setattr(mount_overlay, "_mount", MagicMock())
    monkeypatch.setattr(mount_overlay, "_merge", merge := MagicMock())
    instance = Stub(name="shop", mounts=[Mount(str(mount), "/app/var", shared=True)])
    mount_overlay.publish(instance, volume)
    assert merge.return_value.apply.call_args.args[0].since == NOW
    mount_overlay.revert(instance, volume)
    restored = {path.name: path.read_text() for path in mount.rglob("*.txt")}
    assert restored == {"changed.txt": "before\n", "kept.txt": "before\n"}
    assert (mount / "private").stat().st_mode & 0o777 == 0o755


@opens("node/journals")
def test_journals(stored, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(journal, "JOURNAL_DIRECTORY", stored / "node/journals")
    deploy, resize = (journal.run_read(argparse.Namespace(id=name), {})["lines"] for name in ("deploy", "resize"))
    assert (deploy, resize) == (
        lines(stored / "node/journals/deploy.jsonl"),
        lines(stored / "node/journals/resize.jsonl"),
    )
    assert journal.summary("resize", resize)["state"] == "halted" and journal._stop_requester("resize") == OWNER
    assert Progress.of(resize).touched == ("node-2", "node-3")
    plan = DeployPlan.from_dict(deploy[0]["plan"])
    assert plan.instance == "shop-0123456789ab-01234567"
    assert DeployProgress.of(deploy).remaining(plan.steps)[:3] == [
        DeployStep.HOLD,
        DeployStep.SWITCH,
        DeployStep.RELEASE,
    ]
    for records, error in ((deploy, "the node does not respond"), (resize, "the node does not start")):
        assert error in write_report(records, tmp_path, probe=None).html.read_text()


@opens("node/lease.json", "node/drain", "node/events", "node/pending-restart")
def test_lease_flags_and_events(stored) -> None:
    lease = VoteFile(stored / "node/lease.json")
    assert (lease.vote()["purpose"], lease.vote()["mode"]) == ("backup", "no-change")
    assert lease.release(OWNER) and lease.vote()["owner"] == "shop-2"
    assert FlagFiles(stored / "node/drain").get("web") == Flag(OWNER, NOW, NOW + 60)
    assert list(EventJournal(stored / "node/events").read()) == lines(stored / "node/events/events.jsonl")
    (pending,) = host.read_pending_markers({"restart": stored / "node/pending-restart"})
    assert (pending.service, pending.since, pending.reason) == ("database", NOW, "changed: /etc/mysql/trivet.cnf")


@opens("volume/write-mark", "node/rabbitmq")
def test_volume_and_rabbitmq_markers(stored) -> None:
    assert read_mark(stored / "volume/write-mark") == NOW
    assert rabbitmq.Member("shop-1", [], stored / "node/rabbitmq").marked


@opens("volume/.trivet/cron*")
def test_cron_state(stored) -> None:
    state, minute = CronState(stored / "volume/.trivet"), int(NOW) // 60
    assert (state.holder(), state.paused_by(), state.done(minute + 10)) == ("shop-1", OWNER, minute)
    assert not state.claim("tick", minute, "shop-2")


@opens("node/run")
def test_state_that_survives_an_agent_update(stored, monkeypatch) -> None:
    run = stored / "node/run"
    assert is_whole(heal.load_incidents(run / "heal-memory.json"), run / "heal-memory.json")
    release = gateway.read_switchover_flags(run / "handover.json")["releases"]["192.0.2.21"]
    assert (release.owner, release.expires) == (OWNER, NOW + 60)
    monkeypatch.setattr(ages, "CLIENTS_FILE", run / "database-clients.json")
    monkeypatch.setattr(ages, "time", Stub(monotonic=lambda: 200.0))
    assert ages.connection_ages([Stub(number=7, host="192.0.2.11:40000", seconds=0)]) == [130]
    monkeypatch.setattr(database, "POSITION_FILE", run / "galera-position.json")
    monkeypatch.setattr(database, "fingerprint", lambda directory: [[1, 2]])
    assert database.recovered_position() == ("0c7d7e2a-fffb-11f1-94f0-02d79653cb84", 26)
    for module, path in ((metrics_collect, run / "metrics.json"), (solr_collect, run / "solr.json")):
        monkeypatch.setattr(module, "STATE_FILE", Stub(default=path))
        assert is_whole(module.collect(None, None), path)


@opens("restic-snapshots.json", "node/backup/known", "node/backup.json")
def test_backup_repository(stored, monkeypatch) -> None:
    def restic(argv):
        snapshots = data(stored / "restic-snapshots.json")
        if argv[0] == "list":
            return " ".join(item["id"] for item in snapshots)
        tags = set(argv[-1].split(",")) if "--tag" in argv else set()
        return json.dumps([item for item in snapshots if tags <= set(item["tags"]) and item["hostname"] in argv])

    store = BackupStore(backup_settings.load(stored / "node/backup.json"))
    monkeypatch.setattr(store, "run", restic)
    monkeypatch.setattr(catalogue, "CACHE_DIRECTORY", known := stored / "node/backup/known")
    backup = catalogue.find_backup(store, "launch")
    assert is_whole(replace(backup, manifest="", proof=None), known / f"{backup.manifest}.json")
    assert is_whole(backup.proof, known / f"{store.snapshots(part='proof')[0].id}.json") and backup.proven
    assert [item.tags["node"] for item in restore._log_snapshots(None, store, backup, NOW)] == ["shop-1"]


@opens("node/node.json", "node/backup.json", "volume/.trivet/backup")
def test_backup_shared_state(stored, monkeypatch) -> None:
    monkeypatch.setattr(backup_collect, "load", lambda: backup_settings.load(stored / "node/backup.json"))
    monkeypatch.setattr(backup_collect, "flags", dict)
    facts, notes = backup_collect.collect(node(stored), Deadline(60)), BackupState(node(stored))
    assert (facts.last, facts.proven, facts.unproven) == (BACKUP, BACKUP, BACKUP)
    assert (facts.unreplicated, facts.proof_seconds, facts.problems) == (("main.log",), 12.5, ("a table differs",))
    assert (facts.failure, facts.log_at, facts.running_on) == ("the store is full", NOW, "shop-1")
    assert notes.has_log_gap() and notes.is_retry_delayed() and notes.lock_holder("backup") == "shop-1"


@opens("node/backup/definitions.sql")
def test_definitions_of_a_restored_database(stored, monkeypatch) -> None:
    monkeypatch.setattr(exchange, "load_dump", MagicMock())
    monkeypatch.setattr(exchange, "query_live", lambda query: "")
    assert exchange._create_definitions("main", stored / "node/backup/definitions.sql") == ["procedure tidy"]


@opens("node/details.sqlite")
def test_metrics_details(stored) -> None:
    with details.open_details(stored / "node/details.sqlite") as rows:
        (request,), (statement,), (error,) = rows.requests("catalog", 0), rows.statements(0, NOW), rows.errors(0)
        assert rows.profile("route", "catalog", 0) == {"requests": 1, "stacks": {"main;render": 30}}
    assert (request["id"], request["path"], request["seconds"]) == ("0123abcd", "/shoes", 2.0)
    assert (statement["text"], statement["rows_examined"]) == ("SELECT ?", 900)
    assert (error["kind"], error["message"], error["request"]) == ("TypeError", "no price", "0123abcd")


@opens("metric-series.txt", "node/node.json")
def test_recorder_continues_the_stored_series(stored, monkeypatch) -> None:
    proxies = [{"pxname": "public", "svname": "FRONTEND"}, {"pxname": "web", "svname": "shop-1", "status": "UP"}]
    redis = MagicMock()
    redis.return_value.__enter__.return_value.text.return_value = "".join(
        f"{name}:1\n" for name in readings.REDIS_METRICS
    )
    monkeypatch.setattr(readings, "RedisClient", redis)
    monkeypatch.setattr(readings, "_stat", lambda which: [defaultdict(lambda: "1", row) for row in proxies])
    monkeypatch.setattr(readings, "run_sql", lambda *_: "".join(f"{name}\t1\n" for name in readings.DATABASE_METRICS))
    monkeypatch.setattr(readings, "disks", lambda folders: {"/": Stub(free_mib=1, free_percent=1)})
    monkeypatch.setattr(readings, "LEASE_FILE", stored / "no-lease")
    monkeypatch.setattr(readings, "_guard", lambda config: [])
    routes = Routes()
    routes.add(Transaction("0123abcd", "catalog", "/shoes", "", 200, 2.0, 0.5, 4096))
    receiver, send = Stub(round=lambda review: ([], routes.samples()[1])), MagicMock(return_value={})
    state = MagicMock(_config=node(stored), _receiver=receiver, _settings=Stub(workers=8), _send=send)
    recorder.Recorder._round(state, int(NOW) + 15, [1])
    series = {line.rsplit(" ", 2)[0] for line in gzip.decompress(send.call_args.args[0]).decode().splitlines()}
    assert set((stored / "metric-series.txt").read_text().splitlines()) <= series


@opens("volume/solr", "volume/solr-turns")
def test_solr(stored, monkeypatch) -> None:
    monkeypatch.setattr(cores, "status", lambda url: (["main"], {}))
    monkeypatch.setattr(cores, "request", lambda *_, **__: pytest.fail("the unchanged core was configured again"))
    core = {"files": {"schema.xml": "PHNjaGVtYS8+"}, "properties": {"schema": "schema.xml"}}
    assert cores.configure(stored / "volume/solr", "", Path(), {"main": core}) == []
    monkeypatch.setattr(leader_lock, "LeaderLock", lambda folder, number, name: number)
    assert [leader_lock.LockCandidate(stored / "volume/solr-turns", name).take() for name in ("shop-2", "shop-1")] == [
        None,
        2,
    ]
