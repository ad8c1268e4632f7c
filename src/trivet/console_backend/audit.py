# SPDX-License-Identifier: GPL-3.0-or-later
"""The audit log of actions and denials, with user and token, as one JSON Lines file per month."""

from __future__ import annotations

import json
import time
from contextlib import suppress
from pathlib import Path

from trivet.console_backend.caller import Caller
from trivet.console_backend.wire import Data
from trivet.model.roles import ADMIN

MAX_ENTRIES = 100
READ_BYTES = 2**19
"""How much is read from the end of each of the two latest files."""


class Audit:
    """The audit log files in a directory. They are never deleted."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        directory.mkdir(parents=True, exist_ok=True, mode=0o700)

    def record(self, caller: Caller, description: str, project: str = "", activity: str = "") -> None:
        actor = {"by": caller.person, "token": caller.token}
        line = json.dumps({"at": time.time(), **actor, "what": description, "project": project, "activity": activity})
        with (self._directory / time.strftime("%Y-%m.jsonl", time.gmtime())).open("a", encoding="ascii") as file:
            file.write(line + "\n")

    def read(self, caller: Caller) -> Data:
        """Return the latest entries, newest first: the caller's own and, for an admin, those of their projects."""
        administered = [project for name, project in caller.projects.items() if caller.has_role(ADMIN, name)]
        people = {caller.person, *(person for project in administered for person in project.pushers)}

        def is_visible(line: Data) -> bool:
            if not line["project"]:
                return line["by"] in people
            own = line["by"] == caller.person and line["project"] in caller.projects
            return own or any(project.name == line["project"] for project in administered)

        entries = []
        for path in sorted(self._directory.glob("*.jsonl"))[-2:]:
            with path.open("rb") as file:
                file.seek(max(0, path.stat().st_size - READ_BYTES))
                for text in file:
                    with suppress(ValueError, KeyError, TypeError):
                        if is_visible(line := json.loads(text)):
                            entries.append(line)
        return {"audit": entries[::-1][:MAX_ENTRIES]}
