# SPDX-License-Identifier: GPL-3.0-or-later
"""Common typing, copying and encoding mistakes: example projects 13 and up, checked against their ``expect.md``."""

from __future__ import annotations

import gc
import shutil
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.unit.project.test_check import APPLICATION, FILES, ROUTES, SERVICES, errors, write
from tests.unit.project.test_cloud_files import SETS, locations, read
from trivet.errors import InputError
from trivet.release.project import Project, check
from trivet.release.project.check import cleaning_rules
from trivet.release.runtime.nginx import render_server
from trivet.release.runtime.paths import ReleasePaths
from trivet.user_input import MAX_INPUT_MIB

PLACES = ReleasePaths("/r", "/s", "/l", "/t", "/run/x.sock")


def messages(project: Project) -> list[str]:
    return [finding.message for finding in project.errors]


def test_variable_keeps_its_source_text() -> None:
    project = read("13-values-that-look-like-numbers")
    assert project.applications[0].environment == {
        "SERVICE_PHONE": "0612345670",
        "RETURNS_POSTCODE": "01067",
        "NODE_VERSION": "20.10",
        "ASSETS_COMMIT": "12e34",
    }
    assert project.ok and [line for _, line, _ in locations(project.warnings)] == [28, 29, 30, 31]
    assert "quote it" in project.warnings[0].message


def test_numbers_are_accepted_as_strings(tmp_path: Path) -> None:
    text = (
        "dependencies: {php: {composer/composer: 2.10}}\nvariables: {php: {date.timezone: 007}}\n"
        "web: {locations: {/: {headers: {X-Postcode: 01067}}}}\n"
    )
    (application,) = check(write(tmp_path, {**FILES, ".magento.app.yaml": APPLICATION + text})).applications
    assert application.dependencies == {"php": {"composer/composer": "2.10"}}
    assert application.ini == {"date.timezone": "007"}
    assert application.locations["/"]["headers"] == {"X-Postcode": "01067"}


def test_a_password_that_begins_with_a_bang_needs_quotes() -> None:
    project = read("14-a-password-with-a-bang")
    assert locations(project.errors) == [(".magento.app.yaml", 28, "variables.env.SMTP_PASSWORD")]
    assert messages(project) == ["YAML reads `!Summer-2026` as a tag, not a string; quote it"]


def test_rejects_an_unknown_mount_source_in_both_forms(tmp_path: Path) -> None:
    project = read("15-a-mount-with-a-typo")
    assert locations(project.errors) == [(".magento.app.yaml", 18, "mounts.pub/media")]
    assert messages(project)[0].endswith("did you mean `shared`?")
    text = APPLICATION + "mounts:\n  a: {source: shared, source_path: media}\n  b: 'shared: files/media'\n"
    (application,) = check(write(tmp_path, {**FILES, ".magento.app.yaml": text})).applications
    assert [(mount.source, mount.source_path) for mount in application.mounts] == [("shared", "media")] * 2


def test_accepts_alternative_boolean_words() -> None:
    project = read("16-truth-in-other-words")
    location = project.applications[0].locations["/"]
    assert (location["scripts"], location["allow"]) == (True, False)
    assert project.ok and [line for _, line, _ in locations(project.warnings)] == [13, 14, 16]
    assert "fastcgi_request_buffering off" in render_server(project.applications[0], PLACES)


def test_boolean_word_in_passthru_is_not_a_path(tmp_path: Path) -> None:
    text = APPLICATION + "web: {locations: {/: {passthru: yes}}}\n"
    assert check(write(tmp_path, {**FILES, ".magento.app.yaml": text})).applications[0].locations["/"]["passthru"]


def test_normalizes_host_names() -> None:
    project = read("17-hosts-as-people-type-them", domains=["Shop.Example.com", "müller.example"])
    assert [line for _, line, _ in locations(project.errors)] == [1, 12]
    assert "did you mean `{default}`?" in messages(project)[0] and "write `https://{default}`" in messages(project)[1]
    routes = {route.url: route for route in project.routes}
    assert routes["http://outlet.example.com/"].to == "https://outlet.example.com/"
    assert routes["https://xn--mller-kva.example/"].type == "upstream"


