# SPDX-License-Identifier: GPL-3.0-or-later
"""Run a playbook through ansible-runner and report its progress.

The event handler must be fast: a slow one causes timeouts in ansible-runner (its issue 1343).
"""

from __future__ import annotations

import difflib
import os
import re
import shutil
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.containers.shell import EXIT_WITH_PARENT
from trivet.errors import PlaybookError, TrivetError
from trivet.machines.ansible.settings import ansible_environment
from trivet.model.environment import Environment
from trivet.paths import cache_directory, collection_root, ensure_directory, state_directory

# Use Trivet's own interpreter, so that modules can import the packages installed with Trivet.
CONTROLLER_INVENTORY: dict[str, Any] = {
    "all": {
        "hosts": {"localhost": {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}},
    }
}
MAX_SAVED_LOGS = 50
COLOR_CODE = re.compile(r"\x1b\[[0-9;]*m")
FINAL_EVENTS = ("runner_on_ok", "runner_on_failed", "runner_on_unreachable")


@dataclass(frozen=True, slots=True)
class PlaybookEvent:
    """The start of a task, or its result on one node.

    Attributes:
        state: ``begins`` (``node`` is then empty), ``ok``, ``changed``, ``failed`` or ``unreachable``.
        diff: A unified diff of the change, in check or diff mode.
    """

    node: str
    role: str
    task: str
    state: str
    seconds: float
    message: str = ""
    diff: str = ""


@dataclass(slots=True)
class PlaybookResult:
    """The result of a playbook. Counts are summed over all nodes.

    Attributes:
        data: The values that it set with ``ansible.builtin.set_stats``.
    """

    changed: int = 0
    ok: int = 0
    data: dict[str, Any] = field(default_factory=dict)
    tasks: list[PlaybookEvent] = field(default_factory=list)
    failures: list[PlaybookEvent] = field(default_factory=list)


Listener = Callable[[PlaybookEvent], None]
FailedItems = dict[tuple[str, str], str]
"""The message of the first failed item of each running loop, by host and task ID."""


