# SPDX-License-Identifier: GPL-3.0-or-later
"""Running playbooks: Ctrl-C handling, failure messages and diffs."""

from __future__ import annotations

import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import ansible_runner
import pytest
from ansible_runner.utils import signal_handler

from trivet.errors import PlaybookError
from trivet.machines.ansible import PlaybookEvent, run_on_controller, run_playbook
from trivet.model import Environment, Node

ENVIRONMENT = Environment(
    name="shop",
    inventory=Path("inventories/shop"),
    nodes=(Node("shop-1", 1, "192.0.2.11"),),
    gateways=("192.0.2.21",),
    size="6",
    domains=("shop.example",),
)


@pytest.fixture
def pressed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[str]]:
    """Record which handlers see a Ctrl-C during a playbook, with a fake ansible-runner."""
    seen: list[str] = []

    def run(*, cancel_callback: Any, **_options: Any) -> SimpleNamespace:
        # Mirrors ansible_runner.interface.
        cancelled = signal_handler() if cancel_callback is None else cancel_callback
        signal.raise_signal(signal.SIGINT)
        seen.append("the playbook is ended" if cancelled() else "the playbook goes on")
        return SimpleNamespace(rc=0, config=SimpleNamespace(command=[]), run=lambda: None)

    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "password").write_text("dummy password\n")
    monkeypatch.setenv("TRIVET_VAULT_PASSWORD_FILE", str(tmp_path / "password"))
    monkeypatch.setattr(ansible_runner.interface, "init_runner", run)
    before = signal.signal(signal.SIGINT, lambda *_: seen.append("stop requested"))
    yield seen
    signal.signal(signal.SIGINT, before)


def test_ctrl_c_during_a_cloud_playbook_goes_to_the_caller(pressed: list[str]) -> None:
    run_on_controller("providers/aws_stop.yml", {})
    assert pressed == ["stop requested", "the playbook goes on"]


def test_ctrl_c_does_not_cancel_an_uninterruptible_playbook(pressed: list[str]) -> None:
    run_playbook(ENVIRONMENT, "rotation/stop.yml", interruptible=False)
    assert pressed == ["stop requested", "the playbook goes on"]


def test_ctrl_c_cancels_an_interruptible_playbook_and_restores_the_handler(
    pressed: list[str],
) -> None:
    run_playbook(ENVIRONMENT, "site.yml")
    signal.raise_signal(signal.SIGINT)
    assert pressed == ["the playbook is ended", "stop requested"]


def test_a_failed_loop_reports_the_item_and_its_message(tmp_path: Path) -> None:
    playbook = tmp_path / "loop.yml"
    playbook.write_text("""\
- hosts: localhost
  gather_facts: false
  tasks:
    - name: Ask every node
      ansible.builtin.fail:
        msg: "{{ item }} does not answer"
      when: item == 'shop-2'
      loop: [shop-1, shop-2]
""")
    with pytest.raises(PlaybookError, match="Ask every node: failed: shop-2: shop-2 does not answer"):
        run_on_controller(str(playbook), {})


def test_a_failed_no_log_loop_reports_neither_its_item_nor_that_of_an_earlier_loop(tmp_path: Path) -> None:
    playbook = tmp_path / "loop.yml"
    playbook.write_text("""\
- hosts: localhost
  gather_facts: false
  tasks:
    - name: Try every node
      ansible.builtin.fail: {msg: no response}
      loop: [shop-1]
      ignore_errors: true
    - name: Set every password
      ansible.builtin.fail: {msg: "{{ item }} is too short"}
      loop: [hunter2]
      no_log: true
""")
    with pytest.raises(PlaybookError, match=r"Set every password: failed:  \(full Ansible output"):
        run_on_controller(str(playbook), {})


def test_reports_diffs_and_saves_the_output_of_a_failure(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    here = f"{{ansible_connection: local, ansible_python_interpreter: {sys.executable}}}"
    (tmp_path / "hosts.yml").write_text(f"trivet_nodes: {{hosts: {{localhost: {here}}}}}\n")
    playbook = tmp_path / "change.yml"
    playbook.write_text(f"""\
- hosts: trivet_nodes
  gather_facts: false
  tasks:
    - name: Write a line
      ansible.builtin.copy: {{content: "new\\n", dest: {tmp_path}/file, mode: "0644"}}
    - name: Fail
      ansible.builtin.fail: {{msg: no such luck}}
""")
    (tmp_path / "file").write_text("old\n")
    events: list[PlaybookEvent] = []
    environment = replace(ENVIRONMENT, inventory=tmp_path / "hosts.yml")
    with pytest.raises(PlaybookError, match="Fail: failed: no such luck") as raised:
        run_playbook(environment, str(playbook), diff=True, listener=events.append)
    changed = next(event for event in events if event.state == "changed")
    assert "-old" in changed.diff.splitlines() and "+new" in changed.diff.splitlines()
    (log,) = (tmp_path / "state" / "trivet" / "ansible").iterdir()
    assert str(log) in raised.value.message
    assert "TASK [Write a line]" in log.read_text() and "\x1b" not in log.read_text()


def test_counts_changes_of_no_log_tasks(tmp_path: Path) -> None:
    here = f"{{ansible_connection: local, ansible_python_interpreter: {sys.executable}}}"
    (tmp_path / "hosts.yml").write_text(f"trivet_nodes: {{hosts: {{localhost: {here}}}}}\n")
    playbook = tmp_path / "secret.yml"
    playbook.write_text(f"""\
- hosts: trivet_nodes
  gather_facts: false
  tasks:
    - name: Write a password
      ansible.builtin.copy: {{content: not for the log, dest: {tmp_path}/password, mode: "0600"}}
      no_log: true
    - name: Write what everybody may know
      ansible.builtin.copy: {{content: for the log, dest: {tmp_path}/name, mode: "0600"}}
""")
    environment = replace(ENVIRONMENT, inventory=tmp_path / "hosts.yml")
    assert [run_playbook(environment, str(playbook)).changed for _ in range(2)] == [2, 0]


def test_a_task_that_runs_out_of_retries_says_so(tmp_path: Path) -> None:
    playbook = tmp_path / "retries.yml"
    playbook.write_text("""\
- hosts: localhost
  gather_facts: false
  tasks:
    - {name: Wait, trivet.commerce.command: {cmd: "true"}, until: false, retries: 1, delay: 0}
""")
    with pytest.raises(PlaybookError, match=r"Wait: failed: gave up after \d+ attempts"):
        run_on_controller(str(playbook), {})


def test_the_playbook_ends_when_its_caller_is_killed(tmp_path: Path) -> None:
    playbook, marker = tmp_path / "slow.yml", tmp_path / "started"
    playbook.write_text(f"""\
- hosts: localhost
  gather_facts: false
  tasks:
    - trivet.commerce.command: {{argv: [sh, -c, "touch {marker}; sleep 60"]}}
""")

    def wait_for(condition) -> None:
        deadline = time.monotonic() + 30
        while not condition():
            assert time.monotonic() < deadline
            time.sleep(0.1)

    def is_running() -> bool:
        for arguments in Path("/proc").glob("[0-9]*/cmdline"):
            with suppress(OSError):
                if bytes(playbook) in arguments.read_bytes().split(b"\0"):
                    return True
        return False

    program = f"from trivet.machines.ansible import run_on_controller; run_on_controller({str(playbook)!r}, {{}})"
    with subprocess.Popen([sys.executable, "-c", program]) as caller:
        try:
            wait_for(marker.exists)
            assert is_running()
        finally:
            caller.kill()
    wait_for(lambda: not is_running())
