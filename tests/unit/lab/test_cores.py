# SPDX-License-Identifier: GPL-3.0-or-later
"""CPU priorities of the runner and the nodes, on a fake cgroup tree."""

from __future__ import annotations

import os
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from trivet.machines.lab import cores

GROUP = cores.RUNNER_CGROUP


class Tree:
    """Plain files that stand in for cgroups and record what is written."""

    def __init__(self, folder: Path, own: str) -> None:
        self.root = folder / "cgroup"
        self.root.mkdir()
        self.own = folder / "own"
        self.own.write_text(own, encoding="utf-8")

    def lower_runner_priority(self):  # type: ignore[no-untyped-def]
        return cores.lower_runner_priority(self.root, self.own)

    def read(self, path: str) -> str | None:
        file = self.root / path
        return file.read_text(encoding="utf-8") if file.exists() else None


def test_cgroup_v1_lowers_the_runners_weight_and_restores_its_cgroup(
    tmp_path: Path,
) -> None:
    tree = Tree(tmp_path, "3:cpuset:/\n2:cpu,cpuacct:/session\n0::/\n")
    (tree.root / "cpu" / "session").mkdir(parents=True)
    with tree.lower_runner_priority():
        assert tree.read(f"cpu/{GROUP}/cpu.shares") == "30"
        assert tree.read(f"cpu/{GROUP}/cgroup.procs") == str(os.getpid())
        assert tree.read("cpu/session/cgroup.procs") is None
    assert tree.read("cpu/session/cgroup.procs") == str(os.getpid())


def test_cgroup_v2_lowers_the_runners_weight(tmp_path: Path) -> None:
    tree = Tree(tmp_path, "0::/user.slice/session-1.scope\n")
    (tree.root / "user.slice" / "session-1.scope").mkdir(parents=True)
    (tree.root / "cgroup.subtree_control").write_text("memory cpu pids\n", encoding="utf-8")
    with tree.lower_runner_priority():
        assert tree.read(f"{GROUP}/cpu.weight") == "3"
        assert tree.read(f"{GROUP}/cgroup.procs") == str(os.getpid())
    assert tree.read("user.slice/session-1.scope/cgroup.procs") == str(os.getpid())


@pytest.mark.parametrize("own", ["0::/\n", "3:cpuset:/\n0::/\n"])
def test_does_nothing_without_a_cpu_controller(tmp_path: Path, own: str) -> None:
    tree = Tree(tmp_path, own)
    (tree.root / "cgroup.subtree_control").write_text("memory pids\n", encoding="utf-8")
    with tree.lower_runner_priority():
        assert [file.name for file in tree.root.iterdir()] == ["cgroup.subtree_control"]


def test_ignores_unwritable_cgroups(tmp_path: Path) -> None:
    tree = Tree(tmp_path, "1:cpu:/\n")
    with tree.lower_runner_priority():
        assert list(tree.root.iterdir()) == []


def test_restores_the_priority_after_an_error(tmp_path: Path) -> None:
    tree = Tree(tmp_path, "1:cpu:/\n")
    (tree.root / "cpu").mkdir()
    with pytest.raises(KeyError), tree.lower_runner_priority():
        raise KeyError
    assert tree.read("cpu/cgroup.procs") == str(os.getpid())


def cpuset(root: Path, name: str, cpus: str) -> Path:
    file = root / f"lxc.payload.{name}" / "cpuset.cpus"
    file.parent.mkdir(parents=True)
    file.write_text(f"{cpus}\n", encoding="utf-8")
    return file


@pytest.mark.parametrize("place", ["cpuset", "."])
def test_pins_single_core_containers_to_separate_cores(
    place: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _process: {2, 3})
    files = [cpuset(tmp_path / place, name, cpus) for name, cpus in (("a", "3"), ("b", "2-3"), ("c", "3"), ("d", "3"))]
    # A stopped container has no cgroup.
    cores.pin_one_core_each(["a", "b", "stopped", "c", "d"], tmp_path)
    assert [file.read_text(encoding="utf-8").strip() for file in files] == ["2", "2-3", "3", "2"]


def test_containers_on_separate_cores_are_not_moved(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _process: set(range(8)))
    files = [cpuset(tmp_path, "a", "5"), cpuset(tmp_path, "b", "2")]
    cores.pin_one_core_each(["a", "b"], tmp_path)
    assert [file.read_text(encoding="utf-8").strip() for file in files] == ["5", "2"]


