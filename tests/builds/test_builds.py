# SPDX-License-Identifier: GPL-3.0-or-later
"""The result, log and cleanup of real builds."""

from __future__ import annotations

import io
import json
import os
import shutil
import signal
import subprocess
import sys
import tarfile
import threading
import time
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from tests.builds.conftest import Site
from tests.unit.build.applications import write_project
from trivet.release.build import BuildError, Release, Store

pytestmark = pytest.mark.usefixtures("builders")

COMPOSER_PROJECT = """
name: shop
type: php:8.2
build: {flavor: composer}
dependencies: {php: {composer/composer: "^2.2"}}
"""
PATH_PACKAGE = json.dumps(
    {
        "name": "acme/shop",
        "require": {"acme/inner": "*"},
        "repositories": [
            {"type": "path", "url": "packages/inner", "options": {"symlink": False}},
            {"packagist.org": False},
        ],
    }
)


def members(release: Release) -> dict[str, tarfile.TarInfo]:
    return {member.name: member for member in _open(release).getmembers()}


def content(release: Release, name: str) -> str:
    stream = _open(release).extractfile(name)
    assert stream is not None
    return stream.read().decode()


def _open(release: Release) -> tarfile.TarFile:
    plain = subprocess.run(["zstd", "-dcq", str(release.archive)], check=True, capture_output=True).stdout
    return tarfile.open(fileobj=io.BytesIO(plain))


HOOK = """
hooks:
  build: |
    set -e
    id -un >who
    pwd >where
    printf '%s' "$HOME" >home
    touch "$HOME/writable" "$MAGENTO_CLOUD_CACHE_DIR/kept"
    env >environment
    cat /proc/self/uid_map >id-map
    ps -e -o comm= >processes
    mkdir -p deep/.git .git var
    touch deep/.git/x .git/x var/left
    echo said
    echo warned >&2
    sleep 1000 &
mounts:
  "/var": "shared:files/var"
"""


def test_a_hook_runs_as_a_plain_user_in_app(tmp_path: Path, site: Site) -> None:
    release = site.build(write_project(tmp_path / "project", more=HOOK, **{"php.ini": "memory_limit = 99M\n"}))
    assert content(release, "app/who").strip() == "app" and content(release, "app/where").strip() == "/app"
    assert not content(release, "app/home").startswith("/app")
    environment = dict(row.partition("=")[::2] for row in content(release, "app/environment").splitlines())
    assert environment["PLATFORM_TREE_ID"] == environment["MAGENTO_CLOUD_TREE_ID"] == release.tree
    # The builder has its own ID map and runs no other processes.
    inside, outside, _count = content(release, "app/id-map").split()
    assert inside == "0" and int(outside) >= 1_000_000
    assert set(content(release, "app/processes").split()) == {"tini", "sleep", "sh", "ps"}
    inside_release = members(release)
    assert "app/.magento.app.yaml" in inside_release and "app/deep" in inside_release
    assert not [name for name in inside_release if "/.git" in name or "/.magento/" in name]
    assert {member.uname for member in inside_release.values()} == {"root"}
    assert (site.settings.cache / site.settings.project / "shop" / "kept").exists()


def test_log_matches_magento_cloud(tmp_path: Path, site: Site) -> None:
    release = site.build(write_project(tmp_path / "project", more=HOOK))
    # Incus transports stdout and stderr separately, so their order varies.
    site.output[3:5] = sorted(site.output[3:5], reverse=True)
    assert site.output == [
        f"Building application 'shop' (runtime type: php:8.2, tree: {release.tree[:7]})",
        "  Generating runtime configuration.",
        "  Executing build hook...",
        "    said",
        "    W: warned",
        "  Executing pre-flight checks...",
        "    W: The mount '/var' has a path that overlaps with a non-empty folder.",
        "    W: Files that the repository or the build hook put there will be hidden at runtime.",
        "  Compressing application.",
        "  Beaming package to its final destination.",
    ]
    assert sorted(release.log.read_text().splitlines()) == sorted(site.output)


