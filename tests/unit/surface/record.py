# SPDX-License-Identifier: GPL-3.0-or-later
"""Print what the Trivet of a checkout emits, as JSON lines for tools/surface/compare.py.

    .venv/bin/python -m tests.unit.surface.record CHECKOUT [SECTION...]

Standard error has the exit code and the error message of each command.
"""

from __future__ import annotations

import os
import sys
import tempfile
from pathlib import Path

from tests.unit.surface import fakes, sandbox
from tests.unit.surface.recorder import Recorder


def main(checkout, *sections):
    source = str(Path(checkout).resolve() / "src")
    os.environ["PYTHONPATH"] = source
    sys.path[:0] = [source, str(Path(__file__).parents[3])]
    # Not in $TMPDIR: the path of a Unix socket has at most 107 bytes.
    with tempfile.TemporaryDirectory(prefix="trivet-", dir="/tmp", ignore_cleanup_errors=True) as folder:
        root = Path(folder)
        programs, server = fakes.Programs(root), fakes.Server(root)
        sandbox.enter(root, programs, server.server_address[1])
        fakes.fake_ansible()

        from tests.unit.surface import internals, scenarios

        assert sys.modules["trivet"].__file__.startswith(source), "another Trivet was imported"
        programs.internals = internals
        scenarios.run(Recorder(root, internals.trivet), programs, server, sections)


if __name__ == "__main__":
    main(*sys.argv[1:])
