# SPDX-License-Identifier: GPL-3.0-or-later
"""Who did what, or was refused, and by which token: lines of JSON, a file for each month."""

from __future__ import annotations

import json
import time
from contextlib import suppress
from pathlib import Path

from trivet.console_backend.caller import Caller
from trivet.console_backend.wire import Data
from trivet.model.roles import ADMIN

SHOWN = 100
READ_BYTES = 2**19
"""Of the end of this month's file, and of the one before."""


class Audit:
    """The files in a folder. Nothing removes them."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)

    def note(self, caller: Caller, what: str, project: str = "", activity: str = "") -> None:
        """Keep a line."""
        who = {"by": caller.person, "token": caller.token}
        line = json.dumps({"at": time.time(), **who, "what": what, "project": project, "activity": activity})
        with (self._folder / time.strftime("%Y-%m.jsonl", time.gmtime())).open("a", encoding="ascii") as file:
            file.write(line + "\n")

    def read(self, caller: Caller) -> Data:
        """The last lines, the newest first: one's own, and for an admin those of the project and its people."""
        led = [project for name, project in caller.projects.items() if caller.may(ADMIN, name)]
        people = {caller.person, *(person for project in led for person in project.pushers)}

        def seen(line: Data) -> bool:
            if not line["project"]:
                return line["by"] in people
            own = line["by"] == caller.person and line["project"] in caller.projects
            return own or any(project.name == line["project"] for project in led)

        found = []
        for path in sorted(self._folder.glob("*.jsonl"))[-2:]:
            with path.open("rb") as file:
                file.seek(max(0, path.stat().st_size - READ_BYTES))
                for text in file:
                    with suppress(ValueError, KeyError, TypeError):
                        if seen(line := json.loads(text)):
                            found.append(line)
        return {"audit": found[::-1][:SHOWN]}
