# SPDX-License-Identifier: GPL-3.0-or-later
"""The virtual machine that the tests share. After a failure its logs are saved below TRIVET_TEST_LOGS.

Set TRIVET_VM_DIRECTORY to an existing directory to keep the disks and the inventory there, and to reuse them.
"""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.vm.machine import Machine, network
from trivet.model.size import SIZES, scaled


@pytest.fixture(scope="session")
def machine(request: pytest.FixtureRequest) -> Iterator[Machine]:
    with tempfile.TemporaryDirectory(prefix="trivet-vm-") as temporary, network() as tap:
        machine = Machine(Path(os.environ.get("TRIVET_VM_DIRECTORY", temporary)).resolve(), tap)
        failed = True
        try:
            machine.start(scaled(SIZES["6"], 1, cpu_limit=1))
            yield machine
            failed = request.session.testsfailed or request.session.exitstatus == pytest.ExitCode.INTERRUPTED
            if not failed and "TRIVET_VM_DIRECTORY" in os.environ:
                machine.shut_down()
        finally:
            try:
                if failed:
                    machine.save_logs(Path(os.environ.get("TRIVET_TEST_LOGS", ".cache/test-logs/vm")))
            finally:
                machine.cut_power()
