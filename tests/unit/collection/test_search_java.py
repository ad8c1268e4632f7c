# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of roles/search/templates/java.j2, using a fake Java that records its calls."""

import os
import subprocess

import pytest

from trivet.paths import collection_root

OPTIONS = ("-Xshare:auto", "-cp", "lib/*", "org.opensearch.tools.launchers.JvmOptionsParser", "/etc/opensearch")
KEYSTORE = ("-cp", "lib/*", "org.opensearch.tools.cli.keystore.KeyStoreCli", "has-passwd", "--silent")
JAVA = """#!/bin/sh
echo >>"$OPENSEARCH_HOME/calls"
printf %s "$FAKE_STDOUT"; printf %s "$FAKE_STDERR" >&2; exit "${CODE:-0}"
"""


class Engine:
    def __init__(self, home):
        self.home = home
        for name in ("jdk/bin/java", "lib/a.jar", "etc/jvm.options", "etc/opensearch.keystore", "calls", "tmp/other"):
            (home / name).parent.mkdir(parents=True, exist_ok=True)
            (home / name).touch()
        (home / "etc/jvm.options.d").mkdir()
        (home / "jdk/bin/java").write_text(JAVA)
        (home / "jdk/bin/java").chmod(0o755)

    def run(self, args, **variables):
        directories = {"HOME": self.home, "PATH_CONF": self.home / "etc", "TMPDIR": self.home / "tmp"}
        environment = {
            "PATH": os.environ["PATH"],
            **{f"OPENSEARCH_{key}": str(path) for key, path in directories.items()},
        }
        command = ["bash", collection_root() / "roles/search/templates/java.j2", *args]
        process = subprocess.run(command, env=environment | variables, capture_output=True, text=True, check=False)
        return process.returncode, process.stdout.rstrip("\n")

    @property
    def calls(self):
        return len((self.home / "calls").read_text())


@pytest.fixture
def engine(tmp_path):
    return Engine(tmp_path / "a folder")


def test_options_are_computed_once(engine):
    options = r"-Xlog:gc*:file=%p  -Da=\n $HOME"
    assert engine.run(OPTIONS, FAKE_STDOUT=options) == engine.run(OPTIONS, FAKE_STDOUT="other") == (0, options)
    assert engine.calls == 1


@pytest.mark.parametrize("name", ["etc/jvm.options", "etc/jvm.options.d/new.options", "lib/a.jar", "jdk/bin/java"])
def test_changed_file_invalidates_the_cache(engine, name):
    engine.run(OPTIONS, FAKE_STDOUT="-Xmx1g")
    with (engine.home / name).open("a") as file:
        file.write("#")
    assert engine.run(OPTIONS, FAKE_STDOUT="-Xmx2g") == (0, "-Xmx2g")


def test_changed_variable_invalidates_the_cache(engine):
    engine.run(OPTIONS, FAKE_STDOUT="-Xmx1g")
    assert engine.run(OPTIONS, FAKE_STDOUT="-Xmx2g", OPENSEARCH_JAVA_OPTS="-Xmx2g") == (0, "-Xmx2g")


@pytest.mark.parametrize("left", [0, 10, 69, 71, -4])
def test_truncated_cache_file_is_ignored(engine, left):
    engine.run(OPTIONS, FAKE_STDOUT="-Xms1g -Xmx1g")
    cache_file = engine.home / "tmp/trivet-options"
    cache_file.write_bytes(cache_file.read_bytes()[:left])
    assert engine.run(OPTIONS, FAKE_STDOUT="-Xms1g -Xmx1g") == (0, "-Xms1g -Xmx1g")
    assert engine.calls == 2


def test_output_is_returned_when_it_cannot_be_cached(engine):
    (engine.home / "tmp/trivet-options").mkdir()
    assert engine.run(OPTIONS, FAKE_STDOUT="-Xmx1g") == (0, "-Xmx1g")
    assert engine.run(OPTIONS, FAKE_STDOUT="-Xmx2g", OPENSEARCH_TMPDIR="") == (0, "-Xmx2g")


@pytest.mark.parametrize("args", [OPTIONS, KEYSTORE])
def test_failure_is_not_cached(engine, args):
    assert engine.run(args, CODE="1", FAKE_STDERR="Could not create the Java Virtual Machine")[0] == 1
    assert engine.run(args)[0] == 0


def test_changed_keystore_is_checked_again(engine):
    assert engine.run(KEYSTORE, CODE="1") == engine.run(KEYSTORE) == (1, "")
    (engine.home / "etc/opensearch.keystore").write_text("locked")
    assert engine.run(KEYSTORE) == (0, "")


def test_engine_is_never_cached(engine):
    for output in ("one", "two"):
        assert engine.run(["org.opensearch.bootstrap.OpenSearch", "--quiet"], FAKE_STDOUT=output) == (0, output)
