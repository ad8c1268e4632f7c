# SPDX-License-Identifier: GPL-3.0-or-later
"""Read pull requests and set commit statuses through the REST API of GitHub or GitLab."""

from __future__ import annotations

import http.client
import json
import re
import time
from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import dataclass
from enum import StrEnum
from typing import Any
from urllib.parse import quote, urljoin, urlsplit

from trivet.errors import RemoteError
from trivet.model.previews import GITHUB, PreviewSettings, preview_name

PAGE_SIZE, MAX_PAGES = 100, 10
ATTEMPTS = 4
TIMEOUT_SECONDS = 30.0
MAX_RESPONSE_BYTES = 32 * 2**20
MAX_WAIT_SECONDS = 30.0
"""A rate limit that lasts longer ends the update instead of delaying it."""
MAX_RATE_LIMIT_SECONDS = 3600.0
MAX_DESCRIPTION_LENGTH = 140
"""GitHub's limit. GitLab's is higher."""
CONNECT_HINT = "trivet environment preview connect"
COMMIT = re.compile(r"[0-9a-f]{40}|[0-9a-f]{64}")


class Status(StrEnum):
    """The state of a commit status, by GitLab's names."""

    PENDING = "pending"
    RUNNING = "running"
    SUCCESS = "success"
    FAILED = "failed"
    CANCELED = "canceled"


_GITHUB_STATES = {
    Status.PENDING: "pending",
    Status.RUNNING: "pending",
    Status.SUCCESS: "success",
    Status.FAILED: "failure",
}


@dataclass(frozen=True, slots=True)
class PullRequest:
    """An open pull request or merge request.

    Attributes:
        target: The branch that it would be merged into.
        fork: Whether its commits come from another repository.
    """

    number: int
    commit: str
    target: str
    fork: bool