def run_playbook(
    environment: Environment | Mapping[str, Any],
    playbook: str,
    *,
    variables: Mapping[str, Any] | None = None,
    limit: Sequence[str] = (),
    tags: Sequence[str] = (),
    check: bool = False,
    diff: bool = False,
    verbose: bool = False,
    listener: Listener = lambda event: None,
    interruptible: bool = True,
    timeout: float = 3600,
) -> PlaybookResult:
    """Run a playbook of the collection against an environment, or against an inventory given as data.

    Args:
        playbook: A path relative to playbooks/, such as ``rotation/stop.yml``.
        limit: The nodes to run on; all if empty.
        check: Use Ansible's check mode, which implies ``diff``.
        verbose: Print Ansible's own output.
        interruptible: Cancel the playbook on Ctrl-C and SIGTERM. Otherwise the caller's signal handlers apply.
        timeout: Seconds for the whole playbook.

    Raises:
        PlaybookError: A task failed or a node was unreachable.
    """
    # Imported here: most commands run no playbook.
    from ansible_runner.interface import init_runner

    result = PlaybookResult()
    failed_items: FailedItems = {}
    base = ensure_directory(cache_directory() / "runs")
    ensure_directory(cache_directory() / "facts", 0o700)
    private_data_dir = Path(tempfile.mkdtemp(prefix="run-", dir=base))
    # ansible-runner does not restore these handlers, and its own would swallow every later Ctrl-C.
    handlers = {number: signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        run = init_runner(
            private_data_dir=str(private_data_dir),
            # Relative paths in the inventory resolve from here, as with ansible-playbook.
            project_dir=str(Path.cwd()),
            playbook=str(collection_root() / "playbooks" / playbook),
            inventory=environment if isinstance(environment, Mapping) else str(environment.inventory),
            limit=",".join(limit) or None,
            tags=",".join(tags) or None,
            extravars=dict(variables or {}),
            cmdline=" ".join(["--check"] * check + ["--diff"] * (check or diff)) or None,
            envvars=ansible_environment(),
            quiet=not verbose,
            event_handler=lambda event: _handle_event(event, result, failed_items, listener),
            # ansible-runner installs its own signal handlers unless it is given a callback.
            cancel_callback=None if interruptible else (lambda: False),
            timeout=int(timeout),
        )
        # ansible-runner ignores SIGHUP in the playbook, which would otherwise keep changing nodes without a lease.
        if shutil.which(EXIT_WITH_PARENT[0]):
            run.config.command[:0] = EXIT_WITH_PARENT
        run.run()
        _raise_on_failure(run, result, playbook)
    finally:
        if threading.current_thread() is threading.main_thread():
            for number, handler in handlers.items():
                signal.signal(number, handler)
        shutil.rmtree(private_data_dir, ignore_errors=True)
    return result


def run_on_controller(
    playbook: str,
    variables: Mapping[str, Any],
    *,
    listener: Listener = lambda event: None,
    timeout: float = 3600,
) -> dict[str, Any]:
    """Run a playbook on this machine, for example to call a cloud API, and return its ``set_stats`` data.

    Ctrl-C and SIGTERM do not cancel it, so that no machine is left half stopped. The caller's signal handlers apply.
    """
    return run_playbook(
        CONTROLLER_INVENTORY, playbook, variables=variables, listener=listener, interruptible=False, timeout=timeout
    ).data


def run_in_container(name: str, playbook: str, variables: Mapping[str, Any]) -> PlaybookResult:
    """Run a playbook against a local container through Incus instead of SSH, treating the container as a node.

    Args:
        name: A running container in the Incus project ``default``.
        variables: Its host variables.
    """
    connection = {"ansible_connection": "community.general.incus", "ansible_python_interpreter": "/usr/bin/python3"}
    inventory = {"trivet_nodes": {"hosts": {name: {**connection, **variables}}}}
    return run_playbook(inventory, playbook, timeout=900)


def _handle_event(
    event: Mapping[str, Any], result: PlaybookResult, failed_items: FailedItems, listener: Listener
) -> bool:
    kind = event.get("event", "")
    data = event.get("event_data") or {}
    if kind == "playbook_on_task_start":
        listener(PlaybookEvent("", _role(data), str(data.get("task") or ""), "begins", 0.0))
    if kind == "playbook_on_stats":
        result.data.update(data.get("artifact_data") or {})
        # Events of no_log tasks hide whether they changed anything, so use Ansible's own count.
        result.changed = sum((data.get("changed") or {}).values())
    outcome = data.get("res") or {}
    task_key = (str(data.get("host")), str(data.get("task_uuid")))
    # The result of a loop only says that an item failed. With ansible-core 2.21, it does not say which.
    if kind == "runner_item_on_failed" and "censored" not in outcome:
        item = outcome.get(outcome.get("ansible_loop_var") or "item", "an item")
        failed_items.setdefault(task_key, f"{item}: {_failure_message(outcome)}")
    if kind not in FINAL_EVENTS:
        return True
    item_message = failed_items.pop(task_key, "")
    state = {"runner_on_failed": "failed", "runner_on_unreachable": "unreachable"}.get(
        kind, "changed" if outcome.get("changed") else "ok"
    )
    if state == "failed" and data.get("ignore_errors"):
        state = "ok"
    failed = state in ("failed", "unreachable")
    task_event = PlaybookEvent(
        node=str(data.get("host", "")),
        role=_role(data),
        task=str(data.get("task") or ""),
        state=state,
        seconds=float(data.get("duration") or 0.0),
        message=(item_message or _failure_message(outcome)) if failed else "",
        diff=_format_diff(outcome.get("diff")) if state == "changed" else "",
    )
    result.tasks.append(task_event)
    if failed:
        result.failures.append(task_event)
    else:
        result.ok += 1
    listener(task_event)
    return True


def _format_diff(parts: Any) -> str:
    lines: list[str] = []
    for part in parts if isinstance(parts, list) else [parts] if parts else []:
        if prepared := part.get("prepared"):
            lines += str(prepared).splitlines()
            continue
        before, after = (str(part.get(name) or "").splitlines() for name in ("before", "after"))
        old, new = (str(part.get(f"{name}_header") or name) for name in ("before", "after"))
        lines += difflib.unified_diff(before, after, old, new, lineterm="", n=1)
    return "\n".join(lines)


def _role(data: Mapping[str, Any]) -> str:
    return str(data.get("role") or "").rpartition(".")[2]


def _failure_message(outcome: Mapping[str, Any]) -> str:
    parts = [str(outcome.get(key) or "").strip() for key in ("msg", "stderr", "detail")]
    # A task that runs out of `until` retries has no message, or since ansible-core 2.19 a generic one.
    if outcome.get("attempts") and parts[0].endswith("Unknown error."):
        parts[0] = ""
    message = "; ".join(part for part in parts if part)[:2000]
    return message or (f"gave up after {outcome['attempts']} attempts" if outcome.get("attempts") else "")


def _raise_on_failure(run: Any, result: PlaybookResult, playbook: str) -> None:
    if run.rc == 0:
        return
    log_hint = _save_log(run, playbook)
    if result.failures:
        # no_log failures have no message, and earlier failures may have been rescued: use the last with a message.
        cause = next((failure for failure in reversed(result.failures) if failure.message), result.failures[-1])
        role = f"{cause.role}: " if cause.role else ""
        raise PlaybookError(f"{cause.node}: {role}{cause.task}: {cause.state}: {cause.message}{log_hint}")
    output = " ".join(run.stdout.read().split())[:1500] if run.stdout else ""
    raise PlaybookError(f"{playbook} ended with status {run.status} (exit code {run.rc}): {output}{log_hint}")


def _save_log(run: Any, playbook: str) -> str:
    """Save the output of a failed playbook. Return a message suffix with its path, or "" if saving fails."""
    stdout_file = Path(run.config.artifact_dir) / "stdout"
    name = f"{time.strftime('%Y-%m-%d-%H%M%S')}-{Path(playbook).stem}-{os.getpid()}.log"
    try:
        directory = ensure_directory(state_directory() / "ansible", 0o700)
        text = COLOR_CODE.sub("", stdout_file.read_text(encoding="utf-8", errors="replace"))
        (directory / name).write_text(text, encoding="utf-8")
        for old in sorted(directory.glob("*.log"))[:-MAX_SAVED_LOGS]:
            old.unlink(missing_ok=True)
    except (OSError, TrivetError):
        return ""
    return f" (full Ansible output: {directory / name})"
