# SPDX-License-Identifier: GPL-3.0-or-later
"""``bin/test`` in a small repository whose parts and commands only log their calls."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from testing.results import belongs_to_other_pieces, covers, piece_numbers

from trivet.paths import collection_root

FILES = {
    ".gitignore": ".cache\n__pycache__\n",
    "bin/environment": 'venv=$PWD/venv\nsay() { echo "$*" >&2; }\nmake_environment() { :; }\n',
    "venv/bin/python": f'#!/bin/sh\nexec {sys.executable} "$@"\n',
    "venv/bin/trivet": '#!/bin/sh\necho "$1 $2 $3" >>.cache/calls\n',
    "tools/testing/lab_logs.py": "print('save logs', file=open('.cache/calls', 'a'))\n",
    "tests/results.tsv": "piece\tcommit\tresult\tseconds\tfinished\n",
    "tests/parts": """USUAL= LONG=
names() { :; }
pieces() { printf '%s\\n' a/1 b/1 c/1; }
folder() { echo "tests/$1"; }
labs_of() { echo "lab-$1"; }
run_part() {
  echo "run $1" >>.cache/calls
  test ! -e ".cache/fail-${1%/*}"
  test ! -e ".cache/wait-${1%/*}" || sleep 60
}
""",
    "src/product.py": "",
    ".cache/calls": "",
}


class Repository:
    def __init__(self, root):
        self.root = root
        for name, text in FILES.items():
            self.write(name, text)
        for name in ("bin/test", "tools/testing/results.py", "tools/testing/schedule"):
            shutil.copy(collection_root() / name, root / name)
        self.git("init", "--quiet")
        self.commit()

    def write(self, name, text=""):
        (path := self.root / name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        path.chmod(0o755)

    def git(self, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *identity, *arguments], cwd=self.root, check=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--quiet", "--message=change")

    def start(self, *arguments, **variables):
        self.write(".cache/calls")
        environment = {name: value for name, value in os.environ.items() if not name.startswith("TRIVET_")} | variables
        command = ["bash", self.root / "bin/test", *arguments]
        return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def test(self, *arguments, **variables):
        process = self.start(*arguments, **variables)
        self.output, _ = process.communicate(timeout=60)
        return process.returncode

    @property
    def calls(self):
        return (self.root / ".cache/calls").read_text().splitlines()

    @property
    def pieces(self):
        return [call.removeprefix("run ") for call in self.calls if call.startswith("run ")]


@pytest.fixture
def repository(tmp_path: Path) -> Repository:
    return Repository(tmp_path)


def test_stale_continues_after_a_failure_and_repeats_only_that_piece(repository):
    assert repository.test("--status") == 1 and "0 passed, 0 failed, 3 not run" in repository.output
    repository.write(".cache/fail-b")
    assert repository.test("stale") == 1 and repository.pieces == ["a/1", "b/1", "c/1"]
    assert repository.test("--status") == 1 and re.search(r"b/1 +failed", repository.output)
    (repository.root / ".cache/fail-b").unlink()
    repository.commit()
    assert repository.test("stale") == 0 and repository.pieces == ["b/1"]
    assert repository.test("--status") == 0 and "3 passed," in repository.output and "changed" not in repository.output


def test_next_selects_failed_then_changed_tests_then_the_oldest(repository):
    rows = [("a/1", "passed", 3), ("b/1", "passed", 2), ("c/1", "passed", 4), ("c/1", "failed", 5)]
    repository.git("tag", "tested")
    lines = [f"{piece}\ttested\t{result}\t1\t2020-01-0{day}T00:00:00Z\n" for piece, result, day in rows]
    repository.write("tests/results.tsv", FILES["tests/results.tsv"] + "".join(lines))
    repository.write("tests/a/test_new.py")
    repository.commit()
    for expected in ("c/1", "a/1", "b/1"):
        assert repository.test("next") == 0 and repository.pieces == [expected]


def test_next_skips_a_piece_that_is_too_long_for_ci(repository):
    repository.write("tests/results.tsv", FILES["tests/results.tsv"] + "a/1\tHEAD\tfailed\t1801\t2020\n")
    repository.commit()
    assert repository.test("next") == 0 and repository.pieces == ["b/1"]


@pytest.mark.parametrize(
    ("seconds_left", "expected"), [(2200, ["a/1"]), (1600, ["b/1"]), (1000, ["c/1"]), (800, []), (-60, [])]
)
def test_next_selects_a_piece_that_ends_before_the_deadline(repository, seconds_left, expected):
    rows = "a/1\tHEAD\tfailed\t10\t2020\nb/1\tHEAD\tpassed\t500\t2021\nc/1\tHEAD\tpassed\t100\t2022\n"
    repository.write("tests/results.tsv", FILES["tests/results.tsv"] + rows)
    repository.commit()
    deadline = str(int(time.time()) + seconds_left)
    assert repository.test("next", TRIVET_TEST_DEADLINE=deadline) == 0 and repository.pieces == expected
    assert ("TRIVET_TEST_DEADLINE: next" in repository.output) is (not expected)


@pytest.mark.parametrize(
    ("quick_seconds", "parallel_seconds", "expected"),
    [
        (600, 1000, ["default", "branch", "cluster", "unit-debian", "a/1"]),
        (1077, 1813, ["default", "branch", "resize", "unit-debian"]),
        (1077, 2500, ["default", "resize", "unit-debian"]),
        (1537, 0, ["branch", "resize", "unit-debian"]),
        (6000, 0, ["resize"]),
    ],
)
def test_all_runs_the_parts_that_fit_and_reports_the_others(repository, quick_seconds, parallel_seconds, expected):
    # Advance the shell's clock in `quick`, and in `need`, which is called before the parallel parts.
    clock = f"""
