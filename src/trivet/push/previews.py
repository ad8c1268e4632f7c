# SPDX-License-Identifier: GPL-3.0-or-later
"""Make a project's preview environments match its open pull requests.

Every decision rests on the API's current state and the stored records, never on a webhook's payload. So deliveries
may be repeated, reordered or lost, and an interrupted update is finished by the next one.
"""

from __future__ import annotations

import subprocess
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from typing import Protocol

from trivet.errors import InputError, TrivetError
from trivet.model.previews import preview_name, preview_number
from trivet.push.merge import Branches, LineCallback
from trivet.push.preview_page import page_path
from trivet.push.preview_store import DEACTIVATED, DEPLOYING, FAILED, LIVE, QUEUED, UNAPPROVED, Preview, PreviewStore
from trivet.push.pull_requests import COMMIT, ApiError, PullRequest, PullRequests, RateLimited, Status
from trivet.push.settings import Project

PREVIEW_REFS = "refs/previews/"
FETCH_PAUSES_SECONDS = (0, 2, 8)
"""A request's ref may be updated a moment after the API reports its new commit."""
_LIVE_MESSAGE = "Live at {}"
_STATUSES = {
    UNAPPROVED: Status.PENDING,
    QUEUED: Status.PENDING,
    DEPLOYING: Status.RUNNING,
    LIVE: Status.SUCCESS,
    # The commit was deployed, so its status must not block a merge.
    DEACTIVATED: Status.SUCCESS,
    FAILED: Status.FAILED,
}


class Environments(Protocol):
    """The branch environments of one project."""

    def exists(self, branch: str) -> bool: ...

    def is_deactivated(self, branch: str) -> bool: ...

    def is_busy(self, branch: str) -> bool:
        """Return whether a push or another activity is running."""

    def has_room_for(self, branch: str) -> bool:
        """Return whether the limit of active environments allows this one."""

    def deploy(self, preview: Preview, log: LineCallback) -> str:
        """Deploy the preview's commit, and return the shop's URL."""

    def delete(self, branch: str, log: LineCallback) -> None:
        """Delete an environment, if it exists."""


