# SPDX-License-Identifier: GPL-3.0-or-later
"""Composer credential checks and SBOM generation."""

from __future__ import annotations

import json
import os
import subprocess
import threading
from base64 import b64encode
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace

import pytest
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator

from trivet.errors import BuildError
from trivet.release.build.credentials import Repository, check_credentials, parse_credentials, parse_repositories
from trivet.release.build.sbom import generate
from trivet.release.build.settings import BuildSettings


def test_lists_only_composer_repositories() -> None:
    entries = [
        {"type": "composer", "url": "https://repo.example.com/"},
        {"type": "composer", "url": "satis"},
        {"type": "path", "url": "https://no.example.com"},
        {"packagist.org": False},
    ]
    wanted = (Repository("https://repo.example.com"),)
    assert parse_repositories(json.dumps({"repositories": entries})) == wanted
    assert parse_repositories(json.dumps({"repositories": {"a": entries[0], "packagist.org": False}})) == wanted
    assert parse_repositories("") == parse_repositories("{}") == parse_repositories('{"repositories": null}') == ()


def test_later_credential_source_takes_precedence() -> None:
    one = json.dumps({"http-basic": {"a.example.com": {"username": "u", "password": 'p"\\'}, "b": {}}})
    two = json.dumps({"bearer": {"a.example.com": "token"}})
    known = parse_credentials({"auth.json": one, "COMPOSER_AUTH": ""})
    assert known["a.example.com"].option == 'user = "u:p\\"\\\\"\n'
    known = parse_credentials({"auth.json": one, "COMPOSER_AUTH": two})
    assert known["a.example.com"].source == "COMPOSER_AUTH"
    assert known["a.example.com"].option == 'header = "Authorization: Bearer token"\n'


@pytest.mark.parametrize("text", ["{", "[]"])
def test_invalid_json_error_names_the_source(text: str) -> None:
    with pytest.raises(BuildError, match=r"auth\.json (is not valid JSON|must contain a JSON object)"):
        parse_credentials({"auth.json": text})


class Packages(BaseHTTPRequestHandler):
    """Serves a package index to requests with the right header."""

    def do_GET(self) -> None:
        wanted = {
            "/bearer/packages.json": ("Authorization", "Bearer secret"),
            "/private/packages.json": ("PRIVATE-TOKEN", "secret"),
            "/basic/packages.json": ("Authorization", f"Basic {b64encode(b'u@x:secret').decode()}"),
            "/own/packages.json": ("API-TOKEN", "secret"),
        }
        name, value = wanted.get(self.path, ("Host", None))
        self.send_response(404 if value is None else 200 if self.headers[name] == value else 401)
        self.end_headers()

    def log_message(self, *_words: object) -> None:
        """Suppress request logging."""


