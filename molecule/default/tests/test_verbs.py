# SPDX-License-Identifier: GPL-3.0-or-later
"""Developer commands for a deployed application: shell, database, mounts, crons, logs and variables."""

from __future__ import annotations

import gzip
import json
import os
import queue
import signal
import subprocess
import threading
import uuid
from pathlib import Path

import pytest
from testinfra.host import Host

from trivet.machines.lab import LabState
from trivet.node.common.wait import wait_until

SECONDS = 300


class Command:
    """Calls ``trivet VERB… LAB …`` as a user does."""

    def __init__(self, lab: LabState) -> None:
        self._lab = lab.name

    def __call__(self, verb: str, *words: str, given: str = "", code: int = 0) -> str:
        result = subprocess.run(
            ["trivet", *verb.split(), self._lab, *words], input=given, capture_output=True, text=True, timeout=SECONDS
        )
        assert result.returncode == code, result.stdout + result.stderr
        return result.stdout if code == 0 else result.stderr


@pytest.fixture(scope="module")
def trivet(lab: LabState, shop: Path) -> Command:
    command = Command(lab)
    command("deploy", str(shop), "--yes")
    return command


def test_command_runs_as_the_application_user(trivet: Command) -> None:
    assert trivet("ssh", "--", "sh", "-c", "whoami; pwd; cat", given="piped in\n") == "store\n/app\npiped in\n"
    assert "Read-only" in trivet("ssh", "--", "touch", "/app/src/new", code=1)
    trivet("ssh", "--", "sh", "-c", "exit 7", code=7)


def test_command_arguments_are_passed_verbatim(trivet: Command) -> None:
    for text in ('for i in 1 2; do echo "[${i}]"; done', "$HOME", "$$ ${HOME} %n %% \\x41 \\", "'\"` ä\t\n;"):
        assert trivet("ssh", "--", "printf", "%s", text) == text
    assert trivet("ssh", "--", "sh", "-c", 'for i in 1 2; do echo "[${i}]"; done') == "[1]\n[2]\n"
    assert trivet("ssh", "--", "sh", "-c", 'printf %s "$1" | od -An -tx1', "sh", "\udcff") == " ff\n"


def test_php_cli_has_the_variables_of_the_environment(trivet: Command) -> None:
    trivet("variable set", "php:memory_limit", "777M")
    trivet("variable set", "env:GREETING", "two words")
    trivet("variable set", "env:TOKEN", "--sensitive", given="not for the log")
    listed = {item["name"]: item["value"] for item in json.loads(trivet("variable list", "--json"))}
    assert listed == {"php:memory_limit": "777M", "env:GREETING": "two words", "env:TOKEN": None}
    assert "is sensitive" in trivet("variable get", "env:TOKEN", code=2)
    assert "not for the log" not in trivet("redeploy", "--yes")
    question = 'echo ini_get("memory_limit"), getenv("GREETING"), getenv("TOKEN");'
    assert trivet("ssh", "--", "php", "-r", question) == "777Mtwo wordsnot for the log"
    trivet("variable delete", "env:TOKEN")
    trivet("redeploy", "--yes")
    assert trivet("ssh", "--", "php", "-r", question) == "777Mtwo words"


def test_database_access_is_limited_to_the_application(trivet: Command, tmp_path: Path) -> None:
    assert trivet("db sql", "SELECT DATABASE(), CURRENT_USER()").splitlines()[1] == "store\tapp_store_mysql_mysql@%"
    assert trivet("db sql", given="SELECT 1 + 1 AS two").split() == ["two", "2"]
    assert "denied" in trivet("db sql", "SELECT * FROM mysql.global_priv", code=1)
    assert "it has database, database-slave" in trivet("db sql", "--relationship", "none", code=2)
    dump = tmp_path / "shop.sql.gz"
    trivet("db dump", "--file", str(dump))
    text = gzip.decompress(dump.read_bytes()).decode()
    assert "CREATE TABLE `store_product`" in text and text.rstrip().splitlines()[-1].startswith("-- Dump completed")
    assert dump.stat().st_mode & 0o077 == 0
    assert "already exists" in trivet("db dump", "--file", str(dump), code=2)


def test_uploads_and_downloads_a_mount(trivet: Command, tmp_path: Path) -> None:
    source = tmp_path / "up" / "wysiwyg"
    source.mkdir(parents=True)
    (source / "a b.txt").write_text("from here\n")
    trivet("mount upload", "pub/media", str(tmp_path / "up"))
    assert trivet("ssh", "--", "stat", "--format", "%U", "pub/media/wysiwyg/a b.txt") == "store\n"
    trivet("mount download", "pub/media", str(tmp_path / "down"), "--exclude", "catalog")
    assert (tmp_path / "down" / "wysiwyg" / "a b.txt").read_text() == "from here\n"
    assert not (tmp_path / "down" / "catalog").exists()
    assert "it has app/etc, log, pub/media" in trivet("mount upload", "src", str(tmp_path), code=2)


def test_a_cron_runs_now_and_its_log_is_read(trivet: Command) -> None:
    assert [item["name"] for item in json.loads(trivet("cron list", "--json"))["crons"]] == ["heartbeat"]
    before = int(trivet("db sql", "SELECT COUNT(*) FROM store_cron_run").split()[-1])
    trivet("cron run", "heartbeat")
    assert int(trivet("db sql", "SELECT COUNT(*) FROM store_cron_run").split()[-1]) > before
    assert "it has heartbeat" in trivet("cron run", "none", code=2)


