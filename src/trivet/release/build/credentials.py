# SPDX-License-Identifier: GPL-3.0-or-later
"""Asks the repositories of composer.json for their index before a build, so that a wrong key is told as one.

Composer itself tells of a refused package only, which may lie in a cache on one machine and not on another. What
credentials look like is composer's documentation, articles/authentication-for-private-packages.md.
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
"""Headers by the password that says that the name of the user is a token (composer, ``AuthHelper``)."""
METHODS = ("gitlab-oauth", "gitlab-token", "http-basic", "bearer", "custom-headers")
"""Those that are a header. Whether another one suffices is for composer to find out."""


@dataclass(frozen=True)
class Credential:
    """What a host is shown.

    Attributes:
        source: Where it stands.
        option: Lines of curl's configuration; empty when composer alone knows what to do with it.
    """

    source: str
    option: str


@dataclass(frozen=True)
class Repository:
    """A repository of packages.

    Attributes:
        url: Its address without credentials.
        credential: What it is shown by its own entry; None for that of its host.
    """

    url: str
    credential: Credential | None = None

    @property
    def host(self) -> str:
        """The name that credentials are for."""
        return urlsplit(self.url).netloc

    @property
    def index(self) -> str:
        """The address that composer asks: the repository's own when that names a file (ComposerRepository)."""
        return self.url if ".json" in urlsplit(self.url).path else f"{self.url}/packages.json"


def check_credentials(work: Work, environment: Mapping[str, str]) -> None:
    """Ask each repository once, unless ``vendor/`` is committed and nothing is downloaded.

    Args:
        work: The build.
        environment: Its environment.

    Raises:
        BuildError: One refuses or is not reached; names every one of them.
    """
    if not work.settings.network or not uses_composer(work.application):
        return
    if is_vendored(Files(work.folder, "", Report())):
        return
    project = work.text_of(PROJECT_FILE)
    given = json.dumps(_json(PROJECT_FILE, project).get("config") or {})
    sources = {
        PROJECT_FILE: given,
        AUTH_FILE: work.text_of(AUTH_FILE),
        AUTH_VARIABLE: environment.get(AUTH_VARIABLE, ""),
    }
    known = credentials(sources)
    problems = [_problem(work, item, item.credential or known.get(item.host)) for item in repositories(project)]
    told = [problem for problem in problems if problem]
    if told:
        raise BuildError(f"composer.json: {'; '.join(told)}. Aborted build.")


def repositories(text: str) -> tuple[Repository, ...]:
    """The repositories of packages that a composer.json names.

    Raises:
        BuildError: It is no JSON.
    """
    named = _json(PROJECT_FILE, text).get("repositories", [])
    entries = named.values() if isinstance(named, dict) else named
    return tuple(
        _repository(entry)
        for entry in entries
        if isinstance(entry, dict)
        and entry.get("type") == "composer"
        and str(entry.get("url")).startswith(("http://", "https://"))
    )


def _repository(entry: Mapping[str, Any]) -> Repository:
    parts = urlsplit(str(entry["url"]).rstrip("/"))
    person, _, host = parts.netloc.rpartition("@")
    url = urlunsplit(parts._replace(netloc=host))
    options = entry.get("options")
    if isinstance(options, dict) and options:
        http = options.get("http")
        headers = http.get("header") if isinstance(http, dict) and options.keys() == {"http"} else None
        return Repository(url, Credential(PROJECT_FILE, _headers(headers)))
    return Repository(url, Credential(PROJECT_FILE, _option("user", unquote(person))) if person else None)


def credentials(sources: Mapping[str, str]) -> dict[str, Credential]:
    """What each host is shown, by its name; a later source wins.

    Args:
        sources: JSON of composer by where it stands; empty for one that is not there.

    Raises:
        BuildError: One is no JSON.
    """
    known: dict[str, Credential] = {}
    for source, text in sources.items():
        for host, option in _options(_json(source, text)):
            known[host] = Credential(source, option)
    return known


def _options(given: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """What each host is shown, in composer's order: a later method wins."""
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
    """A name and a password, or a token in the place of the name."""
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
        raise BuildError(f"{source} is no JSON: {error}") from error
    if not isinstance(value, dict):
        raise BuildError(f"{source} is no JSON object")
    return value


def _problem(work: Work, repository: Repository, credential: Credential | None) -> str:
    """Why a repository does not give its index; empty when it does, or when composer alone can tell."""
    url, host = repository.url, repository.host
    # On the standard input, since others of the builder could read an argument.
    asked = work.asked(
        [
            *("curl", "--silent", "--show-error", "--location", "--output", "/dev/null", "--config", "-"),
            *("--max-time", str(ASK_SECONDS), "--write-out", "%{http_code}", repository.index),
        ],
        credential.option if credential is not None else "",
    )
    if asked.returncode != 0:
        said = asked.stderr.strip().splitlines()[-1:] or [f"curl ended with {asked.returncode}"]
        return f"the repository {url} cannot be reached from the builder ({said[0]})"
    status = int(asked.stdout)
    if credential is not None and not credential.option:
        return ""
    if status in REFUSED and credential is None:
        return (
            f"the repository {url} wants credentials ({status}), and neither {AUTH_FILE} nor {AUTH_VARIABLE} has any"
            f" for {host}"
        )
    if status in REFUSED and credential is not None:
        return f"the repository {url} refused the credentials that {credential.source} has for {host} ({status})"
    if status >= 400:
        return f"the repository {url} gave no packages.json ({status})"
    return ""
