# SPDX-License-Identifier: GPL-3.0-or-later
"""Entry point of ``trivet-agent``. Prints one JSON object; exits with 0, or with 1 and ``{"error": …}``."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Sequence

from trivet.node.agent.commands import dispatch
from trivet.node.specs import magento

BLOCKED_IMPORTS = {"serve": ("ssl",), "heal": ("_hashlib",)}
"""OpenSSL modules that the daemons must not load, which saves 4 MiB per process. ``asyncio`` works without TLS, and
``hashlib`` and ``hmac`` fall back to Python's built-in SHA-256."""

KEEP_UMASK = ("heal", "backup")
"""Commands that keep the umask of their systemd unit. All others use 022, because other accounts read their files
and root's shell may have any umask."""


def main(arguments: Sequence[str] | None = None) -> int:
    argv = sys.argv[1:] if arguments is None else list(arguments)
    command = next(iter(argv), "")
    if command == magento.PROGRAM:
        from trivet.node.magento.main import main as run_recipe

        return run_recipe(argv[1:])
    for name in BLOCKED_IMPORTS.get(command, ()):
        sys.modules.setdefault(name, None)  # type: ignore[arg-type]  # Makes the import fail.
    if command not in KEEP_UMASK:
        os.umask(0o022)
    try:
        code, response = dispatch(argv)
    except KeyboardInterrupt:
        return 130
    print(json.dumps(response))
    return code


if __name__ == "__main__":
    sys.exit(main())
