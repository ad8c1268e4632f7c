# SPDX-License-Identifier: GPL-3.0-or-later
"""Package sources in the inventory: validation, pinned keys, and copies of the inventory."""

from __future__ import annotations

import base64
import re
import subprocess
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from tests.package_repository import create_key, serve_directory
from tests.unit.collection.test_grid_lookups import lookup
from tests.unit.model.test_environment import listing
from trivet.changes.rollout.plan import Refusal
from trivet.changes.rollout.service_hooks import Upgrade
from trivet.changes.rollout.services.database import check_upgrade
from trivet.containers import image
from trivet.errors import InputError
from trivet.machines.lab.lab import _shared_variables
from trivet.machines.scratch import scratch_image
from trivet.model import Environment
from trivet.model.package_sources import PHP_VERSIONS, PackageSource, apt_paths, php_source
from trivet.model.signing_key import read_keys
from trivet.node.services.host.collect import key_expiries
from trivet.node.specs.debian import BOOKWORM, TRIXIE
from trivet.node.specs.registry import differences

OTHER = "AB" * 20


@pytest.fixture(scope="module")
def inventory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A directory with ``key.asc``, and ``expiring/key.asc``, which expires in ten days."""
    folder = tmp_path_factory.mktemp("keys")
    (folder / "fingerprint").write_text(create_key(folder / "gnupg"))
    (folder / "expiring" / "fingerprint").write_text(create_key(folder / "expiring" / "gnupg", "10d"))
    return folder


def setting(folder: Path, **overrides: Any) -> dict[str, Any]:
    fingerprint = (folder / "fingerprint").read_text()
    return {"address": "https://apt.example/php", "key_file": "key.asc", "fingerprint": fingerprint, **overrides}


def source_of(folder: Path) -> PackageSource:
    source = php_source({"php_source": setting(folder)}, folder)
    assert source
    return source


def load(inventory: Path, **variables: Any) -> Environment:
    return Environment.from_inventory(listing(**variables), inventory)


def test_sources_are_off_by_default(inventory: Path) -> None:
    environment = load(inventory)
    assert (environment.php_source, environment.database_source) == (None, None)


def test_presets_are_loaded_without_a_download(inventory: Path) -> None:
    environment = load(inventory, php_source="sury", database_source="mariadb", database_series=12.3)
    assert environment.php_source and environment.php_source.versions == PHP_VERSIONS
    assert environment.database_source and environment.database_source.address.endswith("/12.3/debian")


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"address": "ftp://apt.example"}, "php_source.address is invalid"),
        ({"address": "https://apt.example/php\nTrusted: yes"}, "php_source.address is invalid"),
        ({"address": "https://anna:secret@apt.example"}, "without a login"),
        ({"component": "main contrib"}, "php_source.component is 'main contrib'"),
        ({"fingerprint": "95BD4743"}, "40 hex digits"),
        ({"fingerprint": OTHER}, f"not {OTHER}; nothing was changed"),
        ({"key_file": "absent.asc"}, "cannot read the key"),
        ({"key_file": "fingerprint"}, "is not an OpenPGP public key"),
        ({"key_file": None}, "php_source.key_file is None"),
        ({"versions": "8.2"}, "must be a list"),
        ({"versions": ["7.4"]}, "versions from 8.1"),
        ({"suite": "sid"}, "unknown key 'suite'"),
    ],
)
def test_a_bad_source_is_refused(inventory: Path, change: dict[str, Any], message: str) -> None:
    with pytest.raises(InputError, match=re.escape(message)) as raised:
        load(inventory, php_source=setting(inventory, **change))
    assert raised.value.message.startswith(str(inventory)) and "secret" not in raised.value.message


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"php_source": "ondrej"}, "it must be sury or"),
        ({"database_source": "mariadb"}, "database_series is not"),
        ({"database_series": "12.3"}, "add this line to the inventory: database_source: mariadb"),
        ({"database_series": "10.11"}, "use Debian 12 (base_debian_release: bookworm), or set a repository"),
        ({"database_series": "11.4", "database_source": "mariadb"}, "bookworm and database_source: mariadb"),
        ({"database_series": "latest"}, "database_series is 'latest'"),
        ({"database_series": "11.8", "base_debian_release": "bookworm"}, "Debian 12 has MariaDB 10.11"),
    ],
)
def test_incomplete_settings_are_refused(inventory: Path, variables: dict[str, Any], message: str) -> None:
    with pytest.raises(InputError) as raised:
        load(inventory, **variables)
    assert message in f"{raised.value.message} {raised.value.next_command}"


def test_all_nodes_need_the_same_source(inventory: Path) -> None:
    data = listing()
    data["_meta"]["hostvars"]["node-2"]["php_source"] = "sury"
    with pytest.raises(InputError, match="php_source differs between node-1 and node-2"):
        Environment.from_inventory(data, inventory)


def test_only_the_pinned_key_of_a_keyring_is_trusted(inventory: Path, tmp_path: Path) -> None:
    source, both = source_of(inventory), tmp_path / "both.asc"
    both.write_text((inventory / "expiring/key.asc").read_text() + (inventory / "key.asc").read_text())
    assert len(read_keys(both.read_bytes())) == 2
    assert [key.fingerprint for key in read_keys(replace(source, key=both).public_key())] == [source.fingerprint]


def test_debians_keys_are_read_as_gnupg_reads_them(tmp_path: Path) -> None:
    keyring = Path("/usr/share/keyrings/debian-archive-keyring.gpg")
    command = ["gpg", "--homedir", str(tmp_path), "--with-colons", "--show-keys", str(keyring)]
    output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    expected = re.findall(r"^pub(?::[^:]*){5}:(\d*):.*\n(?:rvk.*\n)*fpr:+(\w+):", output, re.MULTILINE)
    keys = read_keys(keyring.read_bytes())
    assert [(str(int(key.expires.timestamp())) if key.expires else "", key.fingerprint) for key in keys] == expected


def test_a_truncated_key_raises_nothing_but_value_error(inventory: Path) -> None:
    content = source_of(inventory).public_key()
    refused = 0
    for length in range(len(content)):
        try:
            read_keys(content[:length])
        except ValueError:
            refused += 1
    # It may end after the key packet or after the user ID.
    assert refused == len(content) - 2


def test_a_downloaded_key_is_verified_and_cached(inventory: Path, tmp_path: Path) -> None:
    with serve_directory(inventory) as port:
        source = replace(source_of(inventory), key=tmp_path / "key", key_url=f"http://127.0.0.1:{port}/key.asc")
        with pytest.raises(InputError, match=f"not {OTHER}"):
            replace(source, fingerprint=OTHER).public_key()
        with pytest.raises(InputError, match="cannot download"):
            replace(source, key_url=f"{source.key_url}.absent").public_key()
        assert not source.key.exists()
        key = source.public_key()
        assert replace(source, key_url=f"{source.key_url}.absent").public_key() == key


def test_a_cached_key_that_expires_soon_is_downloaded_again(inventory: Path, tmp_path: Path) -> None:
    expiring = source_of(inventory / "expiring")
    cached = tmp_path / "key"
    cached.write_bytes(expiring.public_key())
    with serve_directory(inventory / "expiring") as port:
        source = replace(expiring, key=cached, key_url=f"http://127.0.0.1:{port}/key.asc")
        assert replace(source, key_url=f"{source.key_url}.absent").public_key() == cached.read_bytes()
        source.public_key()
    assert cached.read_bytes() == expiring.key.read_bytes()


def test_a_node_reads_the_expiry_from_its_sources_file(inventory: Path, tmp_path: Path) -> None:
    path = apt_paths("php_source").sources
    file = tmp_path / Path(path).name
    file.write_bytes(source_of(inventory).apt_files()[path])
    assert key_expiries(tmp_path) == {}
    file.write_bytes(source_of(inventory / "expiring").apt_files()[path])
    remaining = datetime.fromtimestamp(key_expiries(tmp_path)["php_source"], UTC) - datetime.now(UTC)
    assert timedelta(days=8) < remaining <= timedelta(days=10)


def test_a_wrong_fingerprint_builds_no_image(inventory: Path, tmp_path: Path) -> None:
    source = source_of(inventory)
    recipe = scratch_image(TRIXIE.name, replace(source, fingerprint=OTHER))
    assert len({recipe.digest, scratch_image(TRIXIE.name, source).digest, scratch_image(TRIXIE.name).digest}) == 3
    with pytest.raises(InputError, match=f"not {OTHER}"):
        image._build(tmp_path / "images" / "root.tar", recipe)
    assert list(tmp_path.iterdir()) == []


def test_an_image_without_a_source_keeps_its_digest(monkeypatch: pytest.MonkeyPatch) -> None:
    mirror = "http://deb.debian.org/debian"
    monkeypatch.setattr(image, "debian_mirror", lambda: (mirror, f"{mirror}-security"))
    assert image.node_image(TRIXIE.name).digest == "ab2775ad7a7f"


def test_a_lab_finds_a_relative_key_file(inventory: Path, tmp_path: Path) -> None:
    like = load(inventory, php_source=setting(inventory))
    assert load(tmp_path, **_shared_variables(like)).php_source == like.php_source


def test_the_grid_machine_gets_the_key_file(inventory: Path, tmp_path: Path) -> None:
    data = listing(php_source=setting(inventory))
    for name, content in lookup("grid_inventory").relocate_keys(data, inventory).items():
        (tmp_path / name).parent.mkdir()
        (tmp_path / name).write_bytes(base64.b64decode(content))
    copy = Environment.from_inventory(data, tmp_path).php_source
    assert copy and copy.key.is_relative_to(tmp_path) and copy.public_key() == source_of(inventory).public_key()


@pytest.mark.parametrize(
    ("variables", "recorded", "expected"),
    [
        ({"database_series": "10.11"}, {"base_debian_release": "trixie", "database_series": "11.8"}, ("10.11", "11.8")),
        ({}, {"base_debian_release": "trixie", "database_series": "10.11"}, ("11.8", "10.11")),
        # Nodes that an earlier version set up record no series.
        ({"database_series": "10.11"}, {"base_debian_release": "trixie"}, ("10.11", "11.8")),
        ({"database_series": "11.8"}, {}, ("11.8", "10.11")),
        ({"database_series": "11.8"}, {"base_debian_release": "trixie"}, None),
        ({}, {}, None),
        # During an upgrade.
        ({"base_debian_release": "bookworm"}, {"base_debian_release": "trixie", "database_series": "11.8"}, None),
    ],
)
def test_a_changed_series_is_detected(variables: dict[str, str], recorded: dict[str, str], expected: Any) -> None:
    assert differences(variables, recorded) == ({"database_series": expected} if expected else {})


def test_an_upgrade_changes_the_series_only_without_the_setting(inventory: Path) -> None:
    def judged(**variables: Any) -> list[Refusal | str]:
        environment = load(inventory, base_debian_release=BOOKWORM.name, **variables)
        return list(check_upgrade(Upgrade(environment, BOOKWORM, TRIXIE)))

    assert "MariaDB 11.8 can join a 10.11 cluster" in str(judged())
    assert judged(database_series="10.11", database_source=setting(inventory)) == []
    assert judged(database_series="11.8", database_source="mariadb") == []
    [refusal] = judged(database_series="10.11")
    assert isinstance(refusal, Refusal) and "remove database_series" in str(refusal)