def test_logs_are_listed_and_read(trivet: Command) -> None:
    assert trivet("logs").split()[:5] == ["access", "error", "php", "cron", "worker"]
    lines = [json.loads(line) for line in trivet("logs", "php", "--lines", "500", "--json").splitlines()]
    assert any("ready to handle connections" in line["text"] for line in lines)
    assert "has no log nothing.log" in trivet("logs", "nothing.log", code=2)


def test_two_logs_are_followed_across_a_rotation_and_a_deploy(
    trivet: Command, lab: LabState, nodes: list[Host]
) -> None:
    mark = uuid.uuid4().hex

    def write(step: str) -> None:
        entry = f"[$(date -Iseconds)] main.ERROR: {step}\\n#0 {mark} \\377\\n[$(date -Iseconds)] main.INFO: other\\n"
        trivet("ssh", "--", "sh", "-ec", f'mkdir -p var/log; printf "{entry}" >>var/log/followed.log')
        nodes[0].check_output(f'echo "$(date "+%Y/%m/%d %T") [warn] {mark} {step}" >>/var/log/nginx/error.log')

    def expect(*wanted: tuple[str, str]) -> None:
        missing = set(wanted)
        while missing:
            line = received.get(timeout=60)
            assert "event" not in line and "main.INFO" not in line["text"], line
            missing -= {(log, text) for log, text in missing if line["log"] == log and text in line["text"]}

    def expect_step(step: str) -> None:
        expect(("error", step), ("followed.log", step), ("followed.log", f"#0 {mark} \ufffd"))

    write("before")
    received: queue.Queue[dict[str, str]] = queue.Queue()
    filters = ("--grep", mark.upper(), "--grep", "ready to handle connections")
    argv = ["trivet", "logs", lab.name, "error", "followed.log", "php", *filters, "--lines", "2", "--follow", "--json"]
    # A shell ignores SIGINT in background jobs, and their children inherit that.
    argv = ["env", "--default-signal=INT", *argv]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, start_new_session=True) as process:
        reader = threading.Thread(target=lambda: [received.put(json.loads(row)) for row in process.stdout], daemon=True)
        reader.start()
        try:
            expect_step("before")
            write("live")
            expect_step("live")
            trivet("ssh", "--", "sh", "-ec", "cd var/log; gzip <followed.log >followed.log.1.gz; : >followed.log")
            nodes[0].check_output("logrotate --force /etc/logrotate.d/nginx")
            write("rotated")
            expect_step("rotated")
            trivet("variable set", "env:FOLLOWED", mark)
            trivet("redeploy", "--yes")
            # The new instance has a unit that did not exist when the command started.
            unit = "trivet-app@$(readlink /etc/trivet/application/current)"
            expect(("php", f"[{nodes[0].check_output(f'systemctl show --value --property MainPID {unit}')}]: "))
            write("deployed")
            expect_step("deployed")
        finally:
            os.killpg(process.pid, signal.SIGINT)
            reader.join(SECONDS)
    assert wait_until(lambda: all(node.run("pgrep -f 'logs --quer[y]'").rc == 1 for node in nodes), 30, 1)
    lines = trivet("logs", "error", "followed.log", "--since", "1h", "--grep", mark).splitlines()
    for log in ("error", "followed.log"):
        steps = [line.split()[-1] for line in lines if f" {log} | " in line and "#0" not in line]
        assert steps == ["before", "live", "rotated", "deployed"]
    trivet("ssh", "--", "sh", "-c", "rm var/log/followed.log*")
    trivet("variable delete", "env:FOLLOWED")


def test_a_pause_of_the_crons_is_a_note_and_outlasts_a_deploy(trivet: Command) -> None:
    trivet("cron pause", "--for", "30min", "--stop")
    trivet("redeploy", "--yes")
    assert json.loads(trivet("cron list", "--json"))["paused"]
    assert "crons are paused by" in trivet("status")
    assert json.loads(trivet("cron resume", "--json")) == {"resumed": True}
    assert "crons are paused" not in trivet("status")


def test_logs_are_rotated_under_an_open_writer_and_old_files_expire(trivet: Command, nodes: list[Host]) -> None:
    script = """
    mkdir -p var/log var/locks var/report
    truncate --size 101M var/log/large.log
    touch --date '2 days ago' var/locks/old var/report/recent
    touch --date '31 days ago' var/report/old
    rm -f var/locks/.trivet-expired var/report/.trivet-expired
    """
    trivet("ssh", "--", "sh", "-ec", script)
    inode = trivet("ssh", "--", "stat", "--format=%i", "var/log/large.log").strip()
    assert nodes[0].service("trivet-housekeeping.timer").is_running
    nodes[0].check_output("systemctl start trivet-housekeeping.service")
    assert trivet("ssh", "--", "stat", "--format=%i %s", "var/log/large.log").split() == [inode, "0"]
    left = trivet("ssh", "--", "sh", "-c", "ls var/log/large.log.* var/locks/old var/report/* 2>/dev/null || :")
    assert left.split() == ["var/log/large.log.1.gz", "var/report/recent"]


def test_a_release_has_a_small_shared_memory_and_survives_an_oom_kill(trivet: Command, nodes: list[Host]) -> None:
    assert trivet("ssh", "--", "df", "--block-size=1M", "--output=size", "/dev/shm").split()[-1] == "256"
    assert "OOMPolicy=continue" in nodes[0].check_output(
        "systemctl show --property OOMPolicy trivet-app@$(readlink /etc/trivet/application/current)"
    )