@pytest.fixture
def host() -> Iterator[str]:
    """Start a package server and yield its host."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Packages) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"127.0.0.1:{server.server_port}"
        server.shutdown()


def checked(entry: dict[str, object], auth: dict[str, object]) -> None:
    """Check a repository with curl, as a build does."""

    def capture(command: list[str], given: str) -> subprocess.CompletedProcess[str]:
        assert "secret" not in " ".join(command), "other processes in the builder can read arguments"
        variables = {**os.environ, "no_proxy": "*"}
        return subprocess.run(command, input=given, capture_output=True, text=True, env=variables, check=False)

    files = {"composer.json": json.dumps({"repositories": [{"type": "composer", **entry}]})}
    work = SimpleNamespace(
        settings=BuildSettings(),
        application=SimpleNamespace(runtime="php", flavor="composer", dependencies={}),
        read_source=lambda name: files.get(name, ""),
        capture=capture,
        folder=Path("/nonexistent"),
    )
    check_credentials(work, {"COMPOSER_AUTH": json.dumps(auth)})


@pytest.mark.parametrize(
    ("path", "method", "given"),
    [
        ("bearer/packages.json", "gitlab-oauth", "secret"),
        ("bearer", "gitlab-oauth", {"token": "secret", "refresh-token": "r"}),
        ("bearer", "bearer", "secret"),
        ("private/packages.json", "gitlab-token", "secret"),
        ("private", "gitlab-token", {"username": "secret", "token": "private-token"}),
        ("basic", "gitlab-token", {"username": "u@x", "token": "secret"}),
        ("basic", "http-basic", {"username": "u@x", "password": "secret"}),
        ("own", "custom-headers", ["API-TOKEN: secret"]),
        ("basic", "client-certificate", {"local_cert": "/app/client.pem"}),
    ],
)
def test_supports_each_composer_auth_method(host: str, path: str, method: str, given: object) -> None:
    checked({"url": f"http://{host}/{path}"}, {method: {host: given}})


def test_sends_entry_credentials_without_printing_them(host: str) -> None:
    checked({"url": f"http://u%40x:secret@{host}/basic"}, {})
    checked({"url": f"http://{host}/own", "options": {"http": {"header": ["API-TOKEN: secret"]}}}, {})
    checked({"url": f"http://{host}/own", "options": {"ssl": {"local_cert": "client.pem"}}}, {})
    with pytest.raises(
        BuildError, match=rf"http://{host}/basic rejected the credentials for {host} from composer.json"
    ) as refused:
        checked({"url": f"http://u:s3cret@{host}/basic"}, {})
    assert "s3cret" not in refused.value.message


def test_error_names_the_rejecting_repository(host: str) -> None:
    with pytest.raises(BuildError, match=r"requires credentials \(401\)"):
        checked({"url": f"http://{host}/bearer"}, {})
    with pytest.raises(BuildError, match=r"rejected the credentials for .* from COMPOSER_AUTH"):
        checked({"url": f"http://{host}/bearer"}, {"bearer": {host: "wrong"}})
    with pytest.raises(BuildError, match=r"did not return packages.json \(404\)"):
        checked({"url": f"http://{host}/none"}, {})


FILES = {
    "composer.lock": {"packages": [{"name": "locked/alone", "version": "1"}]},
    "vendor/composer/installed.json": {"packages": [{"name": "magento/framework", "version": "103.0.7"}]},
    "package-lock.json": {
        "packages": {
            "": {"name": "shop"},
            "node_modules/@scope/a": {"version": "1.0.0"},
            "node_modules/@scope/a/node_modules/b": {"version": "2.0.0"},
            "node_modules/dev": {"version": "3.0.0", "dev": True},
        }
    },
}
DEBIAN = "php8.2-cli 8.2.36-1~deb12u1 amd64\n"


def parts(*names: str) -> dict[str, str]:
    """Validate an SBOM against the schema and return its scopes by package URL."""
    text = generate("shop-1", "tree", {name: json.dumps(FILES[name]).encode() for name in names}, DEBIAN)
    assert JsonStrictValidator(SchemaVersion.V1_6).validate_str(text) is None
    return {item["purl"]: item["scope"] for item in json.loads(text)["components"]}


def test_sbom_lists_release_packages_and_build_tools() -> None:
    debian = "pkg:deb/debian/php8.2-cli@8.2.36-1~deb12u1?arch=amd64"
    assert parts(*FILES) == {
        debian: "excluded",
        "pkg:composer/magento/framework@103.0.7": "required",
        "pkg:npm/%40scope/a@1.0.0": "required",
        "pkg:npm/b@2.0.0": "required",
    }
    assert parts("composer.lock") == {debian: "excluded", "pkg:composer/locked/alone@1": "required"}


def test_sbom_allows_an_application_without_packages(recwarn: pytest.WarningsRecorder) -> None:
    assert len(parts()) == 1 and not recwarn.list


def test_sbom_ignores_invalid_json() -> None:
    assert generate("shop-1", "tree", {"composer.lock": b"{"}, "")