eval "real_$(declare -f without_containers)"
without_containers() {{ real_without_containers "$@"; SECONDS=$((SECONDS + {quick_seconds})); }}
need() {{ SECONDS=$((SECONDS + {parallel_seconds})); }}
"""
    schedule = "tools/testing/schedule"
    repository.write(schedule, (repository.root / schedule).read_text() + clock)
    repository.commit()
    assert repository.test("all", "next", TRIVET_TEST_DEADLINE=str(int(time.time()) + 87 * 60)) == 0
    optional = {name: name for name in ("default", "branch", "cluster", "unit-debian")} | {"a/1": "next"}
    assert "templates" in repository.pieces
    assert [piece for piece in repository.pieces if piece in (*optional, "resize")] == expected
    reported = set(re.findall(r"=== not run, because of TRIVET_TEST_DEADLINE: ([\w-]+)", repository.output))
    assert reported == {name for piece, name in optional.items() if piece not in expected}


@pytest.mark.parametrize("part", ["unit", "default", "stores", "branch", "cluster"])
def test_all_fails_if_a_part_fails(repository, part):
    repository.write("tests/parts", FILES["tests/parts"] + "need() { :; }\n")
    repository.write(f".cache/fail-{part}")
    assert repository.test("all", "next") == 1 and "a/1" not in repository.pieces


def test_a_result_of_an_unknown_commit_is_stale(repository):
    repository.write("tests/results.tsv", FILES["tests/results.tsv"] + "a/1\t0123456789\tpassed\t1\t2020\n")
    assert repository.test("--status") == 1 and re.search(r"a/1 .* code changed since", repository.output)
    assert "1 passed (1 stale: run `bin/test stale`), 0 failed, 2 not run" in repository.output


def test_uncommitted_code_is_not_recorded(repository):
    repository.write("src/product.py", "changed")
    assert repository.test("a/1") == 0 and "not recorded" in repository.output
    assert (repository.root / "tests/results.tsv").read_text() == FILES["tests/results.tsv"]


def test_run_on_a_reused_lab_is_not_recorded(repository):
    assert repository.test("a/1", TRIVET_KEEP_LABS="1") == 0 and "not recorded" in repository.output
    assert (repository.root / "tests/results.tsv").read_text() == FILES["tests/results.tsv"]


def test_a_failed_piece_saves_its_logs_and_removes_its_lab(repository):
    repository.write(".cache/fail-a")
    assert repository.test("a/1", "b/1") == 1
    assert repository.calls == ["lab down lab-a", "run a/1", "save logs", "lab down lab-a"]
    assert repository.test("a/1", TRIVET_KEEP_LABS="1") == 1 and repository.calls == ["run a/1", "save logs"]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_an_interrupted_piece_removes_its_lab_and_has_no_result(repository, number):
    repository.write(".cache/wait-b")
    process = repository.start("stale")
    deadline = time.monotonic() + 60
    while "run b/1" not in repository.calls:
        assert time.monotonic() < deadline
        time.sleep(0.05)
    time.sleep(0.5)
    process.send_signal(number)
    process.communicate(timeout=30)
    assert process.returncode == 130 and repository.calls[-3:] == ["run b/1", "save logs", "lab down lab-b"]
    (repository.root / ".cache/wait-b").unlink()
    assert repository.test("stale") == 0 and repository.pieces == ["b/1", "c/1"]


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("roles/nginx/tasks/main.yml", True),
        ("tests/push/test_push.py", True),
        ("tests/failures/commands.py", True),
        ("tests/conftest.py", True),
        ("tests/features/lab.py", True),
        ("tests/templates/test_daemons.py", True),
        ("tests/grow/server.py", False),
        ("tests/failures/conftest.py", False),
        ("docs/examples/aws-policy.json", True),
        ("tests/failures/test_consumers.py", False),
        ("docs/how-to/push.md", False),
        ("tests/results.tsv", False),
    ],
)
def test_which_files_make_a_result_stale(path, expected):
    assert covers("tests/push", path) is expected


@pytest.mark.parametrize("part", ["grow", "hetzner", "push"])
def test_the_code_of_one_command_makes_only_its_tests_stale(part):
    piece, folder = f"{part}/1", f"tests/{part}"
    assert belongs_to_other_pieces(piece, folder, "src/trivet/changes/grow/steps.py") is (part == "push")
    assert not belongs_to_other_pieces(piece, folder, "src/trivet/changes/rollout/steps.py")


@pytest.mark.parametrize("command", ["patch", "upgrade"])
def test_a_package_playbook_makes_every_piece_that_runs_its_command_stale(command):
    files = [file for file in collection_root().glob("tests/*/*.py") if file.parent.name != "unit"]
    users = [file for file in files if re.search(rf'node(", "| ){command}\b', file.read_text())]
    assert users
    for file in users:
        folder = f"tests/{file.parent.name}"
        for number in piece_numbers(file.read_text()):
            for path in (f"playbooks/rotation/{command}.yml", "playbooks/tasks/apt.yml"):
                assert not belongs_to_other_pieces(f"{file.parent.name}/{number}", folder, path), file


CONSOLE_POLLING = "src/trivet/console_backend/watch.py"


def test_console_polling_makes_every_piece_that_starts_a_console_stale():
    files = [file for file in collection_root().glob("tests/*/*.py") if file.parent.name not in ("unit", "console")]
    users = [file for file in files if re.search(r"\bConsole\(|grid_console", file.read_text())]
    assert users
    for file in users:
        for number in piece_numbers(file.read_text()):
            piece = f"{file.parent.name.replace('_', '-')}/{number}"
            assert not belongs_to_other_pieces(piece, f"tests/{file.parent.name}", CONSOLE_POLLING), file


def test_branch_templates_make_every_long_part_that_mentions_a_branch_stale():
    long_parts = re.findall(r"^([a-z-]+)/1\t", (collection_root() / "tests/results.tsv").read_text(), re.MULTILINE)
    stale = {
        part: not belongs_to_other_pieces(f"{part}/1", f"tests/{part}", "src/trivet/branches/images.py")
        for part in long_parts
        for file in collection_root().glob(f"tests/{part.replace('-', '_')}/*.py")
        if re.search(r"(?i)\bbranch|tests\.push", file.read_text())
    }
    assert "push" in stale
    assert all(stale.values()), stale
    assert belongs_to_other_pieces("power/1", "tests/power", "src/trivet/branches/images.py")


MARKED = "@pytest.mark.piece(number=2)\ndef test_marked(): ...\n"


@pytest.mark.parametrize(
    ("changed", "other", "expected"),
    [
        (MARKED, "", ["a/2"]),
        ("pytestmark = [pytest.mark.piece(number=3)]\ndef test_one(): ...\n", "", ["a/3"]),
        ("def test_one(): ...\n", "", ["a/1"]),
        (MARKED + "class TestMore:\n    def test_one(self): ...\n", "", ["a/1", "a/2"]),
        ("@parametrize([param(marks=pytest.mark.piece(number=2)), 1])\ndef test_one(): ...\n", "", ["a/1", "a/2"]),
        ("@pytest.mark.every_piece\ndef test_one(): ...\n", "", ["a/1", "a/2", "a/3"]),
        (MARKED, "from tests.a.test_changed import helper\n", ["a/1", "a/2", "a/3"]),
        (None, "", ["a/1", "a/2", "a/3"]),
    ],
    ids=["marked", "marked-module", "unmarked", "mixed", "marked-parameter", "every-piece", "imported", "deleted"],
)
def test_a_changed_test_file_makes_only_its_pieces_stale(repository, changed, other, expected):
    repository.write("tests/parts", FILES["tests/parts"].replace("b/1 c/1", "a/2 a/3"))
    repository.write("tests/a/test_changed.py", MARKED + "# before\n")
    repository.write("tests/a/test_other.py", other)
    repository.commit()
    repository.git("tag", "tested")
    rows = [f"a/{number}\ttested\tpassed\t1\t2020-01-01T00:00:00Z\n" for number in (1, 2, 3)]
    repository.write("tests/results.tsv", FILES["tests/results.tsv"] + "".join(rows))
    if changed is None:
        (repository.root / "tests/a/test_changed.py").unlink()
    else:
        repository.write("tests/a/test_changed.py", changed)
    repository.commit()
    assert repository.test("stale") == 0 and repository.pieces == expected