def test_a_tree_that_was_built_is_not_built_again(tmp_path: Path, site: Site) -> None:
    project = write_project(tmp_path / "project", more="hooks: {build: 'date +%N >made'}\n")
    first = site.build(project)
    site.output.clear()
    assert site.build(project) == first
    assert site.output[1:] == ["  Reusing existing build for this tree ID"]
    again = site.build(project, replace(site.settings, rebuild=True))
    # A node that has the first release would not accept a different one with the same name.
    assert again.name != first.name and again.sha256 != first.sha256
    assert site.build(project) == again
    assert site.build(project, replace(site.settings, variables={"A": "1"})).name != first.name
    assert {release.name for release in site.store.list()} >= {first.name}


def test_equal_builds_give_equal_archives(tmp_path: Path, site: Site) -> None:
    project = write_project(tmp_path / "project", more="hooks: {build: 'seq 5 >made; mkdir -p z a; touch z/1 a/1'}\n")
    first = site.build(project)
    again = site.build(project, replace(site.settings, rebuild=True))
    assert (again.name, again.sha256) == (first.name, first.sha256)


def test_composer_flavor_installs_packages_and_lists_them_in_the_sbom(tmp_path: Path, site: Site) -> None:
    project = write_project(
        tmp_path / "project",
        COMPOSER_PROJECT,
        **{
            "composer.json": PATH_PACKAGE,
            "packages__inner__composer.json": '{"name": "acme/inner", "version": "1.2.3"}',
        },
    )
    release = site.build(project)
    assert "app/vendor/autoload.php" in members(release)
    assert "  Found a `composer.json`, installing dependencies." in site.output
    assert any(line.startswith("    composer/composer 2.") for line in site.output)
    parts = [item["purl"] for item in json.loads(release.parts.read_text())["components"]]
    assert "pkg:composer/acme/inner@1.2.3" in parts and any("/php8.2-cli@" in purl for purl in parts)


@pytest.mark.parametrize(
    ("hook", "message"),
    [
        ("echo before; exit 3", "The build hook failed with status code 3. Aborted build."),
        ("cp /usr/bin/id tool; chmod u+s tool", "/app/tool has the setuid or setgid bit"),
        ("ln -s /etc/passwd here", "/app/here is a link to /etc/passwd, which is not part of the release"),
        ("ln -s ../../etc here", "/app/here is a link to ../../etc, which is outside the application"),
        ("mkfifo pipe", "/app/pipe is not allowed in a release: it is not a file, directory or symlink"),
        ("truncate -s 1G big", "/app/big is 1073741824 bytes; the limit for one file is 1073741823"),
        ("printf %s \"$KEY\" >config.php", "/app/config.php contains the value of a secret"),
    ],
)  # fmt: skip
def test_failed_build_is_reported_and_changes_nothing(tmp_path: Path, site: Site, hook: str, message: str) -> None:
    project = write_project(tmp_path / "project", more=f"hooks:\n  build: |\n    {hook}\n")
    with pytest.raises(BuildError) as error:
        site.build(project, replace(site.settings, secrets={"KEY": "very-secret-key"}))
    assert message in error.value.message
    assert site.output[-1] == f"E: Error building project: {error.value.message}"
    assert site.store.list() == () and {path.name for path in site.store.directory.iterdir()} == {".lock", "failed"}
    (kept,) = (site.store.directory / "failed").iterdir()
    assert kept.read_text().splitlines() == site.output and str(kept) in (error.value.next_command or "")


def test_secret_is_available_but_never_logged(tmp_path: Path, site: Site) -> None:
    hook = 'hooks:\n  build: |\n    test "${#KEY}" = 15 && echo "it is $KEY" && echo "$KEY" >&2\n'
    release = site.build(
        write_project(tmp_path / "project", more=hook), replace(site.settings, secrets={"KEY": "very-secret-key"})
    )
    assert {"    it is ***", "    W: ***"} <= set(site.output)
    files = [path.read_bytes() for path in release.directory.iterdir()]
    assert files and not any(b"very-secret-key" in content for content in files)


