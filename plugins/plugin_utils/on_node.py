# SPDX-License-Identifier: GPL-3.0-or-later
"""Base class for actions that run a command or a Python program on a node without a module.

A module first unpacks, compiles and imports much of Ansible on the node, which costs 0.3 to 0.6 s of CPU
(docs/internals/ansible.md). These actions need only a shell or Python's standard library, and cost well under 0.1 s.
"""

from __future__ import annotations

import inspect
import json
import shlex
from collections.abc import Mapping, Sequence
from types import ModuleType
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.plugins.action import ActionBase

# Reads the program and its arguments from stdin, so that secrets do not appear in the process list.
PYTHON_LOADER = (
    "import json, sys; source, arguments = json.load(sys.stdin); exec(compile(source, 'program', 'exec'), globals())"
)

OUTPUT_MARKER = "trivet-answer-begins"
"""Printed before a script, to separate its output from any login banner."""


class ActionOnNode(ActionBase):
    """An action that needs only a shell on the node, and Python to run a program."""

    TRANSFERS_FILES = False

    def add_drift_checks(self, task_vars: Mapping[str, Any] | None, checks: Sequence[Mapping[str, Any]]) -> None:
        """Tell ``trivet converge`` how a node can detect that this task has work to do. Without it, do nothing."""
        if not task_vars or not (path := task_vars.get("trivet_drift_checks_file")):
            return
        task = self._task
        role = task._role.get_name(include_role_fqcn=False) if task._role else ""
        entry = {
            "host": task.delegate_to or task_vars["inventory_hostname"],
            "role": next((tag for tag in task.tags if tag != "always"), role),
            "checks": [{"name": task.name, **check} for check in checks],
        }
        # One unbuffered write, because the workers of all hosts append to this file.
        with open(path, "ab", buffering=0) as stream:
            stream.write(json.dumps(entry).encode() + b"\n")

    def add_drift_script(self, task_vars: Mapping[str, Any] | None, script: str) -> None:
        """Add a read-only script that fails, or prints something else, when this task has work to do."""
        self.add_drift_checks(task_vars, [{"kind": "script", "script": script}])

    def run_argv(self, argv: Sequence[str], stdin: str = "") -> dict[str, Any]:
        """Run a command without shell interpretation. Return the same result as ``run_script``."""
        return self.run_script(shlex.join(argv), stdin)

    def run_script(self, script: str, stdin: str = "") -> dict[str, Any]:
        """Run a shell script with the play's connection, user and privileges.

        Returns:
            rc, stdout, stdout_lines, stderr and stderr_lines. Exit code 255 is reported as 254, because ssh uses it for
            an unreachable node.
        """
        # Always send input: without it, Ansible allocates a terminal, which merges stdout and stderr.
        input_text = stdin or "\n"
        subshell = f"(\n{script}\n){'' if stdin else ' </dev/null'}"
        text = f"echo {OUTPUT_MARKER}; {subshell}; code=$?; [ $code -ne 255 ] || code=254; exit $code"
        # Quoted as one argument, because Ansible appends to the command.
        process = self._low_level_execute_command(shlex.join(["/bin/sh", "-c", text]), in_data=input_text.encode())
        output = process["stdout"].partition(f"{OUTPUT_MARKER}\n")[2]
        errors = {key: process.get(key) for key in ("rc", "stderr", "stderr_lines")}
        return {**errors, "stdout": output, "stdout_lines": output.splitlines()}

    def run_program(self, program: ModuleType, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Run a module's ``main(arguments)`` with the node's Python, and return the JSON line that it prints.

        Args:
            program: A module of this collection that imports only the standard library.

        Raises:
            AnsibleActionFail: The program printed no result.
        """
        input_text = json.dumps([f"{inspect.getsource(program)}\nmain(arguments)\n", arguments])
        process = self.run_script(shlex.join(["python3", "-I", "-S", "-c", PYTHON_LOADER]), input_text)
        lines = process["stdout_lines"]
        try:
            result: dict[str, Any] = json.loads(lines[-1])
        except (IndexError, ValueError):
            output = process["stderr"].strip() or process["stdout"].strip() or "no output"
            raise AnsibleActionFail(f"no result from the node, exit code {process['rc']}: {output}") from None
        return result
