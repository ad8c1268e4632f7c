# SPDX-License-Identifier: GPL-3.0-or-later
"""Branch environments: creation, copying, isolation, pausing and removal."""

from __future__ import annotations

import http.client
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from email.message import Message
from pathlib import Path

import pytest

from tests.branches.conftest import MARK, PROJECT, REDIS_CLI, SMALL, SQL, Grid, Notes, things, until
from trivet.branches.containers import Containers
from trivet.branches.images import DATABASE, REDIS
from trivet.branches.lifecycle import Integration
from trivet.branches.settings import Settings
from trivet.branches.state import BranchEnvironment
from trivet.branches.variables import set_variable
from trivet.containers.shell import run
from trivet.errors import ChangeHalted, InputError
from trivet.node.services.application.cron.state import CLAIMS, DONE
from trivet.node.specs.application import STORE
from trivet.node.specs.web import NGINX_PORT


def test_push_creates_a_working_environment(grid: Grid, main: BranchEnvironment) -> None:
    status, page = grid.page("main")
    assert status == 200 and "</html>" in page
    assert grid.page("main", "/health_check.php")[0] == 200
    assert grid.get("main").release == main.release
    output = "\n".join(grid.lines)
    assert "Executing deploy hook for application store" in output


def test_application_has_the_variables_of_its_branch(grid: Grid, main: BranchEnvironment) -> None:
    output = grid.ask(
        "main", "app", "trivet-agent application shell -- printenv MAGENTO_CLOUD_BRANCH MAGENTO_CLOUD_PROJECT"
    )
    assert output.split() == ["main", "main"]