def test_reports_characters_pasted_from_a_web_page() -> None:
    project = read("18-copied-from-a-web-page")
    assert [(line, key) for _, line, key in locations(project.errors)] == [
        (1, ""),
        (21, "hooks.deploy"),
        (25, "crons.cronrun.cmd"),
    ]
    first, second, third = messages(project)
    assert first.startswith("column 6: found a no-break space (U+00A0)")
    assert "after `php`" in second and "typographic quotes" in third


@pytest.mark.parametrize("name", ["19-tabs-that-are-allowed", "22-empty-stages"])
def test_accepts_what_the_platform_accepts(name: str) -> None:
    project = read(name)
    assert (project.errors, project.warnings) == ((), ())


def test_reports_a_missing_space_on_its_own_line() -> None:
    project = read("20-no-space-after-the-colon")
    assert locations(project.errors) == [(".magento.app.yaml", 15, "")]
    assert "a space is missing after `disk:`" in messages(project)[0]


def test_accepts_quoted_numbers_and_booleans() -> None:
    project = read("21-numbers-in-quotes")
    assert project.ok and project.applications[0].disk_mb == 2048
    assert [line for _, line, _ in locations(project.warnings)] == [13, 15]


def test_rejects_a_boolean_as_hold_command() -> None:
    project = read("23-hold-true")
    assert locations(project.errors) == [(".trivet.yaml", 3, "applications.lamps.hold")]
    assert messages(project) == ["`true` is not one of auto, always, never; did you mean `always`?"]


def test_unknown_sanitization_key_is_an_error() -> None:
    project = read("24-cleaning-with-a-typo")
    assert [(line, key) for _, line, key in locations(project.errors)] == [
        (4, "tables.loyalty_card.column"),
        (5, "addresses"),
    ]
    with pytest.raises(InputError, match="did you mean `columns`") as refused:
        cleaning_rules(SETS / "24-cleaning-with-a-typo")
    assert "write `@shop.example` for the whole domain" in refused.value.message


def test_production_is_case_insensitive() -> None:
    project = read("29-a-branch-in-capitals", environment="Production", domains=["shop.example.com"])
    assert project.ok and "https://outlet.example.com/" in {route.url for route in project.routes}


def large(folder: Path, kind: str, number: int) -> tuple[Project, float]:
    shutil.copytree(SETS / "31-large-input", folder)
    subprocess.run([sys.executable, folder / "make.py", kind, str(number), folder], check=True)
    # Garbage collection would also scan the objects left by earlier tests.
    gc.freeze()
    try:
        start = time.process_time()
        return check(folder), time.process_time() - start
    finally:
        gc.unfreeze()


@pytest.mark.parametrize(("kind", "number"), [("variables", 8000), ("redirects", 6000)])
def test_run_time_scales_linearly(tmp_path: Path, kind: str, number: int) -> None:
    few, seconds = large(tmp_path / "few", kind, number // 10)
    many, more_seconds = large(tmp_path / "many", kind, number)
    assert few.ok and many.ok
    # Quadratic algorithms take 24 to 72 times as long.
    assert more_seconds < 20 * max(seconds, 0.02)


def test_a_file_above_the_limit_is_refused_before_it_is_read(tmp_path: Path) -> None:
    project, seconds = large(tmp_path / "x", "variables", 80_000)
    assert messages(project) == [f"is 4.9 MiB; the limit is {MAX_INPUT_MIB} MiB"] and seconds < 1


def test_reports_excessive_nesting_with_its_line(tmp_path: Path) -> None:
    project, _ = large(tmp_path / "x", "deep", 1000)
    assert (
        locations(project.errors) == [(".magento.env.yaml", 3, "")] and "more than 100 levels" in messages(project)[0]
    )


def test_long_list_does_not_hit_the_alias_limit(tmp_path: Path) -> None:
    assert large(tmp_path / "x", "pages", 100_001)[0].ok


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        (APPLICATION.replace("php:8.2", "PHP:8,2"), "did you mean `php:8.2`?"),
        (APPLICATION + "mounts: {var: 'shared:files/a', /var: 'shared:files/b'}\n", "the mount on line 8"),
        (APPLICATION + "mounts:\n  pub\\static: shared:files/a\n", "write `pub/static`"),
        (APPLICATION + "web: {locations: {/: {request_buffering: {max_request_size: 250 MB}}}}\n", "write `250m`"),
        (APPLICATION + "web: {locations: {/: {request_buffering: {max_request_size: 0.5g}}}}\n", "such as `250m`"),
        (APPLICATION + "dependencies: {php: [composer/composer]}\n", "must be a mapping"),
        (APPLICATION + "source: {root: ../other}\n", "inside the project"),
        (f"```yaml\n{APPLICATION}```\n", "a Markdown code fence"),
        (APPLICATION + "hooks:\n  build: 'make\n", "a quote is opened and never closed"),
        (APPLICATION.replace("disk: 512", "disk: “512”"), "typographic quotes"),
        (APPLICATION.replace("* * * * *", "@daily"), "write `0 0 * * *`"),
        (APPLICATION + "mounts: {'pub/me\u200bdia': 'shared:files/a'}\n", "a zero-width space (U+200B)"),
        (APPLICATION + "mounts: {a: 'shared:files/me\u200bdia'}\n", "a zero-width space (U+200B)"),
        (APPLICATION.replace("disk: 512", "\ufeffdisk: 512"), "a byte order mark (U+FEFF)"),
    ],
)
def test_application_typo_gives_one_error(tmp_path: Path, text: str, wanted: str) -> None:
    found = errors(tmp_path, app=text)
    assert len(found) == 1 and wanted in found[0], found


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        (ROUTES.replace("{default}", "${default}"), "did you mean `{default}`?"),
        (ROUTES.replace("{default}", "{defualt}"), "did you mean `{default}`?"),
        (ROUTES.replace("{default}", "shop.example.com:443"), "must not have a port"),
        (ROUTES.replace("{default}", "shop..example.com"), "is not a valid host name"),
        (ROUTES + "a\n", "could not find"),
        (ROUTES.replace("type: upstream", "type: Upstream"), "did you mean `upstream`?"),
    ],
)
def test_route_typo_gives_one_error(tmp_path: Path, text: str, wanted: str) -> None:
    found = errors(tmp_path, routes=text)
    assert len(found) == 1 and wanted in found[0], found


