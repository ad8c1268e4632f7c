# SPDX-License-Identifier: GPL-3.0-or-later
"""A provider for any kind of machine, which delegates every action to the operator's own program.

The protocol (docs/how-to/providers.md, "Your own program", has a tested example):

- The inventory's ``trivet_provider_command`` is called as
  ``PROGRAM check|stop|resize|start|create|check-create|delete NODE``.
- Standard input is one line of JSON: ``{"verb", "node", "address", "size": {"name", "cpus", "memory_mib"},
  "environment"}``. Address and size are null if they do not apply. The same values are in the environment variables
  TRIVET_NODE, TRIVET_ADDRESS, TRIVET_SIZE, TRIVET_CPUS, TRIVET_MEMORY_MIB and TRIVET_ENVIRONMENT.
- An output line that starts with ``{`` is a response: a JSON object with ``progress`` (a message for the operator)
  or ``address`` (required for ``create``). Other lines are ignored.
- Exit code 0 means success. Otherwise the program's last lines of output are reported as the error.
- Every action must be idempotent, even while an earlier call is still running: the program runs in its own session,
  and continues if Trivet is interrupted or dies.
"""

from __future__ import annotations

import contextlib
import ipaddress
import json
import os
import shutil
import signal
import subprocess
import tempfile
from dataclasses import asdict
from typing import IO, Any

from trivet.errors import InputError, TrivetError
from trivet.machines.providers.progress import ProgressCallback, ignore_progress
from trivet.model.environment import Environment, Node
from trivet.model.size import Size, size_named
from trivet.node.common.wait import attempts

TIMEOUT_SECONDS = 1800
GRACE_SECONDS = 10
POLL_SECONDS = 0.05


class CommandProvider:
    def __init__(self, environment: Environment, on_progress: ProgressCallback = ignore_progress) -> None:
        program = str(environment.variables.get("trivet_provider_command") or "")
        if not program or shutil.which(program) is None:
            raise InputError(
                f"{environment.inventory}: trivet_provider_command is {program!r}; "
                "provider command needs an executable program (see docs/how-to/providers.md)"
            )
        self._program = program
        self._environment = environment
        self._on_progress = on_progress

    def check(self, node: Node, size: str = "") -> None:
        self._call("check", node.name, node.address)

    def target(self, size: str) -> Size:
        return size_named(size)

    def stop(self, node: Node) -> None:
        self._call("stop", node.name, node.address)

    def resize(self, node: Node, size: str) -> None:
        self._call("resize", node.name, node.address, self.target(size))

    def start(self, node: Node) -> None:
        self._call("start", node.name, node.address)

    def record(self, variable: str, value: str) -> bool:
        """Return False: the operator maintains the inventory."""
        return False

    def create(self, name: str, size: str, address: str | None = None) -> str:
        """Create a machine and return the address that the program reports. It must be an unused IPv4 address."""
        response = self._call("create", name, address, self.target(size))
        return self._validate_address(name, response.get("address"))

    def admit(self, node: Node) -> None:
        """Do nothing: this provider manages no load balancer."""

    def check_create(self, name: str, size: str, address: str | None = None) -> None:
        """Check that the program could create the machine. A program that lacks this action fails the check."""
        self._call("check-create", name, address, self.target(size))

    def delete(self, node: Node) -> None:
        self._call("delete", node.name, node.address)

    def _validate_address(self, name: str, reported: Any) -> str:
        call = f"{self._program} create {name}"
        try:
            # Accept strings only: ipaddress would read the number 17 as 0.0.0.17.
            address = str(ipaddress.IPv4Address(reported if isinstance(reported, str) else ""))
        except ValueError as error:
            description = "no address" if reported is None else f"{reported!r}, which is not an IPv4 address"
            raise TrivetError(
                f"{call} succeeded but returned {description}; expected a line such as "
                '{"address": "192.0.2.14"} on its standard output',
                "fix the program; create can safely be repeated",
            ) from error
        taken = {node.address: node.name for node in self._environment.machines if node.name != name}
        taken |= dict.fromkeys(self._environment.gateways, "a gateway")
        if address in taken:
            raise TrivetError(f"{call} returned {address}, which is the address of {taken[address]}")
        return address

    def _call(self, action: str, name: str, address: str | None, size: Size | None = None) -> dict[str, Any]:
        """Run the program for one action and return its merged responses. Later values override earlier ones."""
        call = f"{self._program} {action} {name}"
        request = {
            "verb": action,
            "node": name,
            "address": address,
            "size": asdict(size) if size else None,
            "environment": self._environment.name,
        }
        variables = {
            "TRIVET_NODE": name,
            "TRIVET_ADDRESS": address or "",
            "TRIVET_ENVIRONMENT": self._environment.name,
            "TRIVET_SIZE": size.name if size else "",
        }
        if size:
            variables |= {"TRIVET_CPUS": str(size.cpus), "TRIVET_MEMORY_MIB": str(size.memory_mib)}
        # Use files, not pipes: a program that outlives Trivet must not block or be killed when it prints.
        with tempfile.TemporaryFile() as stdin, tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
            stdin.write(json.dumps(request).encode() + b"\n")
            stdin.seek(0)
            try:
                process = subprocess.Popen(
                    [self._program, action, name],
                    env={**os.environ, **variables},
                    stdin=stdin,
                    stdout=output,
                    stderr=errors,
                    # In its own session, Ctrl-C does not reach the program and cannot leave a machine half stopped.
                    start_new_session=True,
                )
            except OSError as error:
                raise TrivetError(f"{call} could not be started: {error.strerror}") from error
            responses = _ResponseReader(output, call, self._on_progress)
            _wait(process, call, responses)
            if process.returncode != 0:
                reason = _last_lines(errors) or _last_lines(output) or "no output"
                raise TrivetError(f"{call} failed with exit code {process.returncode}: {reason}")
            return responses.finish()