def test_branch_gets_an_independent_copy_of_its_parents_data(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    own = feature.branch
    assert grid.ask(own, "mysql", f'{SQL} "SELECT COUNT(*) FROM {MARK}"') == "1000"
    assert grid.ask(own, "app", f"cat /srv/shared/store/pub/media/{MARK}.txt") == MARK
    assert grid.ask(own, "redis-session", f"{REDIS_CLI} get {MARK}") == "kept"
    count_script = (
        f"import urllib.request as u; print(u.urlopen('http://opensearch.internal:9200/{MARK}/_count').read())"
    )
    # The search engine responds before it has opened all its indexes.
    until(lambda: grid.tried(own, "app", f'python3 -c "{count_script}" | grep -F \'"count":1\''), 60)
    grid.ask(own, "mysql", f'{SQL} "DROP TABLE {MARK}"')
    assert grid.ask("main", "mysql", f'{SQL} "SELECT COUNT(*) FROM {MARK}"') == "1000"
    assert grid.page(own)[0] == grid.page("main")[0] == 200


def answer(found: BranchEnvironment, path: str, below: str = "") -> tuple[int, Message]:
    """Request a page as the router does, for the environment's host or a subdomain. Return the status and headers."""
    connection = http.client.HTTPConnection(found.address(1), NGINX_PORT.default, timeout=10)
    connection.request("GET", path, headers={"Host": f"{below}{found.host}", "X-Forwarded-Proto": "http"})
    response = connection.getresponse()
    response.read()
    return response.status, response.headers


def test_routes_cache_and_redirect(note: Notes) -> None:
    main = note.get("main")
    assert [answer(main, "/kept")[1]["X-Cache"] for _ in range(2)] == ["MISS", "HIT"]
    status, headers = answer(main, "/old?a=1")
    assert (status, headers["Location"]) == (301, "/new?a=1")
    status, headers = answer(main, "/page", "www.")
    assert (status, headers["Location"]) == (301, f"http://{main.host}/page")


# ------------------------------------------------------------------------------------------------ isolation

PUBLIC, LINK_LOCAL = "198.51.100.2", "169.254.77.2"


def reaches(found: BranchEnvironment, address: str, port: int) -> bool:
    return Containers(found).try_command("app", ["timeout", "2", "bash", "-c", f"echo >/dev/tcp/{address}/{port}"])


def test_application_reaches_only_its_own_services(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    with socket.create_server(("0.0.0.0", 0)) as listening:
        port = listening.getsockname()[1]
        # Prove that the port is open: the host can connect to the same address.
        socket.create_connection((feature.gateway, port), timeout=3).close()
        assert not reaches(feature, feature.gateway, port)
        assert not reaches(feature, main.gateway, port)
    assert reaches(feature, feature.address(2), DATABASE.port)
    assert reaches(main, main.address(2), DATABASE.port)
    assert not reaches(feature, main.address(2), DATABASE.port)
    assert not reaches(feature, main.address(1), NGINX_PORT.default)


@pytest.fixture
def outside_host() -> Iterator[None]:
    """A mock of a host behind this machine, in a network namespace. It listens on PUBLIC and LINK_LOCAL."""
    setup = f"""set -e
    ip link add trivet-outside type veth peer name eth0 netns "$1"
    ip address add 198.51.100.1/30 dev trivet-outside
    ip link set trivet-outside up
    ip route add {LINK_LOCAL} via {PUBLIC}
    nsenter --net --target "$1" sh -ec '
      ip address add {PUBLIC}/30 dev eth0; ip address add {LINK_LOCAL}/32 dev eth0
      ip link set eth0 up; ip route add default via 198.51.100.1'
    """
    listen = "import socket, sys; server = socket.create_server(('', 80)); print(flush=True); sys.stdin.read()"
    command = ["unshare", "--net", sys.executable, "-c", listen]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        assert server.stdout is not None and server.stdout.readline()
        subprocess.run(["sh", "-c", setup, "sh", str(server.pid)], check=True)
        yield


def test_application_cannot_reach_the_range_of_cloud_metadata(feature: BranchEnvironment, outside_host: None) -> None:
    socket.create_connection((LINK_LOCAL, 80), timeout=3).close()
    assert reaches(feature, PUBLIC, 80)
    assert not reaches(feature, LINK_LOCAL, 80)


def test_containers_are_unprivileged_and_have_separate_id_maps(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    ranges = []
    for branch in (main, feature):
        for container in ("app", *branch.services):
            first, outside, count = map(int, grid.ask(branch.branch, container, "cat /proc/self/uid_map").split())
            assert (first, count) == (0, 65536) and outside >= 65536
            ranges.append(outside)
    assert len(set(ranges)) == len(ranges)


def test_container_root_cannot_modify_the_release(grid: Grid, main: BranchEnvironment) -> None:
    place = f"/srv/releases/{main.release}"
    assert grid.tried("main", "app", f"test -f {place}/app/pub/index.php")
    assert not grid.tried("main", "app", f"touch {place}/app/pub/index.php")
    assert not grid.tried("main", "app", f"mount -o remount,rw {place}")
    # Use a separate mount namespace, so that the container keeps its release.
    assert not grid.tried("main", "app", f"unshare --mount sh -c 'umount {place} && touch {place}/app/pub/index.php'")


def test_fork_bomb_and_memory_exhaustion_are_contained(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    bomb = "for n in $(seq 1 3000); do sleep 8 & done; wait"
    bombing = threading.Thread(target=grid.tried, args=(feature.branch, "app", f"timeout 8 bash -c '{bomb}'"))
    bombing.start()
    try:
        answers = [grid.page("main")[0] for _ in range(50)]
    finally:
        bombing.join(timeout=60)
    assert answers == [200] * 50
    hungry = "import sys; x = bytearray(3 * 2**30); x[::4096] = b'1' * len(x[::4096])"
    assert not grid.tried(feature.branch, "app", f'timeout 20 python3 -c "{hungry}"')
    assert grid.page("main")[0] == 200


# ------------------------------------------------------------------------------------------------ failures


def test_failing_deploy_hook_keeps_the_active_release(note: Notes) -> None:
    before, page = note.get("main"), note.page("main")
    with pytest.raises(ChangeHalted, match="failed with status code 7"):
        note.push("main", note.source("broken", "echo no way; exit 7"))
    assert note.get("main").release == before.release
    assert note.page("main") == page
    assert note.ask("main", "ls /srv/releases").split() == [before.release]
    assert note.ask("main", "ls /etc/nginx/trivet").split() == ["serving.conf"]


def test_failed_new_environment_is_cleaned_up(note: Notes) -> None:
    before = things(note.integration)
    with pytest.raises(ChangeHalted):
        note.push("broken", note.source("broken", "false"))
    assert things(note.integration) == before


def test_invalid_configuration_is_rejected_before_anything_is_created(grid: Grid, shop: Path, tmp_path: Path) -> None:
    before = things(grid.integration)
    broken = tmp_path / "broken"
    shutil.copytree(shop, broken)
    services = broken / ".magento" / "services.yaml"
    services.write_text(services.read_text() + "queue:\n    type: rabbitmq:3.9\n", encoding="utf-8")
    with pytest.raises(InputError, match="queue: branch environments do not support rabbitmq"):
        grid.push("queue", broken)
    services.write_text("mysql: [", encoding="utf-8")
    with pytest.raises(InputError, match="Invalid configuration files"):
        grid.push("queue", broken)
    assert things(grid.integration) == before


def test_exceeding_the_limit_lists_the_active_environments(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    before = things(grid.integration)
    full = Integration(grid.integration.registry.directory, Settings(most_active=2))
    with pytest.raises(InputError, match="2 active environments, and the limit is 2: feature/Ünö, main"):
        full.branch(PROJECT, "third", "main", grid.lines.append)
    assert things(grid.integration) == before


def test_rejects_an_existing_branch_and_an_unknown_parent(
    grid: Grid, main: BranchEnvironment, feature: BranchEnvironment
) -> None:
    with pytest.raises(InputError, match="already has an environment named feature/Ünö"):
        grid.branch(feature.branch)
    with pytest.raises(InputError, match="has no environment nowhere"):
        grid.branch("other", "nowhere")


CALL = """
import sys
from pathlib import Path
from trivet.branches.lifecycle import Integration
from trivet.branches.settings import Settings
integration = Integration(Path(sys.argv[1]), Settings(domain="branches.test", outbound=False))
integration.branch("small", "killed", "main", lambda line: print(line, flush=True))
"""


@pytest.mark.parametrize(
    "word",
    [
        "Copying the data",
        pytest.param("was frozen", marks=pytest.mark.long),
        pytest.param("Preparing deployment", marks=pytest.mark.long),
        "Executing deploy hook",
    ],
)
def test_killed_branch_command_leaves_the_parent_intact_and_can_be_repeated(
    note: Notes, word: str, directory: Path
) -> None:
    page, program = note.page("main"), [sys.executable, "-c", CALL, str(directory / "kept")]
    with subprocess.Popen(
        program, stdout=subprocess.PIPE, text=True, env={**os.environ}, start_new_session=True
    ) as killed:
        assert killed.stdout is not None
        assert any(word in line for line in killed.stdout)
        os.killpg(killed.pid, signal.SIGKILL)
    until(lambda: note.page("main") == page, 15)
    try:
        note.branch("killed")
        assert note.page("killed").startswith("first ")
        project = note.get("main").incus_project
        snapshots = run(["incus", "list", "--project", project, "--format", "csv", "--columns", "S"]).split()
        assert set(snapshots) == {"0"}
    finally:
        note.integration.delete(SMALL, "killed")


# ------------------------------------------------------------------------------------------------ pause, removal


def test_pause_keeps_data_and_resumes_for_crons(note: Notes) -> None:
    page, minute = note.page("main"), int(time.time()) // 60
    counts = "/srv/shared/note/var/counts"
    # Pretend that the cron job last ran a minute ago.
    note.ask("main", f"cd /srv/shared/{STORE} && rm -rf {CLAIMS} && echo {minute - 1} >{DONE} && rm -f {counts}")
    note.integration.idle_controller.pause(SMALL, "main")
    assert set(note.integration.containers(SMALL, "main").values()) == {"Stopped"}
    assert note.page("main") == ""
    assert not any(item.project == SMALL for item in note.integration.idle_controller.resume_all(note.lines.append))
    assert 0 < note.get("main").next_cron - minute * 60 <= 120
    note.integration.idle_controller.resume_for_crons(SMALL, "main")
    seconds = until(lambda: note.integration.idle_controller.rest(note.get("main")), 60)
    assert set(note.integration.containers(SMALL, "main").values()) == {"Stopped"}
    began = time.monotonic()
    note.integration.idle_controller.resume(SMALL, "main")
    until(lambda: note.page("main") == page, 30)
    print(f"its crons were done after {seconds:.1f} s; resumed after {time.monotonic() - began:.1f} s")
    assert note.ask("main", f"head -n 1 {counts}") == page


def test_inactive_environment_has_no_containers_or_data(note: Notes) -> None:
    before = things(note.integration)
    note.branch("idle")
    try:
        note.integration.deactivate(SMALL, "idle")
        assert note.integration.containers(SMALL, "idle") == {}
        with pytest.raises(InputError, match="idle is not active: its state is inactive"):
            note.integration.idle_controller.resume(SMALL, "idle")
        note.push("idle", "first")
        assert note.page("idle") == "first 1"
    finally:
        note.integration.delete(SMALL, "idle")
    assert things(note.integration) == before


# ------------------------------------------------------------------------------------------------ data


def test_snapshot_restores_all_data(grid: Grid, main: BranchEnvironment, feature: BranchEnvironment) -> None:
    mark = f"kept{time.time_ns()}"
    file = f"/srv/shared/store/pub/media/{mark}.txt"
    grid.ask(feature.branch, "mysql", f'{SQL} "CREATE TABLE {mark} AS SELECT 7 AS seven"')
    grid.ask(feature.branch, "app", f"echo before >{file}")
    grid.integration.snapshot(PROJECT, feature.branch, "before")
    with pytest.raises(InputError, match="already has a snapshot named before"):
        grid.integration.snapshot(PROJECT, feature.branch, "before")
    grid.ask(feature.branch, "mysql", f'{SQL} "DROP TABLE {mark}"')
    grid.ask(feature.branch, "app", f"rm {file}")
    with pytest.raises(InputError, match="has no snapshot other; available: before"):
        grid.integration.restore(PROJECT, feature.branch, "other", grid.lines.append)
    grid.integration.restore(PROJECT, feature.branch, "before", grid.lines.append)
    assert grid.ask(feature.branch, "mysql", f'{SQL} "SELECT seven FROM {mark}"') == "7"
    assert grid.ask(feature.branch, "app", f"cat {file}") == "before"
    assert grid.page(feature.branch)[0] == 200


def test_sync_replaces_data_with_the_parents(grid: Grid, main: BranchEnvironment, feature: BranchEnvironment) -> None:
    mark = f"later{time.time_ns()}"
    grid.ask(feature.branch, "mysql", f'{SQL} "CREATE TABLE own AS SELECT 1 AS one"')
    grid.ask("main", "mysql", f'{SQL} "CREATE TABLE {mark} AS SELECT 8 AS eight"')

    def fail_after_the_copy(line: str) -> None:
        if line.startswith("Executing deploy hook"):
            raise KeyboardInterrupt

    try:
        with pytest.raises(KeyboardInterrupt):
            grid.integration.synchronize(PROJECT, feature.branch, fail_after_the_copy)
        wait_for_own = f'until {SQL} "SELECT one FROM own" 2>/dev/null; do sleep 1; done'
        assert grid.ask(feature.branch, "mysql", wait_for_own) == "1"
        grid.integration.synchronize(PROJECT, feature.branch, grid.lines.append)
        assert grid.ask(feature.branch, "mysql", f'{SQL} "SELECT eight FROM {mark}"') == "8"
        assert not grid.tried(feature.branch, "mysql", f'{SQL} "SELECT one FROM own"')
        assert grid.page(feature.branch)[0] == 200
        with pytest.raises(InputError, match="main has no parent"):
            grid.integration.synchronize(PROJECT, "main", grid.lines.append)
    finally:
        grid.ask("main", "mysql", f'{SQL} "DROP TABLE {mark}"')


def test_push_replaces_an_outdated_agent(note: Notes) -> None:
    assert "  updating the agent" not in note.lines
    program = "cd /tmp; echo 'raise SystemExit(1)' >__main__.py"
    note.ask("main", f"{program}; python3 -m zipfile --create /usr/local/lib/trivet/agent.pyz __main__.py")
    note.push("main", "later")
    assert note.lines.count("  updating the agent") == 1
    assert note.page("main").startswith("later")


def test_push_adds_a_service_but_cannot_change_its_type(note: Notes) -> None:
    more = note.source("more")
    services, file = more / ".magento" / "services.yaml", more / ".magento.app.yaml"
    text = services.read_text()
    services.write_text(text + "locks:\n    type: redis:7.0\n", encoding="utf-8")
    related = file.read_text().replace("relationships:\n", 'relationships:\n    locks: "locks:redis"\n')
    file.write_text(related, encoding="utf-8")
    page = note.page("main")
    note.push("main", more)
    assert reaches(note.get("main"), "locks.internal", REDIS.port)
    assert note.page("main") == f"more {int(page.split()[1]) + 1}"
    services.write_text(text + "locks:\n    type: mysql:10.11\n    disk: 512\n", encoding="utf-8")
    file.write_text(related.replace("locks:redis", "locks:mysql"), encoding="utf-8")
    with pytest.raises(InputError, match="changing locks from redis to mysql would lose its data"):
        note.push("main", more)


def test_debian_release_follows_the_php_version(note: Notes, main: BranchEnvironment) -> None:
    assert (note.get("main").debian, main.debian) == ("bookworm", "trixie")
    newer = note.source("newer")
    file = newer / ".magento.app.yaml"
    file.write_text(file.read_text().replace("type: php:8.2", "type: php:8.4"), encoding="utf-8")
    page = note.page("main")
    with pytest.raises(InputError, match=r"type is php:8\.4, but main has Debian 12 with PHP 8\.2"):
        note.push("main", newer)
    assert note.page("main") == page


def test_build_variables_are_set_only_during_the_build(note: Notes) -> None:
    main, folder = note.get("main"), note.source("built")
    set_variable(main, "build:COLOUR", "blue", sensitive=False)
    note.integration.registry.save(main)
    file = folder / ".magento.app.yaml"
    file.write_text(
        file.read_text().replace("php -l pub/index.php", 'printf "$COLOUR" >pub/text.txt'), encoding="utf-8"
    )
    note.push("main", folder)
    assert note.page("main").startswith("blue ")
    names = [
        line.partition("=")[0] for line in note.ask("main", "trivet-agent application shell -- printenv").splitlines()
    ]
    assert "MAGENTO_CLOUD_BRANCH" in names and "COLOUR" not in names


def test_wait_until_ends_on_success_or_timeout(main: BranchEnvironment) -> None:
    containers = Containers(main)
    third = 'echo >>"$1"; test "$(wc -l <"$1")" -ge 3'
    assert containers.wait_until("app", ["sh", "-c", third, "sh", "/run/a name; with $blanks"], 30)
    assert containers.run_command("app", ["cat", "/run/a name; with $blanks"]) == "\n" * 3
    for name, command in (("app", ["false"]), ("app", ["sleep", "60"]), ("missing", ["true"])):
        began = time.monotonic()
        assert not containers.wait_until(name, command, 1)
        assert 1 <= time.monotonic() - began < 15