@dataclass(slots=True)
class PreviewUpdater:
    """Creates, updates and removes previews.

    Attributes:
        address: The URL of the project's webhook, below which the pages are.
        problems: What failed, apart from deploys. The next update tries it again.
    """

    project: Project
    api: PullRequests
    store: PreviewStore
    branches: Branches
    environments: Environments
    address: str
    log: LineCallback
    sleep: Callable[[float], None] = time.sleep
    problems: list[str] = field(default_factory=list)

    def update(self, *, retry: bool = False) -> None:
        """Update all previews. ``retry`` also deploys the commits that have failed."""
        attempted: set[tuple[int, str]] = set()
        with self._session():
            while True:
                # A deploy takes minutes, so the requests are read again after each.
                previews = self._synchronize(retry=retry)
                retry = False
                waiting = (item for item in previews if (item.number, item.commit) not in attempted)
                if (preview := next(filter(self._can_deploy, waiting), None)) is None:
                    return
                attempted.add((preview.number, preview.commit))
                with self.noting_problems(preview.name):
                    self._deploy(preview)

    def approve(self, number: int, commit: str, by: str) -> Preview:
        """Approve the newest commit of a fork's request, and deploy it if there is room.

        Raises:
            InputError: The request is not open, is not a fork's, or has another commit by now.
        """
        name, advice = preview_name(number), "trivet environment preview list"
        if not COMMIT.fullmatch(commit):
            # The author could make another commit with the same abbreviation.
            raise InputError("specify the full ID of the commit that you reviewed", advice)
        with self._session():
            if (request := self.api.list_open().get(number) or self.api.find_open(number)) is None:
                raise InputError(f"there is no open pull request {number}", advice)
            if not request.fork:
                raise InputError(f"{name} is not from a fork, and needs no approval", advice)
            if request.commit != commit:
                raise InputError(f"{name} is now at {request.commit}; review that commit, and approve it", advice)
            preview = self._record(request)
            preview.approved, preview.approved_by = commit, by
            self._plan(preview, retry=True)
            if self._can_deploy(preview):
                with self.noting_problems(name):
                    self._deploy(preview)
            return preview

    @contextmanager
    def _session(self) -> Iterator[None]:
        with self.store.lock():
            if (until := self.store.rate_limited_until) > time.time():
                raise RateLimited(until)
            try:
                yield
            except RateLimited as error:
                self.store.rate_limited_until = error.until
                raise

    @contextmanager
    def noting_problems(self, name: str) -> Iterator[None]:
        """Keep one request's problem from stopping the others."""
        try:
            yield
        except RateLimited:
            raise
        except (TrivetError, OSError, subprocess.TimeoutExpired) as error:
            advice = f" (next: {error.next_command})" if isinstance(error, TrivetError) and error.next_command else ""
            if (problem := f"{name}: {error}{advice}") not in self.problems:
                self.problems.append(problem)

    def _synchronize(self, *, retry: bool) -> list[Preview]:
        """Remove the previews of closed requests, and return those of the open ones, oldest first."""
        requests = self.api.list_open()
        for number in self.store.numbers():
            if number not in requests:
                with self.noting_problems(preview_name(number)):
                    if request := self.api.find_open(number):
                        requests[number] = request
                    elif closed := self.store.find(number):
                        self._remove(closed)
        previews = []
        for number, request in sorted(requests.items()):
            if request.commit:
                with self.noting_problems(preview_name(number)):
                    self._plan(preview := self._record(request), retry=retry)
                    previews.append(preview)
        return previews

    def _record(self, request: PullRequest) -> Preview:
        """Return a request's preview, at the request's commit."""
        preview = self.store.find(request.number)
        if preview is not None and preview.fork != request.fork:
            # The project has another origin now. A fork must not inherit the environment.
            self._remove(preview)
            preview = None
        preview = preview or Preview(request.number, request.fork)
        if preview.commit != request.commit:
            self._cancel(preview)
            self.store.remove_log(preview.number)
            preview.commit, preview.state, preview.reported = request.commit, QUEUED, ""
        preview.target = request.target
        return preview

    def _plan(self, preview: Preview, *, retry: bool) -> None:
        """Decide and report a preview's state. One that is still ``deploying`` was interrupted."""
        was_deployed = preview.state in (LIVE, DEACTIVATED)
        deleted = was_deployed and not self.environments.exists(preview.name)
        if deleted:
            preview.url = ""
        if preview.fork and preview.approved != preview.commit:
            command = f"trivet environment preview approve {preview.name} {preview.commit}"
            self._set_state(preview, UNAPPROVED, f"A fork needs approval: {command}")
        elif preview.state == FAILED and not retry:
            self._set_state(preview, FAILED, preview.message)
        elif was_deployed and self.environments.is_deactivated(preview.name):
            self._set_state(preview, DEACTIVATED, f"Deactivated: trivet environment activate {preview.name}")
        elif was_deployed and not deleted:
            self._set_state(preview, LIVE, _LIVE_MESSAGE.format(preview.url))
        elif self.environments.has_room_for(preview.name):
            self._set_state(preview, QUEUED, "Queued")
        else:
            self._set_state(preview, QUEUED, "Waiting: the project has reached its limit of active environments")

    def _can_deploy(self, preview: Preview) -> bool:
        return preview.state == QUEUED and self.environments.has_room_for(preview.name)

    def _deploy(self, preview: Preview) -> None:
        if not preview.owned and self.environments.exists(preview.name):
            self._set_state(preview, FAILED, f"Another environment is named {preview.name}: delete it, and push again")
            return
        self._fetch(preview)
        preview.owned = True
        self._set_state(preview, DEPLOYING, "Deploying")
        with self.store.open_log(preview.number) as file:

            def log(line: str) -> None:
                file.write(f"{line}\n")
                self.log(line)

            try:
                preview.url = self.environments.deploy(preview, log)
                state, message = LIVE, _LIVE_MESSAGE.format(preview.url)
            except Exception as error:  # Otherwise every update would build this commit again.
                if not isinstance(error, TrivetError):
                    traceback.print_exc()
                log(f"E: {error}")
                state, message = FAILED, "The deploy failed: see the log"
        self._set_state(preview, state, message)

    def _fetch(self, preview: Preview) -> None:
        ref = self.api.head_ref(preview.number)
        for seconds in FETCH_PAUSES_SECONDS:
            self.sleep(seconds)
            try:
                fetched = self.branches.fetch(self.project.origin, ref, f"{PREVIEW_REFS}{preview.number}")
            except InputError as error:
                failure = error
                continue
            if fetched == preview.commit:
                return
            failure = InputError(f"{ref} is at {fetched[:7]}, but the API reports {preview.commit[:7]}")
        raise failure

    def _remove(self, preview: Preview) -> None:
        if preview.owned:
            self.environments.delete(preview.name, self.log)
        self.branches.delete_ref(f"{PREVIEW_REFS}{preview.number}")
        self._cancel(preview)
        self.store.remove(preview.number)
        self.log(f"{preview.name}: Removed")

    def _set_state(self, preview: Preview, state: str, message: str) -> None:
        """Store a state, and set the commit status unless the API has it already."""
        if (preview.state, preview.message) != (state, message):
            self.log(f"{preview.name}: {message}")
        preview.state, preview.message = state, message
        if preview != self.store.find(preview.number):
            self.store.save(preview)
        if preview.reported != message:
            with self.noting_problems(preview.name):
                self._send_status(preview, _STATUSES[state], message)
                preview.reported = message
                self.store.save(preview)

    def _cancel(self, preview: Preview) -> None:
        """End the status of a commit that will not be deployed. The API may no longer have the commit."""
        if preview.reported and preview.state not in (LIVE, DEACTIVATED, FAILED):
            with suppress(ApiError):
                self._send_status(preview, Status.CANCELED, "Not deployed")

    def _send_status(self, preview: Preview, status: Status, message: str) -> None:
        request = PullRequest(preview.number, preview.commit, preview.target, preview.fork)
        self.api.set_status(request, status, message, f"{self.address}/{page_path(preview)}")


def parent_candidates(preview: Preview, default: str) -> list[str]:
    """Return the environments whose data a new preview may copy, best first. A fork gets no data."""
    names = () if preview.fork else (preview.target, default)
    return [name for name in names if name and preview_number(name) is None]
