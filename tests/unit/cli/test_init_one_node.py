# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet init`` with one machine."""

import io
from types import SimpleNamespace

import pytest
import typer
import yaml

from trivet.cli import init
from trivet.errors import GridError, InputError
from trivet.operations import search_package
from trivet.operations.new_inventory import inventory_files

SHOP = "shop --domain shop.example --search-packages ."


class Keyboard(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def run(monkeypatch, tmp_path):
    """Return a function that runs the command, and returns its request, its settings and whether it set up a login."""
    monkeypatch.chdir(tmp_path)

    def run(line, typed=None, shop=SHOP):
        result = SimpleNamespace(has_login=False)

        def create(_folder, request, mail_password):
            result.request = request
            result.settings = yaml.safe_load(inventory_files(request)["group_vars/all/environment.yml"])
            return SimpleNamespace(label="shop")

        def allow(_environment):
            result.has_login = True
            return True

        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO()) if typed is None else Keyboard(typed))
        monkeypatch.setattr(init, "create_inventory", create)
        monkeypatch.setattr(init, "allow_local_login", allow)
        app = typer.Typer()
        app.command()(init.init)
        app(f"{shop} {line}".split(), standalone_mode=False)
        return result

    return run


def test_one_node_needs_no_gateway_address_and_no_second_disk(run, capsys):
    result = run("--node 10.0.0.11")
    assert (result.settings["trivet_gateway_mode"], result.settings["trivet_branch"]) == ("direct", "production")
    assert result.settings["files_brick_on_root_filesystem"] is True
    assert "trivet_gateway_addresses" not in result.settings
    assert "the node is this machine" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("options", "mode"),
    [("--gateway 10.0.0.21", None), ("--balancer 203.0.113.5 --balancer-network 10.0.0.5", "balancer")],
)
def test_one_node_may_still_have_a_gateway_address_or_a_balancer(options, mode, run):
    result = run(f"--node 10.0.0.11 {options}")
    assert result.settings.get("trivet_gateway_mode") == mode
    assert "files_brick_on_root_filesystem" not in result.settings and not result.has_login


def test_empty_second_machine_means_one_server(run):
    request = run("", typed="10.0.0.11\n \n\n\n\n").request
    assert (list(request.nodes), list(request.gateways)) == (["10.0.0.11"], [])


def test_three_machines_are_followed_by_three_gateway_addresses(run):
    nodes, gateways = ([f"10.0.0.{tens}{number}" for number in (1, 2, 3)] for tens in (1, 2))
    result = run("", typed="\n".join([*nodes, *gateways, "\n\n\n"]))
    assert (list(result.request.nodes), list(result.request.gateways)) == (nodes, gateways)
    assert not result.has_login


@pytest.mark.parametrize(("options", "times"), [("", "once or 3 times"), ("--kind integration", "once")])
def test_missing_node_is_an_error_without_a_terminal(options, times, run):
    with pytest.raises(InputError, match=f"--node is required {times} in non-interactive mode"):
        run(options)


WITHOUT_SEARCH = "shop --domain shop.example --node 10.0.0.11"


@pytest.fixture
def built(monkeypatch):
    """The versions of the search package that were built, by root on Debian."""
    versions = []
    monkeypatch.setattr(search_package, "os", SimpleNamespace(geteuid=lambda: 0))
    monkeypatch.setattr(search_package, "shutil", SimpleNamespace(which=lambda name: name))
    monkeypatch.setattr(search_package, "ensure_search_package", lambda _progress, version: versions.append(version))
    return versions


@pytest.mark.parametrize(("release", "version"), [("bookworm", "2.19.4"), ("trixie", "3.8.0")])
def test_build_search_builds_the_version_of_the_inventory(run, built, capsys, release, version):
    result = run(f"--build-search --release {release}", shop=WITHOUT_SEARCH)
    assert (built, result.settings[init.SEARCH_DIRECTORY]) == ([version], str(search_package.SEARCH_DIRECTORY))
    assert "needs a source" not in capsys.readouterr().out


def test_a_missing_search_source_is_noted(run, built, capsys):
    run("", shop=WITHOUT_SEARCH)
    assert not built and "note: the converge needs a source for the search engine" in capsys.readouterr().out


def test_build_search_is_refused_with_another_source_or_without_root(run, built):
    with pytest.raises(InputError, match="--search-packages cannot be used with --build-search"):
        run("--node 10.0.0.11 --build-search")
    search_package.os.geteuid = lambda: 1000
    with pytest.raises(InputError, match="needs root"):
        run("--build-search", shop=WITHOUT_SEARCH)
    assert not built


def test_a_failed_search_build_names_the_command_that_repeats_it(run, built, monkeypatch):
    def fail(_progress, _version):
        raise GridError("no route to host")

    monkeypatch.setattr(search_package, "ensure_search_package", fail)
    with pytest.raises(GridError, match="no route to host") as raised:
        run("--build-search", shop=WITHOUT_SEARCH)
    assert raised.value.next_command.endswith("packaging/search/build --engine opensearch --version 3.8.0")
