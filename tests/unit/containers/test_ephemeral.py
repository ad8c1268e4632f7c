# SPDX-License-Identifier: GPL-3.0-or-later
"""Locking while an image is being built."""

import threading

import pytest

from trivet.containers import ephemeral
from trivet.containers.image import Recipe
from trivet.errors import GridError

KIND = ephemeral.Kind("trivet-test", "user.test", 100, "tests")


@pytest.mark.parametrize(("image", "waits"), [("proof", True), ("builder", False)])
def test_waits_only_for_a_build_of_the_same_image(tmp_path, monkeypatch, image, waits):
    building, done, said = threading.Event(), threading.Event(), []

    def build(progress, recipe):
        if not building.is_set():
            building.set()
            done.wait(30)
        raise GridError("far enough")

    def make(name, progress):
        options = {"label": "", "folders": {}, "with_network": False, "memory_mib": 1, "progress": progress}
        with pytest.raises(GridError, match="far enough"), ephemeral.container(KIND, Recipe(name, (), ()), **options):
            pass

    monkeypatch.setattr(ephemeral, "MACHINE_LOCK", tmp_path / "machine.lock")
    monkeypatch.setattr(ephemeral.machine, "prepare", lambda *_: None)
    monkeypatch.setattr(ephemeral, "_remove_abandoned", lambda kind: None)
    monkeypatch.setattr(ephemeral, "ensure_image", build)
    first = threading.Thread(target=make, args=("proof", print))
    first.start()
    assert building.wait(30)
    make(image, lambda line: (said.append(line), done.set()))
    done.set()
    first.join()
    assert said == ["waiting for another process to build the image proof"] * waits
