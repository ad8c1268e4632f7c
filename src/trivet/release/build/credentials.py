# SPDX-License-Identifier: GPL-3.0-or-later
"""Check the credentials for each repository in composer.json before a build.

Composer reports bad credentials only as a failed package download, which a cache may hide on one machine but not on
another. The credential formats are in Composer's articles/authentication-for-private-packages.md.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import unquote, urlsplit, urlunsplit

from trivet.errors import BuildError
from trivet.release.build.context import BuildContext
from trivet.release.build.recipe import uses_composer
from trivet.release.project.findings import Report
from trivet.release.project.literals import double_quoted
from trivet.release.project.shop.files import Files, as_dict
from trivet.release.project.shop.packages import is_vendored

AUTH_FILE, AUTH_VARIABLE, PROJECT_FILE = "auth.json", "COMPOSER_AUTH", "composer.json"
REQUEST_TIMEOUT_SECONDS = 20
AUTH_FAILURE_CODES = (401, 403)
GITLAB_TOKEN_HEADERS = {
    "oauth2": "Authorization: Bearer ",
    "private-token": "PRIVATE-TOKEN: ",
    "gitlab-ci-token": "PRIVATE-TOKEN: ",
}
"""Header prefix for each special password that marks the username as a token (Composer's ``AuthHelper``)."""
HEADER_METHODS = ("gitlab-oauth", "gitlab-token", "http-basic", "bearer", "custom-headers")
"""Authentication methods that are sent as a header. Other methods are left for Composer to check."""


@dataclass(frozen=True)
class Credential:
    """Credentials for one host.

    Attributes:
        source: The file or variable that defines them.
        option: curl configuration lines; empty for a method that only Composer supports.
    """

    source: str
    option: str


@dataclass(frozen=True)
class Repository:
    """A Composer repository.

    Attributes:
        url: URL without credentials.
        credential: Credentials from the repository's own entry; None to use those of its host.
    """

    url: str
    credential: Credential | None = None

    @property
    def host(self) -> str:
        return urlsplit(self.url).netloc

    @property
    def index(self) -> str:
        """The URL that Composer requests first (see its ``ComposerRepository``)."""
        return self.url if ".json" in urlsplit(self.url).path else f"{self.url}/packages.json"


def check_credentials(work: BuildContext, environment: Mapping[str, str]) -> None:
    """Request the index of each repository. Skipped if ``vendor/`` is committed, since nothing is downloaded then.

    Raises:
        BuildError: Lists every repository that is unreachable or rejects the request.
    """
    if not work.settings.network or not uses_composer(work.application):
        return
    if is_vendored(Files(work.folder, "", Report())):
        return
    project = work.read_source(PROJECT_FILE)
    config = json.dumps(_parse_json(PROJECT_FILE, project).get("config") or {})
    sources = {
        PROJECT_FILE: config,
        AUTH_FILE: work.read_source(AUTH_FILE),
        AUTH_VARIABLE: environment.get(AUTH_VARIABLE, ""),
    }
    by_host = parse_credentials(sources)
    problems = [
        _check_repository(work, item, item.credential or by_host.get(item.host)) for item in parse_repositories(project)
    ]
    if failures := "; ".join(filter(None, problems)):
        raise BuildError(f"composer.json: {failures}. Aborted build.")


def parse_repositories(text: str) -> tuple[Repository, ...]:
    """Return the HTTP Composer repositories listed in the text of a composer.json."""
    configured = _parse_json(PROJECT_FILE, text).get("repositories")
    entries = configured if isinstance(configured, list) else as_dict(configured).values()
    return tuple(
        _parse_repository(entry)
        for entry in entries
        if isinstance(entry, dict)
        and entry.get("type") == "composer"
        and str(entry.get("url")).startswith(("http://", "https://"))
    )


def _parse_repository(entry: Mapping[str, Any]) -> Repository:
    parts = urlsplit(str(entry["url"]).rstrip("/"))
    userinfo, _, host = parts.netloc.rpartition("@")
    url = urlunsplit(parts._replace(netloc=host))
    if options := as_dict(entry.get("options")):
        headers = as_dict(options["http"]).get("header") if options.keys() == {"http"} else None
        return Repository(url, Credential(PROJECT_FILE, _header_options(headers)))
    return Repository(url, Credential(PROJECT_FILE, _curl_option("user", unquote(userinfo))) if userinfo else None)


def parse_credentials(sources: Mapping[str, str]) -> dict[str, Credential]:
    """Return credentials by host, from Composer JSON texts keyed by source name. Later sources take precedence."""
    return {
        host: Credential(source, option)
        for source, text in sources.items()
        for host, option in _curl_options(_parse_json(source, text))
    }


def _curl_options(auth: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield (host, curl options) in Composer's order; later methods take precedence."""
    for name in auth.keys() - {*HEADER_METHODS}:
        for host in as_dict(auth[name]):
            yield host, ""
    for host, token in as_dict(auth.get("gitlab-oauth")).items():
        yield host, _login_option(token.get("token") if isinstance(token, dict) else token, "oauth2")
    for host, token in as_dict(auth.get("gitlab-token")).items():
        if isinstance(token, dict):
            yield host, _login_option(token.get("username"), str(token.get("token", "private-token")))
        else:
            yield host, _login_option(token, "private-token")
    for host, pair in as_dict(auth.get("http-basic")).items():
        if isinstance(pair, dict):
            yield host, _login_option(pair.get("username", ""), str(pair.get("password", "")))
    for host, token in as_dict(auth.get("bearer")).items():
        yield host, _curl_option("header", f"Authorization: Bearer {token}")
    for host, headers in as_dict(auth.get("custom-headers")).items():
        yield host, _header_options(headers)


def _login_option(user: Any, password: str) -> str:
    """Return the curl option for a username and password, or for a GitLab token given as the username."""
    if password in GITLAB_TOKEN_HEADERS:
        return _curl_option("header", f"{GITLAB_TOKEN_HEADERS[password]}{user}")
    return _curl_option("user", f"{user}:{password}")


def _header_options(headers: Any) -> str:
    lines = [headers] if isinstance(headers, str) else headers if isinstance(headers, list) else []
    return "".join(_curl_option("header", str(line)) for line in lines)


def _curl_option(name: str, value: str) -> str:
    return f"{name} = {double_quoted(value)}\n"


def _parse_json(source: str, text: str) -> dict[str, Any]:
    if not text.strip():
        return {}
    try:
        value = json.loads(text)
    except ValueError as error:
        raise BuildError(f"{source} is not valid JSON: {error}") from error
    if not isinstance(value, dict):
        raise BuildError(f"{source} must contain a JSON object")
    return value


def _check_repository(work: BuildContext, repository: Repository, credential: Credential | None) -> str:
    """Return why the repository's index cannot be fetched; empty on success or if only Composer can check it."""
    url, host = repository.url, repository.host
    # Pass credentials on stdin: other processes in the builder can read arguments.
    result = work.capture(
        [
            *("curl", "--silent", "--show-error", "--location", "--output", "/dev/null", "--config", "-"),
            *("--max-time", str(REQUEST_TIMEOUT_SECONDS), "--write-out", "%{http_code}", repository.index),
        ],
        credential.option if credential else "",
    )
    if result.returncode != 0:
        last_line = result.stderr.strip().splitlines()[-1:] or [f"curl exited with code {result.returncode}"]
        return f"the repository {url} cannot be reached from the builder ({last_line[0]})"
    status = int(result.stdout)
    if credential and not credential.option:
        return ""
    if status in AUTH_FAILURE_CODES:
        if credential:
            return f"the repository {url} rejected the credentials for {host} from {credential.source} ({status})"
        return (
            f"the repository {url} requires credentials ({status}), but neither {AUTH_FILE} nor {AUTH_VARIABLE} has any"
            f" for {host}"
        )
    if status >= 400:
        return f"the repository {url} did not return packages.json ({status})"
    return ""
