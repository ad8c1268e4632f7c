# SPDX-License-Identifier: GPL-3.0-or-later
"""roles/search/templates/java.j2, before a Java that notes its calls."""

import os
import subprocess

import pytest

from trivet.paths import collection_root

OPTIONS = ("-Xshare:auto", "-cp", "lib/*", "org.opensearch.tools.launchers.JvmOptionsParser", "/etc/opensearch")
KEYSTORE = ("-cp", "lib/*", "org.opensearch.tools.cli.keystore.KeyStoreCli", "has-passwd", "--silent")
JAVA = """#!/bin/sh
echo >>"$OPENSEARCH_HOME/calls"
printf %s "$SAYS"; printf %s "$COMPLAINS" >&2; exit "${CODE:-0}"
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

    def ask(self, words, **variables):
        folders = {"HOME": self.home, "PATH_CONF": self.home / "etc", "TMPDIR": self.home / "tmp"}
        given = {"PATH": os.environ["PATH"], **{f"OPENSEARCH_{key}": str(path) for key, path in folders.items()}}
        command = ["bash", collection_root() / "roles/search/templates/java.j2", *words]
        done = subprocess.run(command, env=given | variables, capture_output=True, text=True, check=False)
        return done.returncode, done.stdout.rstrip("\n")

    @property
    def calls(self):
        return len((self.home / "calls").read_text())


@pytest.fixture
def engine(tmp_path):
    return Engine(tmp_path / "a folder")


def test_options_are_computed_once(engine):
    options = r"-Xlog:gc*:file=%p  -Da=\n $HOME"
    assert engine.ask(OPTIONS, SAYS=options) == engine.ask(OPTIONS, SAYS="other") == (0, options)
    assert engine.calls == 1


@pytest.mark.parametrize("name", ["etc/jvm.options", "etc/jvm.options.d/new.options", "lib/a.jar", "jdk/bin/java"])
def test_a_changed_file_has_them_computed_again(engine, name):
    engine.ask(OPTIONS, SAYS="-Xmx1g")
    with (engine.home / name).open("a") as file:
        file.write("#")
    assert engine.ask(OPTIONS, SAYS="-Xmx2g") == (0, "-Xmx2g")


def test_a_changed_variable_has_them_computed_again(engine):
    engine.ask(OPTIONS, SAYS="-Xmx1g")
    assert engine.ask(OPTIONS, SAYS="-Xmx2g", OPENSEARCH_JAVA_OPTS="-Xmx2g") == (0, "-Xmx2g")


@pytest.mark.parametrize("left", [0, 10, 69, 71, -4])
def test_half_of_a_kept_answer_is_none(engine, left):
    engine.ask(OPTIONS, SAYS="-Xms1g -Xmx1g")
    kept = engine.home / "tmp/trivet-options"
    kept.write_bytes(kept.read_bytes()[:left])
    assert engine.ask(OPTIONS, SAYS="-Xms1g -Xmx1g") == (0, "-Xms1g -Xmx1g")
    assert engine.calls == 2


def test_an_answer_that_cannot_be_kept_is_given(engine):
    (engine.home / "tmp/trivet-options").mkdir()
    assert engine.ask(OPTIONS, SAYS="-Xmx1g") == (0, "-Xmx1g")
    assert engine.ask(OPTIONS, SAYS="-Xmx2g", OPENSEARCH_TMPDIR="") == (0, "-Xmx2g")


@pytest.mark.parametrize("words", [OPTIONS, KEYSTORE])
def test_a_failure_is_not_kept(engine, words):
    assert engine.ask(words, CODE="1", COMPLAINS="Could not create the Java Virtual Machine")[0] == 1
    assert engine.ask(words)[0] == 0


def test_a_keystore_is_asked_again_when_it_gets_a_password(engine):
    assert engine.ask(KEYSTORE, CODE="1") == engine.ask(KEYSTORE) == (1, "")
    (engine.home / "etc/opensearch.keystore").write_text("locked")
    assert engine.ask(KEYSTORE) == (0, "")


def test_the_engine_itself_runs_every_time(engine):
    for said in ("one", "two"):
        assert engine.ask(["org.opensearch.bootstrap.OpenSearch", "--quiet"], SAYS=said) == (0, said)
