# SPDX-License-Identifier: GPL-3.0-or-later
"""The shared volume retains the files of instances that a rollback can use, and no others."""

from __future__ import annotations

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.application.test_instance import GIVEN, RELEASE
from trivet.node.services.application import pending_release
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.releases import RETAINED_RELEASES
from trivet.node.specs.application import PRIVATE_MOUNTS


class Volume:
    """A fake shared volume with its recorded instance."""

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
        return sorted(path.name for path in (self.mount / PRIVATE_MOUNTS).iterdir())


def number(index: int) -> Instance:
    return replace(GIVEN, name=f"{RELEASE}-{index:08d}")


@pytest.fixture
def volume(tmp_path: Path) -> Volume:
    """A volume with nine deployed instances, rolled back to the first."""
    made = Volume(tmp_path, number(0))
    for index in range(9):
        made.add(number(index), 1000 + index)
        (tmp_path / PRIVATE_MOUNTS / number(index).name / "app/etc").mkdir(parents=True)
    return made


def test_retains_settings_of_recent_and_active_instances(volume: Volume) -> None:
    pending_release.finalize(number(0), volume)  # type: ignore[arg-type]
    kept = [number(index).name for index in (0, *range(9 - RETAINED_RELEASES - 1, 9))]
    assert volume.own() == kept
    pending_release.finalize(number(0), volume)  # type: ignore[arg-type]
    assert volume.own() == kept


def test_reverting_a_deploy_keeps_the_settings_of_other_instances(volume: Volume) -> None:
    (volume.mount / PRIVATE_MOUNTS / number(9).name).mkdir()
    before = volume.own()
    pending_release.revert(number(9), volume)  # type: ignore[arg-type]
    assert volume.own() == before[:-1]
    # A previously active instance keeps its files, because a rollback may need them.
    pending_release.revert(number(3), volume)  # type: ignore[arg-type]
    assert volume.own() == before[:-1]