def test_hook_times_out(tmp_path: Path, site: Site) -> None:
    project = write_project(tmp_path / "project", more="hooks: {build: 'echo begun; sleep 1000'}\n")
    with pytest.raises(BuildError, match="timed out after 2 s"):
        site.build(project, replace(site.settings, hook_seconds=2))


def test_builder_can_use_only_dns_on_the_host(tmp_path: Path, site: Site, repository: str) -> None:
    hook = (
        "hooks:\n  build: |\n"
        "    getent hosts localhost; curl -sS -o /dev/null --max-time 5 http://10.86.0.1:22; echo host=$?\n"
        f"    curl -sS -o /dev/null --max-time 5 {repository}; echo repository=$?\n"
        "    ip route get 10.86.1.11 >/dev/null; curl -sS --max-time 5 http://10.86.1.11; echo grid=$?\n"
    )
    site.build(write_project(tmp_path / "project", more=hook), replace(site.settings, network=True))
    lines = {line.strip() for line in site.output}
    assert "host=7" in lines and "grid=7" in lines and "repository=0" in lines


def test_network_can_be_disabled(tmp_path: Path, site: Site) -> None:
    release = site.build(write_project(tmp_path / "project", more="hooks: {build: 'ls /sys/class/net >devices'}\n"))
    assert content(release, "app/devices").split() == ["lo"]


@pytest.mark.parametrize(
    ("auth", "message"),
    [
        ("", "requires credentials (401), but neither auth.json nor COMPOSER_AUTH has any for 198.18.77.2:8080"),
        ("wrong-key", "rejected the credentials for 198.18.77.2:8080 from COMPOSER_AUTH (401)"),
    ],
)
def test_reports_a_repository_that_denies_access_before_building(
    tmp_path: Path, site: Site, repository: str, auth: str, message: str
) -> None:
    entries = [{"type": "composer", "url": repository}, {"packagist.org": False}]
    project = write_project(
        tmp_path / "project", COMPOSER_PROJECT, **{"composer.json": json.dumps({"repositories": entries})}
    )
    given = {"http-basic": {"198.18.77.2:8080": {"username": "name", "password": auth}}}
    secrets = {"COMPOSER_AUTH": json.dumps(given)} if auth else {}
    with pytest.raises(BuildError) as error:
        site.build(project, replace(site.settings, network=True, secrets=secrets))
    assert f"the repository {repository} {message}" in error.value.message
    assert not any("installing dependencies" in line for line in site.output)


def test_uses_a_repository_that_accepts_the_credentials(tmp_path: Path, site: Site, repository: str) -> None:
    entries = [{"type": "composer", "url": repository}, {"packagist.org": False}]
    manifest = {"repositories": entries, "config": {"secure-http": False}}
    project = write_project(tmp_path / "project", COMPOSER_PROJECT, **{"composer.json": json.dumps(manifest)})
    given = {"http-basic": {"198.18.77.2:8080": {"username": "name", "password": "right-key"}}}
    release = site.build(project, replace(site.settings, network=True, secrets={"COMPOSER_AUTH": json.dumps(given)}))
    assert "app/vendor/autoload.php" in members(release)


def test_reports_an_unreachable_repository(tmp_path: Path, site: Site, repository: str) -> None:
    gone = repository.replace("8080", "8081")
    entries = [{"type": "composer", "url": gone}, {"packagist.org": False}]
    project = write_project(
        tmp_path / "project", COMPOSER_PROJECT, **{"composer.json": json.dumps({"repositories": entries})}
    )
    with pytest.raises(BuildError, match=f"{gone} cannot be reached from the builder"):
        site.build(project, replace(site.settings, network=True))


def test_concurrent_build_waits_and_reuses_the_first(tmp_path: Path, site: Site) -> None:
    project = write_project(tmp_path / "project", more="hooks: {build: 'sleep 3; date +%N >made'}\n")
    other = Site(site.store, site.settings)
    releases: list[Release] = []
    threads = [threading.Thread(target=lambda s=one: releases.append(s.build(project))) for one in (site, other)]
    threads[0].start()
    time.sleep(1)
    threads[1].start()
    for thread in threads:
        thread.join(60)
    assert len(releases) == 2 and releases[0].sha256 == releases[1].sha256
    assert other.output[0] == "Waiting for another build of application 'shop' to finish."
    assert other.output[-1] == "  Reusing existing build for this tree ID"


