# SPDX-License-Identifier: GPL-3.0-or-later
"""What the shared volume keeps of instances: all that may serve again, and nothing else."""

from __future__ import annotations

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.application.test_instance import GIVEN, RELEASE
from trivet.node.services.application import pending_release
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.releases import KEPT
from trivet.node.specs.application import OWN


class Volume:
    """The folder of the volume, with the instance that it records."""

    def __init__(self, mount: Path, serving: Instance) -> None:
        self.mount, self.directory, self._serving = mount, mount / ".trivet", serving

    def ready(self) -> None:
        (self.directory / "instances").mkdir(parents=True, exist_ok=True)

    def recorded(self) -> Instance:
        return self._serving

    def add(self, found: Instance, moment: int) -> None:
        self.ready()
        path = self.directory / "instances" / f"{found.name}.json"
        path.write_text(json.dumps(found.to_dict()))
        os.utime(path, (moment, moment))

    def own(self) -> list[str]:
        return sorted(path.name for path in (self.mount / OWN).iterdir())


def number(index: int) -> Instance:
    return replace(GIVEN, name=f"{RELEASE}-{index:08d}")


@pytest.fixture
def volume(tmp_path: Path) -> Volume:
    """The first of nine deployed instances serves again."""
    made = Volume(tmp_path, number(0))
    for index in range(9):
        made.add(number(index), 1000 + index)
        (tmp_path / OWN / number(index).name / "app/etc").mkdir(parents=True)
    return made


def test_the_last_instances_and_the_one_that_serves_keep_their_settings(volume: Volume) -> None:
    pending_release.settled(number(0), volume)  # type: ignore[arg-type]
    kept = [number(index).name for index in (0, *range(9 - KEPT - 1, 9))]
    assert volume.own() == kept
    pending_release.settled(number(0), volume)  # type: ignore[arg-type]
    assert volume.own() == kept


def test_a_deploy_that_is_taken_back_leaves_those_of_others_alone(volume: Volume) -> None:
    (volume.mount / OWN / number(9).name).mkdir()
    before = volume.own()
    pending_release.give_back(number(9), volume)  # type: ignore[arg-type]
    assert volume.own() == before[:-1]
    # One that served before keeps its own: it may come back.
    pending_release.give_back(number(3), volume)  # type: ignore[arg-type]
    assert volume.own() == before[:-1]