class ApiError(RemoteError):
    """A request failed. ``status`` is 0 if there was no usable response."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message, CONNECT_HINT if status in (401, 403, 404) else None)
        self.status = status


class RateLimited(RemoteError):
    """No request may be sent before ``until``, in epoch seconds."""

    def __init__(self, until: float) -> None:
        super().__init__(f"the API's rate limit is reached until {time.strftime('%H:%M:%S UTC', time.gmtime(until))}")
        self.until = until


class PullRequests:
    """The pull requests of one repository. Methods raise ApiError or RateLimited."""

    def __init__(self, settings: PreviewSettings, token: str, sleep: Callable[[float], None] = time.sleep) -> None:
        self._github, self._token, self._sleep = settings.service == GITHUB, token, sleep
        path = f"repos/{settings.repository}" if self._github else f"projects/{quote(settings.repository, safe='')}"
        self._repository = f"{settings.api}/{path}"
        self._requests = f"{self._repository}/{'pulls' if self._github else 'merge_requests'}"

    def head_ref(self, number: int) -> str:
        """Return the ref under which the target repository has a request's commit, even if it is a fork's."""
        return f"refs/{'pull' if self._github else 'merge-requests'}/{number}/head"

    def list_open(self) -> dict[int, PullRequest]:
        """Return the newest open requests by number. One can be missing if another closes between two pages."""
        found: dict[int, PullRequest] = {}
        query = f"state={'open' if self._github else 'opened'}&per_page={PAGE_SIZE}"
        for page in range(1, MAX_PAGES + 1):
            items, headers = self._call(f"{self._requests}?{query}&page={page}")
            if not isinstance(items, list):
                raise ApiError(f"{self._requests} did not return a list")
            found |= {request.number: request for request in map(self._parse, items) if request}
            # The link's URL is not used: behind a proxy, it may name another host.
            if 'rel="next"' not in headers.get("link", "") and not headers.get("x-next-page"):
                break
        return found

    def find_open(self, number: int) -> PullRequest | None:
        """Return a request, or None if it is closed, merged or deleted.

        Call :meth:`list_open` first: a token without access also gets 404.
        """
        try:
            return self._parse(self._call(f"{self._requests}/{number}")[0])
        except ApiError as error:
            if error.status == 404:
                return None
            raise

    def set_status(self, request: PullRequest, status: Status, description: str, url: str) -> None:
        # Two requests can have the same commit, so each has a status of its own.
        body = {
            "state": str(status),
            "context": f"trivet/{preview_name(request.number)}",
            "description": description[:MAX_DESCRIPTION_LENGTH],
            "target_url": url,
        }
        if self._github:
            if status not in _GITHUB_STATES:
                return
            body["state"] = _GITHUB_STATES[status]
            # GitHub asks for a second between writes.
            self._sleep(1)
        elif request.fork:
            # Otherwise no ref is sent, so that the status joins the commit's pipeline instead of replacing it.
            body["ref"] = self.head_ref(request.number)
        try:
            self._call(f"{self._repository}/statuses/{request.commit}", body)
        except ApiError as error:
            # GitLab refuses to repeat a pending or running state.
            if error.status != 400 or "Cannot transition status" not in error.message:
                raise

    def _parse(self, item: Any) -> PullRequest | None:
        """Return None for a closed request. Unless both repositories are known to be the same, it is a fork."""
        try:
            if item["state"] in ("closed", "merged"):
                return None
            if self._github:
                number, commit, target = item["number"], item["head"]["sha"], item["base"]["ref"]
                source, destination = ((item[side].get("repo") or {}).get("id") for side in ("head", "base"))
            else:
                # GitLab sets the commit a moment after the request is opened.
                number, commit, target = item["iid"], item["sha"] or "", item["target_branch"]
                source, destination = item.get("source_project_id"), item.get("target_project_id")
            if commit and not COMMIT.fullmatch(commit):
                raise ValueError("invalid commit ID")
            return PullRequest(int(number), commit, str(target), fork=source is None or source != destination)
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise ApiError(f"{self._requests} returned an invalid request: {error!r}") from error

    def _call(self, url: str, body: Mapping[str, str] | None = None) -> tuple[Any, dict[str, str]]:
        """Send a GET, or a POST of ``body``, and return the JSON and the headers. All calls are safe to repeat."""
        wait = 0.0
        for attempt in range(ATTEMPTS):
            if wait:
                self._sleep(wait)
            wait = 2.0**attempt
            try:
                status, headers, text = self._send(url, body)
                if 200 <= status < 300:
                    return json.loads(text), headers
            except (OSError, ValueError, http.client.HTTPException) as error:
                failure: RemoteError = ApiError(f"{url} failed: {error}")
                continue
            failure = ApiError(f"{url} returned {status}: {' '.join(text[:300].split())}", status)
            if (limited := _rate_limit_seconds(status, headers, text)) is not None:
                wait, failure = limited, RateLimited(time.time() + limited)
                if wait > MAX_WAIT_SECONDS:
                    break
            elif status in (301, 302, 307, 308):
                # A renamed repository. The token goes to no other host.
                location = urljoin(url, headers.get("location", ""))
                if urlsplit(location)[:2] != urlsplit(url)[:2]:
                    break
                url, wait = location, 0.0
            elif status < 500 and status != 409:  # GitLab returns 409 while another status of the commit is set.
                break
        raise failure

    def _send(self, url: str, body: Mapping[str, str] | None) -> tuple[int, dict[str, str], str]:
        parts = urlsplit(url)
        headers = {"Authorization": f"Bearer {self._token}", "User-Agent": "trivet", "Content-Type": "application/json"}
        headers["Accept"] = "application/vnd.github+json" if self._github else "application/json"
        connect = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
        with closing(connect(parts.netloc, timeout=TIMEOUT_SECONDS)) as connection:
            path = f"{parts.path}?{parts.query}" if parts.query else parts.path
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
            text = response.read(MAX_RESPONSE_BYTES).decode(errors="replace")
            return response.status, {name.lower(): value for name, value in response.getheaders()}, text


def _rate_limit_seconds(status: int, headers: Mapping[str, str], text: str) -> float | None:
    """Return how long to wait if the response reports a rate limit. GitHub also uses 403 for that."""
    exhausted = "0" in (headers.get("x-ratelimit-remaining"), headers.get("ratelimit-remaining"))
    retry_after = headers.get("retry-after", "")
    if status != 429 and not (status == 403 and (exhausted or retry_after or "rate limit" in text.lower())):
        return None
    reset = headers.get("x-ratelimit-reset") or headers.get("ratelimit-reset", "")
    seconds = 60.0
    if retry_after.isdecimal():
        seconds = float(retry_after)
    elif exhausted and reset.isdecimal():
        seconds = float(reset) - time.time()
    return min(max(seconds, 1.0), MAX_RATE_LIMIT_SECONDS)
