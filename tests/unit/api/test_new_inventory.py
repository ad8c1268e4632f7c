# SPDX-License-Identifier: GPL-3.0-or-later
"""A new inventory is valid when it is written, and is not written if the input is invalid."""

from __future__ import annotations

import base64
import os
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest
import yaml

from trivet.errors import InputError
from trivet.machines.ansible import load_environment
from trivet.machines.ansible.secrets import read_vault
from trivet.machines.ansible.settings import ansible_environment, ansible_executable
from trivet.machines.doctor import rules
from trivet.machines.lab.lab import _shared_variables
from trivet.machines.remote.observe import desired_state
from trivet.node.specs.backup import NO_BACKUPS
from trivet.node.status.assess import assess
from trivet.operations.backup_store import BackupStore
from trivet.operations.mail import relay_variables, store_password
from trivet.operations.new_inventory import EnvironmentKind, InventoryRequest, Shop, inventory_files, new_inventory
from trivet.release.runtime.mail import relay_address

pytestmark = pytest.mark.slow

THREE = InventoryRequest(
    EnvironmentKind.PRODUCTION,
    "shop",
    nodes=["node-1.example=10.0.0.11", "10.0.0.12", "2001:db8::13=10.0.0.13"],
    gateways=["10.0.0.21", "10.0.0.22", "10.0.0.23"],
    domains=["shop.example"],
    user="admin",
    port=2222,
    jump="bastion.example",
)


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    return tmp_path / "shop"


def test_inventory_loads_without_edits_or_links(folder: Path) -> None:
    new_inventory(folder, THREE)
    # Load it by name, from its parent directory.
    found = load_environment("shop")
    assert [(node.name, node.login, node.address) for node in found.nodes] == [
        ("shop-1", "admin@node-1.example", "10.0.0.11"),
        ("shop-2", "admin@10.0.0.12", "10.0.0.12"),
        ("shop-3", "admin@2001:db8::13", "10.0.0.13"),
    ]
    variables = found.nodes[0].variables
    assert (variables["ansible_port"], variables["ansible_ssh_common_args"]) == (2222, "-J bastion.example")
    assert variables["trivet_admin_networks"] == ["0.0.0.0/0", "::/0"]
    assert found.probe_contract == "magento" and variables["cache_enabled"] is True
    assert (found.name, found.branch) == ("shop", "production")
    assert not [path for path in folder.rglob("*") if path.is_symlink()]


def test_user_variables_override_shared_ones(folder: Path) -> None:
    new_inventory(folder, replace(THREE, variables={"trivet_admin_networks": ["192.0.2.0/24"]}))
    assert load_environment("shop").variables["trivet_admin_networks"] == ["192.0.2.0/24"]
    hosts = folder / "hosts.yml"
    hosts.write_text(hosts.read_text() + "  vars: {trivet_admin_networks: [198.51.100.0/24]}\n")
    settings = folder / "group_vars" / "all" / "environment.yml"
    settings.write_text(settings.read_text().replace("trivet_admin_networks: [", "other: ["))
    assert load_environment("shop").variables["trivet_admin_networks"] == ["198.51.100.0/24"]


def test_production_on_one_server_uses_its_own_address(folder: Path) -> None:
    found = new_inventory(folder, replace(THREE, nodes=["a.example=10.0.0.11"], gateways=[]))
    assert (found.gateways, found.public_addresses, found.lacks_redundancy) == ((), ("a.example",), True)
    assert found.variables["files_brick_on_root_filesystem"] is True


