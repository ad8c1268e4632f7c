# SPDX-License-Identifier: GPL-3.0-or-later
"""Output stays compatible with earlier releases, and the comparison detects breaking changes."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from surface.compare import losses

from trivet.model.deprecated_commands import current_spelling

ROOT = Path(__file__).parents[3]
RELEASED = ROOT / "tools/surface/released.jsonl"
BASELINES = sorted((ROOT / "tools/surface/recorded").glob("*.jsonl"))
NOT_RECORDED = {
    "bin/demo": "it measures a resize of a real lab",
    "trivet environment serve": "a daemon that prints no JSON and serves a real router",
}
"""Commands that cannot run against the fakes, with the reason."""

# The text to replace occurs once in src/ and roles/. The last element is the start of the expected report line.
EDITS = [
    ('{"file": str(target)', '{"path": str(target)', "output trivet db dump test --file dump.sql --json: field .file"),
    (
        '"files": result.files',
        '"count": result.files',
        "output trivet mount upload test pub/media project/pub --json: field .files",
    ),
    ("typer.Exit(DAMAGED)", "typer.Exit(0)", "output trivet backup verify shop --json (damaged): 1 → 0"),
    ('GetEndpoint("/token"', 'GetEndpoint("/me"', "rest route GET /token"),
    ('"subject": symptom.subject,', "", "webhook alert to webhook: field .subject"),
    ('"evicted_keys": "redis_evictions_total",', "", "metric trivet_redis_evictions_total"),
    (
        "def get(env: EnvOrBranch, name: VariableName,",
        "def get(name: VariableName, env: EnvOrBranch,",
        "argument trivet variable get 1: env is",
    ),
    ('"TREE_ID": tree,', "", "hook variables deploy: field .MAGENTO_CLOUD_TREE_ID"),
    (
        "    plan: ScalePlan\n    journal: Path\n    seconds:",
        "    plan: ScalePlan\n    journal: Path\n    duration:",
        "attribute engine.ScaleReport.seconds",
    ),
    (
        "\nagent_heal_watchdog_seconds: 60",
        "\nagent_heal_watchdog_seconds: 61",
        "role variable agent_heal_watchdog_seconds",
    ),
    ('PROMETHEUS = "prometheus"', "", "option trivet metrics --export: prometheus"),
]
# Tested separately: another edit removes its route, which would hide this change.
TOKEN_EDIT = ('"expires": caller.credential.expires,', "", "rest GET /token: field .expires")


def parse(text):
    return {(item["kind"], item["name"]): item for item in map(json.loads, text.splitlines())}


def output_of(*arguments):
    """Run a Python program. Pytest shows its standard error when the test fails."""
    return parse(subprocess.check_output([sys.executable, *arguments], cwd=ROOT, stdin=subprocess.DEVNULL, text=True))


def record(checkout, *sections):
    return output_of("-m", "tests.unit.surface.record", checkout, *sections)


def read(checkout):
    return output_of("tools/surface/read.py", checkout, sys.executable)


def edited_copy(folder, edits):
    shutil.copytree(
        ROOT, folder, symlinks=True, ignore=lambda path, names: [n for n in names if n[0] == "." or n == "tests"]
    )
    texts = {path: path.read_text() for path in (*folder.glob("src/**/*.py"), *folder.glob("roles/*/defaults/*.yml"))}
    for old, new, _ in edits:
        paths = [path for path, text in texts.items() if old in text]
        assert len(paths) == 1, f"update this edit: {old!r} is in {len(paths)} files"
        paths[0].write_text(paths[0].read_text().replace(old, new))
    return folder


def missed(edits, lines):
    reports = [line.split(maxsplit=1)[1] for line in lines]
    return [expected for _, _, expected in edits if not any(report.startswith(expected) for report in reports)]


def canonical(command):
    """Return one spelling for all the names of a command."""
    return current_spelling(command.removeprefix("trivet ")).replace("node resize", "upscale")


def main_baseline():
    return parse((ROOT / "tools/surface/recorded/main.jsonl").read_text())


@pytest.mark.slow
def test_output_is_compatible_with_earlier_releases():
    now = record(ROOT)
    assert {"260d6c55", "main"} <= {path.stem for path in BASELINES}
    assert [f"{path.stem}: {line}" for path in BASELINES for line in losses(parse(path.read_text()), now)] == []


def test_interfaces_read_the_same_with_every_python():
    """`unit-debian` repeats this with Debian's Python, which `bin/test lint` uses on a fresh Debian."""
    released, now = parse(RELEASED.read_text()), read(ROOT)
    version_dependent = [
        ("argument", "trivet-agent drift forget 1"),
        ("argument", "trivet-agent application shell 1"),
        ("function", "trivet.api.types.Listener"),
    ]
    assert [now[key] for key in version_dependent] == [released[key] for key in version_dependent]


