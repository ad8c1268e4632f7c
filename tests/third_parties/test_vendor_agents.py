# SPDX-License-Identifier: GPL-3.0-or-later
"""New Relic and Blackfire are installed and removed with their keys: real apt, PHP and systemd, with fake packages."""

from __future__ import annotations

from functools import partial
from pathlib import Path

import pytest

from tests.failures.commands import healthy, incus, on
from tests.third_parties import repository
from tests.third_parties.conftest import LAB, NODE, played
from trivet.errors import PlaybookError

LICENSE, TOKEN = "0123456789" * 4, "fedcba98" * 8
BOTH = {"newrelic", "blackfire"}
converged = partial(played, str(Path(__file__).with_name("php.yml")))


@pytest.fixture(scope="module")
def settings(tmp_path_factory: pytest.TempPathFactory) -> dict[str, str]:
    folder = tmp_path_factory.mktemp("vendors")
    api, architecture = on(
        NODE, "php -r 'echo basename(PHP_EXTENSION_DIR), PHP_EOL;'; dpkg --print-architecture"
    ).split()
    key = repository.build(folder, api, architecture)
    incus("file", "push", "--recursive", str(folder / "vendors"), f"{NODE}/opt/")
    return {
        "php_fpm_newrelic_license": LICENSE,
        "php_fpm_blackfire_server_id": "an-id",
        "php_fpm_blackfire_server_token": TOKEN,
        **{f"php_fpm_{name}_repository": "file:/opt/vendors" for name in BOTH},
        **{f"php_fpm_{name}_signing_key": key for name in BOTH},
    }


def found(script: str) -> set[str]:
    output = on(NODE, script)
    return {name for name in BOTH if name in output}


def serving() -> set[str]:
    """Return the extensions that the running PHP-FPM has loaded."""
    return found("cat /proc/$(pgrep --oldest php-fpm)/maps")


def left() -> set[str]:
    return found("dpkg --list; find /etc/php /etc/apt /etc/systemd; systemctl list-units --all; ss -lx")


def test_check_mode_changes_nothing(settings: dict[str, str]) -> None:
    assert converged(settings, check=True) and left() == set()


def test_rejects_a_repository_with_another_signature(settings: dict[str, str], tmp_path: Path) -> None:
    with pytest.raises(PlaybookError, match=r"trivet-blackfire\.sources was not written"):
        converged(settings | {"php_fpm_blackfire_signing_key": repository.signing_key(tmp_path / "other")})
    assert left() == set()


def test_keys_install_extensions_and_daemons(settings: dict[str, str]) -> None:
    converged(settings)
    assert serving() == found("ss -lx") == BOTH and healthy(LAB)
    print_settings = """php -r 'echo get_cfg_var("newrelic.license"), " ", get_cfg_var("newrelic.appname");' 2>&1"""
    assert on(NODE, f"runuser -u store -- {print_settings}").split() == [LICENSE, f"store-{LAB}"]
    assert on(NODE, f"runuser -u nobody -- {print_settings}").split() == []
    assert LICENSE in on(NODE, "cat /etc/php/*/fpm/conf.d/99-trivet-newrelic.ini")
    assert on(NODE, f"runuser -u nobody -- grep -rls -e {LICENSE} -e {TOKEN} /etc /var/log || :") == ""
    assert on(NODE, "ps -o uid= -p $(systemctl show --value -p MainPID newrelic-daemon)").strip() != "0"
    assert converged(settings) == []


def test_a_new_token_restarts_its_daemon_and_a_missing_key_removes_its_agent(settings: dict[str, str]) -> None:
    process = "systemctl show --value -p MainPID blackfire-agent"
    before = on(NODE, process)
    converged(settings | {"php_fpm_newrelic_license": "", "php_fpm_blackfire_server_token": "another"})
    assert serving() == left() == {"blackfire"} and on(NODE, process) not in (before, "0\n")


def test_without_keys_nothing_is_left() -> None:
    converged({})
    assert serving() == left() == set() and on(NODE, "php -r '' 2>&1") == "" and healthy(LAB)


def test_keeps_a_manually_installed_agent(settings: dict[str, str]) -> None:
    on(NODE, "dpkg --install /opt/vendors/newrelic-daemon_*.deb")
    try:
        assert converged({}) == [] and left() == {"newrelic"}
    finally:
        on(NODE, "dpkg --purge newrelic-daemon")