def test_integration_has_one_node_and_can_run_the_demo(folder: Path) -> None:
    one = replace(THREE, kind=EnvironmentKind.INTEGRATION, nodes=["10.0.0.11"], gateways=["10.0.0.21"], shop=Shop.DEMO)
    assert new_inventory(folder, one).probe_contract == "demo"


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ({"name": "my_shop"}, "no underscore|letters, digits and hyphens"),
        ({"nodes": ["10.0.0.11", "10.0.0.12"]}, "production requires 1 or 3 nodes, but 2 were given"),
        ({"nodes": ["10.0.0.11"]}, "production requires 1 gateway address or none, but 3 were given"),
        ({"gateways": []}, "production requires 3 gateway addresses, but 0 were given"),
        ({"kind": EnvironmentKind.INTEGRATION}, "integration requires 1 node, but 3 were given"),
        (
            {"nodes": ["node-1.example", "10.0.0.12", "10.0.0.13"]},
            "address of node-1.example is unknown",
        ),
        ({"nodes": ["10.0.0.11"] * 3}, "have the same address"),
        ({"gateways": ["10.0.0.11", "10.0.0.22", "10.0.0.23"]}, "both a gateway address and the address of shop-1"),
        ({"size": "7"}, "size"),
        ({"domains": ["no domain"]}, "^--domain"),
        ({"nodes": ["admin@10.0.0.11", "10.0.0.12", "10.0.0.13"]}, "use --node 10.0.0.11 --user admin"),
        ({"nodes": ["10.0.0.11:22", "10.0.0.12", "10.0.0.13"]}, "use --node 10.0.0.11 --port 22"),
        ({"gateways": ["10.0.0.21/24", "10.0.0.22", "10.0.0.23"]}, "^--gateway .* use --gateway 10.0.0.21$"),
    ],
)
def test_writes_nothing_for_invalid_input(wrong: dict[str, object], message: str, folder: Path) -> None:
    with pytest.raises(InputError, match=message):
        # Use a relative path, as users do.
        new_inventory(Path(folder.name), replace(THREE, **wrong))
    assert not folder.exists() and not list(folder.parent.glob(".shop*"))


def test_normalizes_whitespace_and_case() -> None:
    typed = replace(THREE, nodes=["10.0.0.11 ", " 10.0.0.12", "a = 10.0.0.13"], domains=[" Shop.Example.com"])
    found = new_inventory(Path("shop"), typed)
    assert [node.ssh_host for node in found.nodes] == ["10.0.0.11", "10.0.0.12", "a"]
    assert found.variables["trivet_domains"] == ["shop.example.com"]


def test_does_not_overwrite_an_existing_directory(folder: Path) -> None:
    folder.mkdir()
    (folder / "mine").touch()
    with pytest.raises(InputError, match="nothing was written"):
        new_inventory(folder, THREE)
    assert [path.name for path in folder.iterdir()] == ["mine"]


def test_writes_the_mail_relay_and_its_password(folder: Path) -> None:
    given = relay_variables("mail.example.com:465", "shop")
    environment = new_inventory(folder, replace(THREE, variables=given))
    path = store_password(environment, "s3:cret")
    assert path.read_text().startswith("$ANSIBLE_VAULT;") and path.stat().st_mode & 0o077 == 0
    found = load_environment("shop").variables
    assert relay_address(found) == ("mail.example.com", 465)
    assert (found["base_mail_relay_user"], str(found["base_mail_relay_password"])) == ("shop", "s3:cret")


@pytest.mark.parametrize(
    ("server", "user"),
    [("mail example", ""), ("mail:smtp", ""), ("mail:0", ""), ("mail:70000", ""), ("-x", ""), ("", "shop")],
)
def test_rejects_an_invalid_relay(server: str, user: str) -> None:
    with pytest.raises(InputError):
        relay_variables(server, user)


def test_writes_no_mail_variables_without_a_relay() -> None:
    assert relay_variables("") == {}
    assert relay_variables("mail.example.com") == {"base_mail_relay_host": "mail.example.com"}


def test_balancer_replaces_gateway_addresses(folder: Path) -> None:
    behind = replace(THREE, gateways=[], balancers=[" 203.0.113.5"], balancer_networks=["10.0.0.0/29"])
    for wrong, why in (
        (replace(behind, gateways=THREE.gateways), "--gateway and --balancer are mutually exclusive"),
        (replace(behind, balancer_networks=[]), "must be used together"),
        (replace(behind, balancer_networks=["0.0.0.0/0"]), "must not contain"),
    ):
        with pytest.raises(InputError, match=why):
            new_inventory(folder, wrong)
    found = new_inventory(folder, behind)
    assert (found.gateways, found.public_addresses) == ((), ("203.0.113.5",))
    assert found.balancer and found.balancer.networks == ("10.0.0.0/29",)