@pytest.mark.slow
def test_detects_eleven_breaking_edits(tmp_path):
    copy = edited_copy(tmp_path / "copy", EDITS)
    sections = ("set_up_commands", "deploys", "application", "data", "metrics", "grid_console")
    lines = [*losses(parse(RELEASED.read_text()), read(copy)), *losses(main_baseline(), record(copy, *sections))]
    assert missed(EDITS, lines) == []
    # A failing command loses all its fields. That must not count as detecting the edit.
    assert [line for line in lines if line.startswith("changed  output")] == [
        "changed  output trivet backup verify shop --json (damaged): 1 → 0",
        "changed  output trivet metrics shop --export prometheus --json: 0 → 2",
    ]


@pytest.mark.slow
def test_detects_a_removed_rest_field(tmp_path):
    now = record(edited_copy(tmp_path / "copy", [TOKEN_EDIT]), "grid_console")
    token = ("rest", "GET /token")
    assert list(losses({token: main_baseline()[token]}, now)) == [f"gone     {TOKEN_EDIT[2]}"]


@pytest.mark.slow
def test_every_command_has_a_recorded_success():
    """For a new command, add a line to scenarios.py and record the baseline of main again."""
    surface = read(ROOT)
    names = [name for kind, name in surface if kind == "command" and not name.startswith("trivet-agent")]
    successes = [item for (kind, _), item in main_baseline().items() if kind == "output" and item["code"] == 0]

    def is_recorded(name):
        own = [item for item in successes if f"{canonical(item['name'])} ".startswith(f"{canonical(name)} ")]
        return any(item["fields"] for item in own) if ("option", f"{name} --json") in surface else bool(own)

    assert {
        name for name in names if not is_recorded(name) and not any(other.startswith(f"{name} ") for other in names)
    } == set(NOT_RECORDED)


@pytest.mark.parametrize(("after", "is_break"), [("a|b|c", False), ("b|a", False), ("a", True), (r"\w", True)])
def test_a_setting_may_accept_more_words(after, is_break):
    old, new = ({("setting", "x"): {"takes": takes}} for takes in ("a|b", after))
    assert bool(list(losses(old, new))) == is_break


def test_every_rest_read_has_a_recorded_response():
    baseline = main_baseline()
    routes = [name.format(environment="shop", id="{id}") for kind, name in baseline if kind == "rest route"]
    unrecorded = [
        name
        for name in routes
        if name.startswith("GET") and baseline.get(("rest", name), {}).get("code", "")[:3] != "200"
    ]
    assert routes and unrecorded == []


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({".a": ["number"]}, {".a": ["number", "string"], ".b": ["string"]}, []),
        ({".a": []}, {".a": ["string"]}, []),
        ({".a": ["number"]}, {".a": ["string"]}, ["type     output x: field .a: no longer number"]),
        ({".a": ["number"]}, {".a": []}, ["type     output x: field .a: no longer number"]),
        ({".state": ["=done"]}, {".state": ["=over"]}, ["type     output x: field .state: no longer =done"]),
        (
            {".a": ["array"], ".a[]": ["object"], ".ab": []},
            {},
            ["gone     output x: field .a", "gone     output x: field .ab"],
        ),
    ],
)
def test_a_field_may_be_added_but_not_removed_or_retyped(before, after, expected):
    assert list(losses({("output", "x"): {"fields": before}}, {("output", "x"): {"fields": after}})) == expected


def test_a_rest_input_may_not_become_required():
    old, new = ({("rest route", "x"): {"fields": {}, "needs": needs}} for needs in (["a"], ["a", "b"]))
    assert list(losses(old, new)) == ["demanded rest route x: b"]


def test_an_argument_may_be_renamed_but_not_moved():
    def command(*names):
        return {("argument", f"x {number}"): {"called": name} for number, name in enumerate(names, 1)}

    assert list(losses(command("env", "id"), command("env", "backup"))) == []
    assert list(losses(command("env", "id"), command("backup", "env"))) == [
        "changed  argument x 1: env is now number 2"
    ]