PROGRAM = """
import sys
from pathlib import Path
sys.path[:0] = [{root!r}, {source!r}]
from tests.builds.conftest import Site
from trivet.release.build import BuildSettings, Store
place = Path({place!r})
site = Site(Store(place / "store"), BuildSettings(project=place.name, network=False, cache=place / "cache"))
site.build(place / "project")
"""


@pytest.mark.parametrize("sent", [signal.SIGINT, signal.SIGKILL])
def test_interrupted_build_leaves_nothing(
    tmp_path: Path, site: Site, builders: Callable[[], list[str]], sent: signal.Signals
) -> None:
    project = write_project(tmp_path / "project", more="hooks: {build: 'while sleep 0.01; do touch left; done'}\n")
    root = Path(__file__).parents[2]
    program = PROGRAM.format(root=str(root), source=str(root / "src"), place=str(tmp_path))
    process = subprocess.Popen([sys.executable, "-c", program], stderr=subprocess.DEVNULL)
    deadline = time.monotonic() + 60
    while not builders():
        assert time.monotonic() < deadline
        time.sleep(0.2)
    time.sleep(1)
    os.kill(process.pid, sent)
    process.wait(30)
    assert bool(builders()) == (sent is signal.SIGKILL)
    write_project(project, more="hooks: {build: 'true'}\n")
    assert "app/left" not in members(site.build(project))
    assert builders() == [] and len(site.store.list()) == 1
    assert not list(site.store.directory.glob(".building-*"))


def test_symlink_exposes_no_host_file(tmp_path: Path, site: Site) -> None:
    (tmp_path / "secret.ini").write_text("[private]\nuser_agent = of-this-machine\n")
    hook = "hooks: {build: 'rm php.ini; php -i >seen; cat /etc/php/*/cli/conf.d/* >>seen'}\n"
    project = write_project(tmp_path / "project", more=hook)
    (project / "php.ini").symlink_to(tmp_path / "secret.ini")
    assert "of-this-machine" not in content(site.build(project), "app/seen")


def test_reports_a_tool_that_cannot_be_installed(tmp_path: Path, site: Site) -> None:
    text = COMPOSER_PROJECT.replace("^2.2", "^1.10")
    with pytest.raises(BuildError) as error:
        site.build(write_project(tmp_path / "project", text))
    message = "dependencies.php: installing composer/composer:^1.10 failed with status code"
    assert message in error.value.message and "the build setting `network` is off" in error.value.message


def test_changed_template_reuses_the_last_build(tmp_path: Path, site: Site) -> None:
    """A changed stylesheet needs a new build, because static content was generated from it."""
    view = "app/code/Acme/Gift/view/frontend"
    files = {
        "composer.json": "{}",
        "composer.lock": "{}",
        "vendor/bin/ece-tools": "<?php file_put_contents('.static_content_deploy', uniqid());",
        f"{view}/templates/-a \\n.phtml": "before",
        f"{view}/web/a.css": "before",
    }
    project = write_project(tmp_path / "project", more="hooks: {build: php vendor/bin/ece-tools build}\n", **files)
    first = site.build(project)
    (project / view / "templates/-a \\n.phtml").write_text("after")
    second = site.build(project)
    assert content(second, f"app/{view}/templates/-a \\n.phtml") == "after"
    assert json.loads(second.parts.read_text())["metadata"]["component"]["name"] == second.name != first.name
    (project / view / "web/a.css").write_text("after")
    runs = [content(one, "app/.static_content_deploy") for one in (first, second, site.build(project))]
    assert runs[0] == runs[1] != runs[2]