@pytest.mark.parametrize("own", ["1:cpu:/\n", "0::/\n"])
def test_uses_cpu_idle_for_the_runner_if_available(own: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tree = Tree(tmp_path, own)
    (tree.root / "cgroup.subtree_control").write_text("cpu\n", encoding="utf-8")
    group = tree.root / ("cpu" if "cpu" in own else ".") / GROUP
    group.mkdir(parents=True)
    (group / "cpu.idle").write_text("0", encoding="utf-8")
    with tree.lower_runner_priority():
        assert (group / "cpu.idle").read_text(encoding="utf-8") == "1"
        assert (group / "cgroup.procs").read_text(encoding="utf-8") == str(os.getpid())
        # The kernel rejects a weight for an idle cgroup.
        assert not (group / "cpu.shares").exists()
        assert not (group / "cpu.weight").exists()


def test_clears_cpu_idle_when_starved(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    tree = Tree(tmp_path, "1:cpu:/\n")
    files = {name: tree.root / "cpu" / name / "cpu.idle" for name in (GROUP, "lxc.payload.a", "of-somebody-else")}
    for file in files.values():
        file.parent.mkdir(parents=True)
        file.write_text("1", encoding="utf-8")
    monkeypatch.setattr(cores, "STARVATION_SECONDS", -1.0)
    with tree.lower_runner_priority():
        deadline = time.monotonic() + 5
        while (
            any(files[name].read_text("utf-8") != "0" for name in (GROUP, "lxc.payload.a"))
            and time.monotonic() < deadline
        ):
            time.sleep(0.01)
    assert {name: file.read_text(encoding="utf-8") for name, file in files.items()} == {
        GROUP: "0",
        "lxc.payload.a": "0",
        "of-somebody-else": "1",
    }


@pytest.mark.parametrize(
    ("place", "usage", "content", "per_second"),
    [("cpu", "cpuacct/{}/cpuacct.usage", "{}\n", 10**9), (".", "{}/cpu.stat", "usage_usec {}\nuser_usec 0\n", 10**6)],
    ids=["v1", "v2"],
)
def test_clears_cpu_idle_only_on_a_starved_node(place, usage, content, per_second, tmp_path):
    # CPU seconds at each of two polls, two seconds apart.
    used = {"lxc.payload.starved": (9, 9.02), "lxc.payload.running": (9, 9.2), "lxc.payload.restarted": (9, 0.01)}
    used["of-somebody-else"] = (9, 9)
    files = {name: tmp_path / place / name / "cpu.idle" for name in [*used, "lxc.payload.without-usage"]}
    for file in files.values():
        file.parent.mkdir(parents=True)
        file.write_text("1")
    polls = [0, 1]

    def wait(_seconds):
        if not polls:
            return True
        poll = polls.pop(0)
        for name, seconds in used.items():
            (file := tmp_path / usage.format(name)).parent.mkdir(parents=True, exist_ok=True)
            file.write_text(content.format(int(seconds[poll] * per_second)))
        return False

    cores._clear_idle_of_starved_nodes(SimpleNamespace(wait=wait), tmp_path)
    assert [name for name, file in files.items() if file.read_text() == "0"] == ["lxc.payload.starved"]


@pytest.mark.parametrize("place", ["cpu", "."])
def test_sets_and_clears_cpu_idle_for_a_container(place: str, tmp_path: Path) -> None:
    file = tmp_path / place / "lxc.payload.a" / "cpu.idle"
    file.parent.mkdir(parents=True)
    file.write_text("0\n", encoding="utf-8")
    cores.set_idle("a", True, tmp_path)
    assert file.read_text(encoding="utf-8") == "1"
    cores.set_idle("a", False, tmp_path)
    assert file.read_text(encoding="utf-8") == "0"


def test_leaves_a_container_unchanged_without_cpu_idle(tmp_path: Path) -> None:
    (tmp_path / "cpu" / "lxc.payload.a").mkdir(parents=True)
    for name in ("a", "stopped"):
        cores.set_idle(name, True, tmp_path)
    assert [path.name for path in tmp_path.rglob("cpu.idle")] == []


@pytest.mark.parametrize("place", ["cpu", "."])
def test_raises_the_runners_priority_temporarily(place: str, tmp_path: Path) -> None:
    file = tmp_path / place / GROUP / "cpu.idle"
    file.parent.mkdir(parents=True)
    file.write_text("1\n", encoding="utf-8")
    with pytest.raises(RuntimeError), cores.normal_runner_priority(tmp_path):
        assert file.read_text(encoding="utf-8") == "0"
        raise RuntimeError
    assert file.read_text(encoding="utf-8") == "1"


def test_normal_priority_does_nothing_without_a_runner_cgroup(tmp_path: Path) -> None:
    with cores.normal_runner_priority(tmp_path):
        assert list(tmp_path.rglob("*")) == []


def test_tolerates_a_removed_cgroup(tmp_path: Path) -> None:
    file = tmp_path / GROUP / "cpu.idle"
    file.parent.mkdir(parents=True)
    file.write_text("1\n", encoding="utf-8")
    with cores.normal_runner_priority(tmp_path):
        file.unlink()
        file.parent.rmdir()
