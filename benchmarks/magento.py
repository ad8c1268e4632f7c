# SPDX-License-Identifier: GPL-3.0-or-later
"""The measurements of ``benchmarks/run`` that need a real Magento in the root directory of a repository."""

from __future__ import annotations

import json
import os
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

from guard import measure_crawl, measure_rules
from measuring import Row, run, seconds

from trivet.containers.machine import install_packages
from trivet.machines.ansible import load_environment
from trivet.machines.lab import Lab, LabState
from trivet.machines.remote import Nodes
from trivet.node.services.application.releases import RETAINED_RELEASES
from trivet.node.specs.application import RELEASES
from trivet.node.specs.magento import CONFIG_FILE
from trivet.operations.project_lab import build_variables, lab_inventory
from trivet.operations.projects import inventory_settings
from trivet.operations.variables import variables_for
from trivet.paths import collection_root, labs_directory

VARIABLE = "TRIVET_MAGENTO"
MODULE = "app/code/Trivet/Acceptance"
TEMPLATE, CLASS = f"{MODULE}/view/frontend/templates/marker.phtml", f"{MODULE}/Model/Marker.php"
CLASS_SOURCE = "<?php\nnamespace Trivet\\Acceptance\\Model;\n\nclass Marker\n{{\n    public const TEXT = '{}';\n}}\n"
TEMPLATE_SOURCE = "<p>{} <?= \\Trivet\\Acceptance\\Model\\Marker::TEXT ?></p>\n"
COMPILE_STARTS = re.compile(r"setup:di:compile|Running DI compilation")
COMPILE_ENDS = re.compile(r"dump-autoload|End of running DI compilation")
TEMPLATE_RUNS = 3

Log = list[tuple[float, str]]
"""The lines of a push, each with the seconds since its start."""


def project_of(lab: LabState) -> Path:
    return labs_directory() / lab.name / "project"


def git(lab: LabState, *words: str) -> str:
    return run("git", "-C", project_of(lab), "-c", "user.name=bench", "-c", "user.email=bench@example.org", *words)


def change(lab: LabState, path: str, source: str) -> str:
    """Write a new marker into a file, and return it."""
    marker = uuid.uuid4().hex
    (project_of(lab) / path).parent.mkdir(exist_ok=True)
    (project_of(lab) / path).write_text(source.format(marker))
    return marker


def push(lab: LabState) -> Log:
    assert lab.builder is not None
    git(lab, "add", "--all")
    git(lab, "commit", "--quiet", "--message=change")
    keys = lab.ssh_key.parent
    ssh = f"ssh -i {keys / 'push_ed25519'} -o UserKnownHostsFile={keys / 'known_hosts'} -o IdentitiesOnly=yes"
    command = [
        "git",
        "-c",
        f"core.sshCommand={ssh}",
        "push",
        f"git@{lab.builder.address}:shop.git",
        "HEAD:refs/heads/production",
    ]
    started = time.monotonic()
    with subprocess.Popen(command, cwd=project_of(lab), stderr=subprocess.PIPE, text=True) as process:
        log = [(time.monotonic() - started, line.rstrip()) for line in process.stderr or ()]
    file = labs_directory() / lab.name / "push.log"
    with file.open("a") as stream:
        stream.writelines(f"{at:6.1f} {line}\n" for at, line in log)
    if process.returncode != 0:
        sys.exit("\n".join(["error: the push failed:", *(line for _, line in log[-30:])]))
    return log


def create_lab(name: str) -> None:
    """Create three nodes and a grid machine, and push the shop with the acceptance test's module."""
    source = Path(os.environ[VARIABLE]).resolve()
    with tempfile.TemporaryDirectory(prefix="trivet-bench-") as directory:
        Lab(name).up(lab_inventory(Path(directory) / "shop", inventory_settings(source)), grid=1)
    lab = LabState.load(name)
    for key, value in build_variables(os.environ).items():
        variables_for(name).set(key, value, sensitive=True)
    run("trivet", "converge", name)
    run("git", "clone", "--quiet", source, project_of(lab))
    shutil.copytree(collection_root() / "tests/magento/module", project_of(lab) / MODULE, dirs_exist_ok=True)
    if (config := project_of(lab) / CONFIG_FILE).is_file() and "Trivet_Acceptance" not in (text := config.read_text()):
        config.write_text(
            re.sub(r"""['"]modules['"]\s*=>\s*(\[|array\s*\()""", r"\g<0>'Trivet_Acceptance' => 1,", text, count=1)
        )
    change(lab, CLASS, CLASS_SOURCE)
    change(lab, TEMPLATE, TEMPLATE_SOURCE)
    push(lab)


