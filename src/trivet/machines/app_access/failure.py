# SPDX-License-Identifier: GPL-3.0-or-later
"""Report the failure of a remote command that may itself be ``trivet``."""

from __future__ import annotations

import re
from typing import IO

from trivet.errors import RemoteError
from trivet.node.health.external import describe_exit


def remote_failure(description: str, stderr: IO[bytes], code: int) -> RemoteError:
    """Return the error of a failed command. If it is ``trivet``, keep the next command that it has printed."""
    stderr.seek(0)
    message, _, advice = stderr.read().decode(errors="replace").strip().partition("\n  next: ")
    message = re.split(r"(?m)^(?:error|E): ", message)[-1]
    return RemoteError(f"{description}: {message or describe_exit(code)}", advice or None)