class _ResponseReader:
    """Parse the program's output while it runs, and forward its progress messages."""

    def __init__(self, output: IO[bytes], call: str, on_progress: ProgressCallback) -> None:
        self._output = output
        self._call = call
        self._on_progress = on_progress
        self._position = 0
        self._partial_line = b""
        self._responses: dict[str, Any] = {}
        self._malformed = ""

    def read(self) -> None:
        """Process the complete lines written so far."""
        # Do not seek: the file offset is shared with the program.
        while chunk := os.pread(self._output.fileno(), 65536, self._position):
            self._position += len(chunk)
            *lines, self._partial_line = (self._partial_line + chunk).split(b"\n")
            for line in lines:
                self._parse_line(line)

    def finish(self) -> dict[str, Any]:
        """Process the remaining output and return the merged responses.

        Raises:
            TrivetError: A line was malformed. This is raised only now, so that the action is not interrupted.
        """
        self.read()
        self._parse_line(self._partial_line)
        if self._malformed:
            raise TrivetError(
                f"{self._call} printed {self._malformed}, which is not JSON; a line that starts with {{ must "
                'be an object such as {"progress": "waiting for the disk"} or {"address": "192.0.2.14"}',
                "fix the program; the action can safely be repeated",
            )
        return self._responses

    def _parse_line(self, line: bytes) -> None:
        text = line.decode(errors="replace").strip()
        if not text.startswith("{"):
            return
        try:
            response = json.loads(text)
        except ValueError:
            self._malformed = self._malformed or text[:200]
            return
        if response.get("progress"):
            self._on_progress(str(response["progress"]))
        self._responses |= response


def _wait(process: subprocess.Popen[bytes], call: str, responses: _ResponseReader) -> None:
    """Wait for the program to exit. On timeout, terminate its process group and raise a TrivetError."""
    for _ in attempts(TIMEOUT_SECONDS, POLL_SECONDS):
        if process.poll() is not None:
            return
        responses.read()
    for number in (signal.SIGTERM, signal.SIGKILL):
        with contextlib.suppress(ProcessLookupError):
            # A session leader's pid is also its process group id.
            os.killpg(process.pid, number)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(GRACE_SECONDS)
    raise TrivetError(
        f"{call} timed out after {TIMEOUT_SECONDS} s, and was terminated with its child processes",
        "check the machine at your provider; the action can safely be repeated",
    )


def _last_lines(stream: IO[bytes]) -> str:
    size = os.fstat(stream.fileno()).st_size
    text = os.pread(stream.fileno(), 4096, max(0, size - 4096)).decode(errors="replace")
    return " / ".join(text.strip().splitlines()[-3:])
