# SPDX-License-Identifier: GPL-3.0-or-later
"""The ``previews`` setting of a project, and the names of preview environments."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from trivet.errors import InputError

GITHUB, GITLAB = "github", "gitlab"
KEYS = ("service", "api", "parent")
_SERVICE_BY_HOST = {"github.com": GITHUB, "gitlab.com": GITLAB}
_NAME = re.compile(r"pr-([1-9][0-9]{0,17})")
_ORIGIN = re.compile(
    r"(?:https://(?:[^/]*@)?(?P<web>[^/@]+)/|ssh://(?:[^/]*@)?(?P<ssh>[^/:@]+)(?::\d+)?/|[^/@:]+@(?P<scp>[^/:]+):/?)"
    r"(?P<path>[\w.-]+(?:/[\w.-]+?)+)(?:\.git)?/?",
    re.ASCII,
)
# The token must not cross a network unencrypted.
_API = re.compile(r"(?:https://[A-Za-z0-9][A-Za-z0-9.-]*|http://127\.0\.0\.1)(?::\d{1,5})?(?:/[\w.-]+)*", re.ASCII)


@dataclass(frozen=True, slots=True)
class PreviewSettings:
    """Where a project's pull requests are.

    Attributes:
        api: The base URL of the service's REST API.
        repository: The repository's path, such as ``me/shop``.
        parent: The branch environment to copy if a request's target branch has none; empty for no data.
    """

    service: str
    api: str
    repository: str
    parent: str = ""


def preview_name(number: int) -> str:
    return f"pr-{number}"


def preview_number(name: str) -> int | None:
    return int(match[1]) if (match := _NAME.fullmatch(name)) else None


def parse_previews(value: Any, origin: str, where: str) -> PreviewSettings | None:
    """Parse a project's ``previews``. Return None if they are off."""
    if value is None or value is False:
        return None
    given = {} if value is True else value
    if not isinstance(given, Mapping) or not set(KEYS) >= set(given):
        raise InputError(f"{where} must be true, false, or a dictionary with no keys other than {', '.join(KEYS)}")
    if (match := _ORIGIN.fullmatch(origin)) is None:
        raise InputError(f"{where} needs the project's origin, such as git@github.com:me/shop.git")
    host = (match["web"] or match["ssh"] or match["scp"]).lower()
    service = str(given.get("service") or _SERVICE_BY_HOST.get(host))
    if service not in (GITHUB, GITLAB):
        raise InputError(f"{where}.service must specify what {host} runs: {GITHUB} or {GITLAB}")
    default = "api.github.com" if host == "github.com" else f"{host}/api/{'v3' if service == GITHUB else 'v4'}"
    api = str(given.get("api") or f"https://{default}").rstrip("/")
    if not _API.fullmatch(api):
        raise InputError(f"{where}.api is {api!r}; it must be an HTTPS URL such as https://git.example.com/api/v4")
    return PreviewSettings(service, api, match["path"], str(given.get("parent") or ""))