ECE_TOOLS = """<?php
file_put_contents('vendor/acme/inner/patched.php', ' and patched', FILE_APPEND);
rename('app/etc', 'init');
passthru('php ./bin/magento setup:di:compile --ansi');
touch('.static_content_deploy');
"""
COMPILER = """<?php
echo "compiling\\n";
mkdir('generated');
file_put_contents('generated/all.php', implode(array_map('file_get_contents', glob('app/code/*/*/*.php'))));
"""
CLASS, STYLE = "app/code/Acme/Gift/Card.php", "app/code/Acme/Gift/view/frontend/web/a.css"


def test_an_incremental_release_equals_a_full_build(tmp_path: Path, site: Site) -> None:
    """The hook edits an installed file in place and moves sources, and the next build must not see that."""
    package = {"name": "acme/inner", "version": "1.0.0"}
    locked = {**package, "dist": {"type": "path", "url": "packages/inner"}, "transport-options": {"symlink": False}}
    files = {
        # Debian 12's Composer would choose a random suffix.
        "composer.json": json.dumps({**json.loads(PATH_PACKAGE), "config": {"autoloader-suffix": "Shop"}}),
        "composer.lock": json.dumps({"content-hash": "0" * 32, "packages": [locked], "packages-dev": []}),
        "packages/inner/composer.json": json.dumps(package),
        "packages/inner/patched.php": "installed",
        "tools/ece-tools": ECE_TOOLS,
        "bin/magento": COMPILER,
        "app/etc/config.php": "<?php",
        "app/code/Acme/Old/Gone.php": "old",
        CLASS: "first",
        STYLE: "first",
    }
    hook = "hooks:\n  build: |\n    set -e\n    composer install --no-dev\n    php tools/ece-tools build\n"
    project = write_project(tmp_path / "project", more=hook, **files)
    site.build(project)

    def rebuild() -> str:
        site.output.clear()
        release = site.build(project)
        full = Site(Store(tmp_path / release.name), replace(site.settings, cache=tmp_path / "full", rebuild=True))
        assert full.build(project).sha256 == release.sha256 and "Reusing" not in " ".join(full.output)
        assert content(release, "app/vendor/acme/inner/patched.php").count("patched") == 1
        return "\n".join(site.output)

    (project / CLASS).write_text("other")
    shutil.rmtree(project / "app/code/Acme/Old")
    assert "Reusing the Composer packages" in (log := rebuild()) and "compiling" in log
    (project / STYLE).write_text("other")
    assert "Reusing the compiled code" in (log := rebuild()) and "compiling" not in log
    (project / "packages/inner/patched.php").write_text("a new version")
    assert "Reusing" not in rebuild()


def test_a_build_sees_nothing_of_the_one_before(tmp_path: Path, site: Site) -> None:
    hook = """hooks:
  build: |
    set -e
    listing=$(find . -mindepth 1 -printf '%p %y %m %u\\n' | sort; cat same linked/file)
    touch -r same /tmp/time; printf edit 1<>same; touch -r /tmp/time same
    rm -r linked; ln -s closed linked
    chmod 500 closed; chmod +x mode; mkdir -p made/empty
    echo "$listing" >listing
"""
    files = {"same": "same", "linked/file": "file", "closed/file": "", "mode": "", "other": "1"}
    project = write_project(tmp_path / "project", more=hook, **files)
    first = site.build(project)
    (project / "other").write_text("2")
    second = site.build(project)
    assert content(second, "app/listing") == content(first, "app/listing") and content(second, "app/other") == "2"
    assert content(second, "app/same") == "edit"


def test_a_new_secret_is_found_in_an_unchanged_file(tmp_path: Path, site: Site) -> None:
    project = write_project(tmp_path / "project", config="very-secret-key")
    site.build(project)
    with pytest.raises(BuildError, match="/app/config contains the value of a secret"):
        site.build(project, replace(site.settings, secrets={"KEY": "very-secret-key"}))


def test_a_build_recovers_from_a_directory_that_is_too_deep(tmp_path: Path, site: Site) -> None:
    hook = "hooks: {build: 'mkdir -p $(yes d/ | head -n 2500 | tr -d [:space:])'}\n"
    with pytest.raises(BuildError, match="File name too long"):
        site.build(write_project(tmp_path / "project", more=hook))
    assert "app/d" not in members(site.build(write_project(tmp_path / "project")))