def test_scalar_is_accepted_as_a_list(tmp_path: Path) -> None:
    text = APPLICATION + "web: {locations: {/: {root: pub, index: index.html}}}\n"
    project = check(write(tmp_path, {**FILES, ".magento.app.yaml": text}))
    assert project.applications[0].locations["/"]["index"] == ["index.html"]
    assert project.ok and "write `[index.html]`" in project.warnings[0].message


def test_warns_about_a_size_that_php_misreads(tmp_path: Path) -> None:
    text = APPLICATION + "variables: {php: {memory_limit: 2GB}}\n"
    (warning,) = check(write(tmp_path, {**FILES, ".magento.app.yaml": text})).warnings
    assert warning.message == "PHP reads `2GB` as 2 bytes; write `2g`"


def test_reports_a_yml_extension_without_follow_up_errors(tmp_path: Path) -> None:
    files = {name: text for name, text in FILES.items() if "services" not in name}
    project = check(write(tmp_path, {**files, ".magento/services.yml": SERVICES}))
    assert messages(project) == ["is missing, and services.yml is not read; rename that file to services.yaml"]


def test_rejects_a_php_ini_that_is_not_utf8(tmp_path: Path) -> None:
    write(tmp_path, FILES)
    (tmp_path / "php.ini").write_bytes("; a\n; für\n".encode("cp1252"))
    (error,) = check(tmp_path).errors
    assert (error.file, error.line) == ("php.ini", 2) and "byte 0xFC is not UTF-8" in error.message


@pytest.mark.parametrize("character", "“\u00a0\u200b")
def test_commands_may_have_typography_in_quotes_and_comments(tmp_path: Path, character: str) -> None:
    hook = f"hooks:\n  deploy: |\n    # it{character}s\n    echo 'Lamps{character}'\n"
    assert errors(tmp_path, app=APPLICATION + hook) == []


def test_warns_about_a_misread_size_in_php_ini(tmp_path: Path) -> None:
    lines = ["; memory_limit = 1GB", "memory_limit = 2GB ; more", 'post_max_size="64 MB"', "upload_max_filesize = 64M"]
    (tmp_path / ".magento.app.yaml").write_text(APPLICATION)
    (tmp_path / "php.ini").write_text("\r\n".join(lines))
    assert [(item.line, item.message) for item in check(tmp_path).warnings if item.file == "php.ini"] == [
        (2, "PHP reads `2GB` as 2 bytes; write `2g`"),
        (3, "PHP reads `64 MB` as 64 bytes; write `64m`"),
    ]
