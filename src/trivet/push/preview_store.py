# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings and stored state of previews. Root writes them, and the webhook receiver reads them."""

from __future__ import annotations

import json
import secrets
from contextlib import AbstractContextManager
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import TextIO

from trivet.containers.locks import locked
from trivet.errors import InputError
from trivet.model.previews import PreviewSettings, preview_name, preview_number
from trivet.node.common.atomic import replace_file
from trivet.node.health import formats
from trivet.push.settings import CONVERGE_HINT, FILE

DIRECTORY = Path("/srv/trivet/previews")
"""Only root and the ``git`` account can enter it."""
UNAPPROVED, QUEUED, DEPLOYING, LIVE, FAILED = "unapproved", "queued", "deploying", "live", "failed"
DEACTIVATED = "deactivated"
_READABLE = 0o644


def read_preview_settings(file: Path = FILE) -> dict[str, PreviewSettings]:
    """Return the settings of each project that has previews."""
    try:
        projects = formats.GRID_SETTINGS.checked(json.loads(file.read_text(encoding="utf-8")))["projects"]
        return {
            name: PreviewSettings(**formats.known_keys(PreviewSettings, item["previews"]))
            for name, item in projects.items()
            if item.get("previews")
        }
    except FileNotFoundError:
        return {}
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
        raise InputError(f"{file} cannot be read: {error}", CONVERGE_HINT) from error


def check_not_reserved(project: str, branch: str, file: Path = FILE) -> None:
    """Raise an InputError for a preview's name. A fork's code could otherwise meet a branch's data or variables."""
    if preview_number(branch) is not None and project in read_preview_settings(file):
        raise InputError(f"the name {branch} is reserved for the preview of a pull request", "use another branch name")


@dataclass(slots=True)
class Preview:
    """The preview of an open pull request.

    Attributes:
        commit: The request's newest commit, which ``state`` refers to.
        message: The state as a sentence. It is published in the commit status.
        url: The shop's address, once a commit was deployed.
        approved: The commit of a fork that may be built.
        owned: Whether the environment of this name, if there is one, was created for this request.
        reported: The message of the last status that the API accepted for ``commit``.
        key: The secret part of its page's address.
    """

    number: int
    fork: bool
    commit: str = ""
    target: str = ""
    state: str = QUEUED
    message: str = ""
    url: str = ""
    approved: str = ""
    approved_by: str = ""
    owned: bool = False
    reported: str = ""
    key: str = field(default_factory=lambda: secrets.token_hex(16))

    @property
    def name(self) -> str:
        return preview_name(self.number)


class PreviewStore:
    """One project's previews: a record for each, and the log of its last deploy."""

    def __init__(self, project: str, directory: Path = DIRECTORY) -> None:
        self._directory = directory / project

    def lock(self) -> AbstractContextManager[None]:
        """Wait for the right to write."""
        self._directory.mkdir(parents=True, exist_ok=True)
        self._directory.chmod(0o755)
        return locked(self._directory / "lock")

    def numbers(self) -> list[int]:
        return sorted(int(path.stem) for path in self._directory.glob("*.json") if path.stem.isdecimal())

    def find(self, number: int) -> Preview | None:
        path = self._directory / f"{number}.json"
        try:
            data = formats.PREVIEW.checked(json.loads(path.read_text(encoding="utf-8")))
            return Preview(**formats.known_keys(Preview, data))
        except FileNotFoundError:
            return None
        except (OSError, ValueError, TypeError, AttributeError) as error:
            advice = f"rm {path}, and trivet environment delete {preview_name(number)}"
            raise InputError(f"{path} cannot be read: {error}", advice) from error

    def save(self, preview: Preview) -> None:
        replace_file(
            self._directory / f"{preview.number}.json", json.dumps(asdict(preview), indent=2) + "\n", _READABLE
        )

    def remove(self, number: int) -> None:
        self.remove_log(number)
        (self._directory / f"{number}.json").unlink(missing_ok=True)

    def open_log(self, number: int) -> TextIO:
        log = self._log(number).open("w", encoding="utf-8", errors="replace", buffering=1)
        self._log(number).chmod(_READABLE)
        return log

    def read_log(self, number: int, max_bytes: int) -> str:
        """Return the end of a log; empty if there is none."""
        try:
            with self._log(number).open("rb") as log:
                log.seek(max(0, log.seek(0, 2) - max_bytes))
                return log.read(max_bytes).decode(errors="replace")
        except FileNotFoundError:
            return ""

    def remove_log(self, number: int) -> None:
        self._log(number).unlink(missing_ok=True)

    @property
    def rate_limited_until(self) -> float:
        """The time before which the API accepts no request, in epoch seconds."""
        try:
            return float((self._directory / "rate-limit").read_text(encoding="ascii"))
        except (OSError, ValueError):
            return 0.0

    @rate_limited_until.setter
    def rate_limited_until(self, timestamp: float) -> None:
        replace_file(self._directory / "rate-limit", f"{timestamp}\n")

    def _log(self, number: int) -> Path:
        return self._directory / f"{number}.log"
