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
from trivet.release.build.recipe import uses_composer
from trivet.release.build.work import Work
from trivet.release.project.findings import Report
from trivet.release.project.shop.files import Files
from trivet.release.project.shop.packages import is_vendored

AUTH_FILE, AUTH_VARIABLE, PROJECT_FILE = "auth.json", "COMPOSER_AUTH", "composer.json"
ASK_SECONDS = 20
REFUSED = (401, 403)
GITLAB = {"oauth2": "Authorization: Bearer ", "private-token": "PRIVATE-TOKEN: ", "gitlab-ci-token": "PRIVATE-TOKEN: "}
"""Header prefix for each special password that marks the username as a token (Composer's ``AuthHelper``)."""
METHODS = ("gitlab-oauth", "gitlab-token", "http-basic", "bearer", "custom-headers")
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


def check_credentials(work: Work, environment: Mapping[str, str]) -> None:
    """Request the index of each repository. Skipped if ``vendor/`` is committed, since nothing is downloaded then.

    Raises:
        BuildError: Lists every repository that is unreachable or rejects the request.
    """
    if not work.settings.network or not uses_composer(work.application):
        return
    if is_vendored(Files(work.folder, "", Report())):
        return
    project = work.text_of(PROJECT_FILE)
    config = json.dumps(_json(PROJECT_FILE, project).get("config") or {})
    sources = {
        PROJECT_FILE: config,
        AUTH_FILE: work.text_of(AUTH_FILE),
        AUTH_VARIABLE: environment.get(AUTH_VARIABLE, ""),
    }
    by_host = credentials(sources)
    problems = [_problem(work, item, item.credential or by_host.get(item.host)) for item in repositories(project)]
    failures = [problem for problem in problems if problem]
    if failures:
        raise BuildError(f"composer.json: {'; '.join(failures)}. Aborted build.")


def repositories(text: str) -> tuple[Repository, ...]:
    """Return the HTTP Composer repositories listed in the text of a composer.json."""
    configured = _json(PROJECT_FILE, text).get("repositories", [])
    entries = configured.values() if isinstance(configured, dict) else configured
    return tuple(
        _repository(entry)
        for entry in entries
        if isinstance(entry, dict)
        and entry.get("type") == "composer"
        and str(entry.get("url")).startswith(("http://", "https://"))
    )


def _repository(entry: Mapping[str, Any]) -> Repository:
    parts = urlsplit(str(entry["url"]).rstrip("/"))
    userinfo, _, host = parts.netloc.rpartition("@")
    url = urlunsplit(parts._replace(netloc=host))
    options = entry.get("options")
    if isinstance(options, dict) and options:
        http = options.get("http")
        headers = http.get("header") if isinstance(http, dict) and options.keys() == {"http"} else None
        return Repository(url, Credential(PROJECT_FILE, _headers(headers)))
    return Repository(url, Credential(PROJECT_FILE, _option("user", unquote(userinfo))) if userinfo else None)


def credentials(sources: Mapping[str, str]) -> dict[str, Credential]:
    """Return credentials by host, from Composer JSON texts keyed by source name. Later sources take precedence."""
    by_host: dict[str, Credential] = {}
    for source, text in sources.items():
        for host, option in _options(_json(source, text)):
            by_host[host] = Credential(source, option)
    return by_host


def _options(given: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield (host, curl options) in Composer's order; later methods take precedence."""
    for name in given.keys() - {*METHODS}:
        for host, _ in _table(given, name):
            yield host, ""
    for host, token in _table(given, "gitlab-oauth"):
        yield host, _token(token.get("token") if isinstance(token, dict) else token, "oauth2")
    for host, token in _table(given, "gitlab-token"):
        if isinstance(token, dict):
            yield host, _token(token.get("username"), str(token.get("token", "private-token")))
        else:
            yield host, _token(token, "private-token")
    for host, pair in _table(given, "http-basic"):
        if isinstance(pair, dict):
            yield host, _token(pair.get("username", ""), str(pair.get("password", "")))
    for host, token in _table(given, "bearer"):
        yield host, _option("header", f"Authorization: Bearer {token}")
    for host, headers in _table(given, "custom-headers"):
        yield host, _headers(headers)


def _table(given: Mapping[str, Any], name: str) -> Iterator[tuple[str, Any]]:
    table = given.get(name)
    if isinstance(table, dict):
        yield from table.items()


def _token(user: Any, password: str) -> str:
    """Return the curl option for a username and password, or for a GitLab token given as the username."""
    if password in GITLAB:
        return _option("header", f"{GITLAB[password]}{user}")
    return _option("user", f"{user}:{password}")


def _headers(given: Any) -> str:
    lines = [given] if isinstance(given, str) else given if isinstance(given, list) else []
    return "".join(_option("header", str(line)) for line in lines)


def _option(name: str, value: str) -> str:
    quoted = value.replace("\\", "\\\\").replace('"', '\\"')
    return f'{name} = "{quoted}"\n'


def _json(source: str, text: str) -> dict[str, Any]:
    if not text.strip():
        return {}
    try:
        value = json.loads(text)
    except ValueError as error:
        raise BuildError(f"{source} is not valid JSON: {error}") from error
    if not isinstance(value, dict):
        raise BuildError(f"{source} must contain a JSON object")
    return value


def _problem(work: Work, repository: Repository, credential: Credential | None) -> str:
    """Return why the repository's index cannot be fetched; empty on success or if only Composer can check it."""
    url, host = repository.url, repository.host
    # Pass credentials on stdin: other processes in the builder can read arguments.
    result = work.asked(
        [
            *("curl", "--silent", "--show-error", "--location", "--output", "/dev/null", "--config", "-"),
            *("--max-time", str(ASK_SECONDS), "--write-out", "%{http_code}", repository.index),
        ],
        credential.option if credential is not None else "",
    )
    if result.returncode != 0:
        last_line = result.stderr.strip().splitlines()[-1:] or [f"curl exited with code {result.returncode}"]
        return f"the repository {url} cannot be reached from the builder ({last_line[0]})"
    status = int(result.stdout)
    if credential is not None and not credential.option:
        return ""
    if status in REFUSED and credential is None:
        return (
            f"the repository {url} requires credentials ({status}), but neither {AUTH_FILE} nor {AUTH_VARIABLE} has any"
            f" for {host}"
        )
    if status in REFUSED and credential is not None:
        return f"the repository {url} rejected the credentials for {host} from {credential.source} ({status})"
    if status >= 400:
        return f"the repository {url} did not return packages.json ({status})"
    return ""