def push_change(lab: LabState, path: str, source: str) -> Log:
    """Push a changed file, and verify that the home page shows it at every address."""
    marker, domain = change(lab, path, source), load_environment(lab.name).domain
    log = push(lab)
    for address in lab.gateways:
        if marker not in run(
            "curl", "-fsSk", "--noproxy", "*", "--resolve", f"{domain}:443:{address}", f"https://{domain}/"
        ):
            sys.exit(f"error: {address} does not show the change of {path}")
    return log


def measure_push(lab: LabState) -> Iterator[Row]:
    """Measure the steady state, in which the nodes have an expired release to update."""
    first = []
    while ".spare." not in run("incus", "exec", lab.nodes[0].name, "--", "ls", "-A", RELEASES.default):
        if len(first) > RETAINED_RELEASES + 1:
            sys.exit(f"error: {lab.nodes[0].name} keeps no expired release in {RELEASES.default}")
        first.append(push_change(lab, TEMPLATE, TEMPLATE_SOURCE)[-1][0])
    durations = [push_change(lab, TEMPLATE, TEMPLATE_SOURCE)[-1][0] for _ in range(TEMPLATE_RUNS)]
    log = push_change(lab, CLASS, CLASS_SOURCE)
    # Last, because its copies evict the releases from the page cache.
    baseline = (_rsync_seconds(lab), "`rsync` of that change to three nodes")
    details = ", ".join(f"{value:.0f}" for value in durations)
    details += f"; {statistics.median(first):.0f} s in a new environment" if first else ""
    yield Row("push of a changed template", statistics.median(durations), 45, *baseline, details=details)
    start, end = (next(at for at, line in log if pattern.search(line)) for pattern in (COMPILE_STARTS, COMPILE_ENDS))
    yield Row("push of a changed PHP class", log[-1][0], round(end - start + 45), end - start, "`setup:di:compile`")


def _rsync_seconds(lab: LabState) -> float:
    """Time the update of a plain copy of the tree on every node."""
    environment, copy = load_environment(lab.name), "/srv/rsync-baseline"
    ssh = f"ssh -i {lab.ssh_key} -o UserKnownHostsFile={lab.ssh_key.parent / 'known_hosts'}"

    def synchronize() -> None:
        command = ["rsync", "--archive", "--delete", "--exclude=/.git", f"--rsh={ssh}", f"{project_of(lab)}/"]
        processes = [subprocess.Popen([*command, f"root@{node.address}:{copy}/"]) for node in lab.nodes]
        if any([process.wait() for process in processes]):  # noqa: C419 (all must be awaited)
            sys.exit("error: rsync failed")

    install_packages(print, ("rsync",))
    with Nodes(environment) as nodes:
        nodes.run_on(environment.nodes, ["apt-get", "install", "--yes", "rsync"], timeout=600)
    synchronize()
    change(lab, TEMPLATE, TEMPLATE_SOURCE)
    try:
        return seconds(synchronize)
    finally:
        git(lab, "checkout", "--", TEMPLATE)
        with Nodes(environment) as nodes:
            nodes.run_on(environment.nodes, ["rm", "-rf", copy], timeout=600)


def measure_request(lab: LabState) -> Iterator[Row]:
    script = Path(__file__).with_name("plain_stack.py").read_text()
    medians = json.loads(run("incus", "exec", lab.nodes[0].name, "--", "python3", "-c", script))
    for what, (trivet, plain) in medians.items():
        baseline = (plain, "plain nginx and PHP-FPM")
        yield Row(f"uncached request: {what}", trivet / plain, 1.1, *baseline, "×", f"{trivet * 1000:.0f} ms")


MEASUREMENTS: dict[str, Callable[[LabState], Iterator[Row]]] = {
    "request": measure_request,
    "push": measure_push,
    "rules": measure_rules,
    "crawl": measure_crawl,
}
