# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet init --provider hetzner`` and ``trivet destroy`` on the command line, with the converge stubbed."""

from __future__ import annotations

import io
import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from tests.hetzner.api import TOKEN, Api, Fault
from tests.unit.hetzner.shop import NODES, Shop
from trivet.cli import init, provision
from trivet.cli.main import app, report_errors
from trivet.model import Environment
from trivet.operations import search_package

pytestmark = pytest.mark.slow

RENT = "init shop --provider hetzner --domain shop.example --search-packages . --location fsn1"
Trivet = Callable[..., tuple[object, str]]


class Keyboard(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.fixture
def converged(monkeypatch: pytest.MonkeyPatch) -> list[Environment]:
    found: list[Environment] = []
    monkeypatch.setattr(
        provision, "converge_environment", lambda environment, output: found.append(environment.description)
    )
    return found


@pytest.fixture
def trivet(converged: list[Environment], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Trivet:
    """Return a function that runs a command and returns its exit code and output."""

    def run(line: str, *, piped: str = "", typed: str | None = None) -> tuple[object, str]:
        keyboard = io.TextIOWrapper(io.BytesIO(piped.encode())) if typed is None else Keyboard(typed)
        monkeypatch.setattr("sys.stdin", keyboard)
        monkeypatch.setattr("getpass.getpass", lambda *question: keyboard.readline().rstrip("\n"))
        with pytest.raises(SystemExit) as end, report_errors():
            app(line.split())
        said = capsys.readouterr()
        assert TOKEN not in said.out + said.err
        return end.value.code, said.out + said.err

    return run


@pytest.fixture
def quickly(rented: Shop, monkeypatch: pytest.MonkeyPatch) -> Shop:
    """A provisioned shop that the commands load without Ansible."""
    for module in ("trivet.api", "trivet.operations.provisioning"):
        monkeypatch.setattr(f"{module}.load_environment", lambda name: rented.load())
    return rented


def test_provisions_nodes_from_a_token_despite_an_error(
    api: Api, trivet: Trivet, converged: list[Environment], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    place = tmp_path / "with blank"
    place.mkdir()
    monkeypatch.chdir(place)
    api.faults = [Fault("POST /servers", "resource_unavailable", every=2)]
    code, said = trivet("init shop --provider hetzner --shop demo", typed=f"shop.example\n.\n\n\n{TOKEN}\nfsn1\ny\n")
    assert code == 2 and "fsn1 (Falkenstein)" in said and "35.71 EUR per month" in said
    assert "creating the server shop-2 failed" in said and "end billing: trivet destroy shop" in said
    monkeypatch.setenv("HCLOUD_ENDPOINT", "nowhere")
    code, said = trivet("init shop --provider hetzner --yes --json")
    events = [json.loads(line) for line in said.splitlines()]
    assert code == 0 and events[0]["things"][:2] == ["server shop-2", "server shop-3"]
    assert (events[-1]["event"], events[-1]["addresses"], events[-1]["serves"]) == ("done", ["203.0.113.5"], True)
    assert api.project.names()["servers"] == NODES
    [environment] = converged
    assert [node.ssh_host for node in environment.nodes] == [f"203.0.113.{host}" for host in (101, 102, 103)]
    assert TOKEN not in str(environment.variables)
    assert not [file for file in tmp_path.rglob("*") if file.is_file() and TOKEN.encode() in file.read_bytes()]
    assert {"/.hetzner/token.yml", "/.hetzner/id_ed25519"} < set(Path("shop/.gitignore").read_text().splitlines())


def test_creates_nothing_before_the_price_is_accepted(
    api: Api, trivet: Trivet, monkeypatch: pytest.MonkeyPatch
) -> None:
    code, said = trivet(RENT, typed=f"\n\n{TOKEN}\nn\n")
    assert code == 1 and "server cx23: 2 shared CPUs, 4 GB" in said and "30.00" in said
    monkeypatch.setenv("HCLOUD_TOKEN", TOKEN)
    code, said = trivet(f"{RENT} --plan --json --kind integration")
    assert code == 0 and (json.loads(said)["monthly"]["net"], json.loads(said)["monthly"]["currency"]) == (
        "14.00",
        "EUR",
    )
    assert "HCLOUD_TOKEN" not in os.environ, "no program that Trivet starts gets it"
    assert api.changes() == [] and not Path("shop").exists()


@pytest.mark.parametrize(
    ("line", "token", "why"),
    [
        (RENT, TOKEN, "add --yes, or --plan"),
        (f"{RENT} --yes", "", "standard input does not contain a Hetzner Cloud API token"),
        (f"{RENT} --yes", "x" * 64, "Hetzner rejected the token"),
        (f"{RENT} --yes --location moon", TOKEN, "no location 'moon'; it has fsn1 (Falkenstein), ash"),
        (f"{RENT} --yes --size 7", TOKEN, "unknown size '7'"),
        (f"{RENT} --yes --volume-gb 0", TOKEN, "--volume-gb is 0"),
        (f"{RENT} --yes --network 10.0.0.1/24", TOKEN, "--network is '10.0.0.1/24'"),
        (f"{RENT} --yes --domain a_b/c", TOKEN, "--domain 'a_b/c' is not a valid host name"),
        (f"{RENT} --yes --node 10.0.0.1", TOKEN, "--node cannot be used with --provider"),
        (f"{RENT} --yes --key missing", TOKEN, "missing.pub does not contain a public SSH key"),
        (f"{RENT} --yes --search-packages missing", TOKEN, "missing does not exist"),
        (f"{RENT} --yes --mail-relay mail.example --mail-user me", TOKEN, "the mail user me needs a password"),
        (f"{RENT.replace('init shop', 'init My_Shop')} --yes", TOKEN, "is not a valid environment name"),
        (f"{RENT.replace('init shop', 'init bin')} --yes", TOKEN, "bin already exists"),
        (f"{RENT.partition(' --search')[0]} --yes", TOKEN, "--search-packages or --search-key is required"),
        (f"{RENT.partition(' --location')[0]} --yes", TOKEN, "--location is required"),
        ("init shop --location fsn1", TOKEN, "--location requires --provider"),
        ("destroy shop", "shop", "add --confirm NAME"),
    ],
)
def test_rejects_bad_input_before_changing_anything(api: Api, trivet: Trivet, line: str, token: str, why: str) -> None:
    code, said = trivet(line, piped=f"{token}\n")
    assert code == 2 and why in said
    assert api.changes() == [] and not Path("shop").exists()


def test_builds_the_search_package_before_billing_starts(
    api: Api, trivet: Trivet, converged: list[Environment], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    packages = tmp_path / "packages"

    def build(_progress: object, _version: str) -> None:
        assert api.changes() == []
        packages.mkdir()

    monkeypatch.setattr(init, "search_build_directory", lambda: packages)
    monkeypatch.setattr(search_package, "ensure_search_package", build)
    line = RENT.replace("--search-packages .", "--build-search")
    assert trivet(f"{line} --plan", piped=TOKEN)[0] == 0 and not packages.exists()
    code, output = trivet(f"{line} --yes", piped=TOKEN)
    assert code == 0, output
    assert converged[0].variables[init.SEARCH_DIRECTORY] == str(packages)


def test_names_the_missing_extra() -> None:
    program = "import sys; sys.modules['hcloud'] = None; from trivet.cli.main import main; main()"
    said = subprocess.run([sys.executable, "-c", program, *RENT.split(), "--plan"], capture_output=True, text=True)
    assert said.returncode == 2 and "pip install 'trivet[hetzner]'" in said.stderr


def test_rejects_a_second_run_with_different_options(quickly: Shop, api: Api, trivet: Trivet) -> None:
    code, said = trivet(f"{RENT} --yes --location ash")
    assert code == 2 and "--location is ash, but shop was created with fsn1" in said
    assert api.changes() == []


def test_destroy_lists_everything_and_requires_the_name(quickly: Shop, api: Api, trivet: Trivet) -> None:
    code, said = trivet("destroy shop --plan --json")
    assert code == 0 and len(json.loads(said)["things"]) == 14
    for code, said in (trivet("destroy shop", typed="y\n"), trivet("destroy shop --confirm staging")):
        assert code == 2 and "the environment is named shop" in said
    server = api.project.get("servers", "shop-3")
    server["protection"]["delete"] = True
    for code, said in (trivet("destroy shop --plan"), trivet("destroy shop --confirm shop")):
        assert code == 2 and "refused: the server shop-3 is protected" in said
    assert api.changes() == [] and len(quickly.known_hosts()) == 3
    server["protection"]["delete"] = False
    code, said = trivet("destroy shop", typed="shop\n")
    assert code == 0 and "primary IP shop-1" in said and api.project.names() == {}
    code, said = trivet("destroy shop --confirm shop --json")
    assert code == 0 and json.loads(said.splitlines()[-1])["things"] == []


def test_does_not_destroy_machines_that_trivet_did_not_create(quickly: Shop, api: Api, trivet: Trivet) -> None:
    quickly.variables["trivet_provider"] = "command"
    code, said = trivet("destroy shop --confirm shop")
    assert code == 2 and "trivet_provider is command: Trivet did not create its machines" in said
    assert api.calls == []