@pytest.mark.parametrize("password", ["Xy{#k9#}z", "p{{7}}q", "a{{b", "a{%b", "a{#b", "{% endraw %}'\"\\ ä", "012"])
def test_ansible_reads_the_mail_password_literally(folder: Path, password: str) -> None:
    environment = new_inventory(folder, replace(THREE, variables=relay_variables("mail.example", "shop")))
    path = store_password(environment, password)
    assert str(path.relative_to(environment.inventory)) in (folder / ".gitignore").read_text()
    assert read_vault(path)["base_mail_relay_password"] == password
    words = ["shop-1", "-i", str(folder), "-m", "debug", "-a", "msg=is:{{base_mail_relay_password|b64encode}}"]
    result = subprocess.run(
        [ansible_executable("ansible"), *words],
        env={**os.environ, **ansible_environment()},
        capture_output=True,
        text=True,
    )
    assert f"is:{base64.b64encode(password.encode()).decode()}" in result.stdout, result.stdout + result.stderr


def test_backup_repository_enables_backups_and_encrypts_its_secrets(folder: Path) -> None:
    keys = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "top-secret"}
    stores = {
        "s3": replace(BackupStore.parse("s3:https://s3.example/bucket"), credentials=keys),
        "rest": BackupStore.parse("rest:https://shop:top-secret@store.example/"),
        "machine": BackupStore.parse("store.example=10.0.0.40"),
    }
    for name, store in stores.items():
        found = new_inventory(folder / name, replace(THREE, backup=store))
        assert found.variables["backup_enabled"] is True and not found.lacks_backups
        assert found.variables.get("backup_repository", "") == store.repository
        assert found.variables.get("backup_variables", {}) == store.credentials
        assert [node.name for node in found.machines] == ["shop-1", "shop-2", "shop-3"]
        assert not [key for key in _shared_variables(found) if key.startswith("backup_")]
    assert not [path for path in folder.rglob("*") if path.is_file() and "top-secret" in path.read_text()]
    assert "trivet_backup:" in (folder / "machine/hosts.yml").read_text()
    with pytest.raises(InputError, match="one of the nodes"):
        new_inventory(folder / "node", replace(THREE, backup=BackupStore.parse("10.0.0.12")))


def test_doctor_and_status_note_a_production_without_backups(folder: Path) -> None:
    found = new_inventory(folder, THREE)
    assert [(item.reason, item.stops) for item in rules.check_backups(rules.Site(found))] == [(NO_BACKUPS, False)]
    assert NO_BACKUPS in [item.reason for item in assess(desired_state(found), {}).notes]
    assert not new_inventory(folder.with_name("staging"), replace(THREE, kind=EnvironmentKind.STAGING)).lacks_backups


@pytest.mark.parametrize("kind", EnvironmentKind)
def test_only_production_may_be_indexed(kind: EnvironmentKind) -> None:
    files = inventory_files(replace(THREE, kind=kind))
    expected = None if kind is EnvironmentKind.PRODUCTION else True
    assert yaml.safe_load(files["group_vars/all/environment.yml"]).get("trivet_noindex") is expected
    assert "site_password" not in "".join(files.values())


def test_site_password_is_encrypted_and_not_for_production(folder: Path) -> None:
    password = "p{{7}}q ä 'visitors'"
    with pytest.raises(InputError, match="production"):
        replace(THREE, site_password=password)
    request = replace(THREE, kind=EnvironmentKind.STAGING, site_password=password)
    found = new_inventory(folder, request)
    assert str(found.variables["haproxy_site_password"]) == password and found.variables["trivet_noindex"] is True
    assert "/group_vars/all/site_password.yml\n" in (folder / ".gitignore").read_text()
    texts = [repr(request), *(path.read_text() for path in folder.rglob("*") if path.is_file())]
    assert not [text for text in texts if "'visitors" in text]
