# SPDX-License-Identifier: GPL-3.0-or-later
"""Which Node.js a requirement selects."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.unit.build.applications import application
from trivet.node.specs.debian import BOOKWORM, RELEASES, TRIXIE, Release
from trivet.release.project.nodejs import ARCHIVES, Selection, select, uses_nodejs


def source(selection: Selection) -> str:
    return selection.version.split(".")[0] if selection.archive else "debian"


@pytest.mark.parametrize(
    ("requirement", "on_bookworm", "on_trixie"),
    [
        ("", "debian", "debian"),
        ("*", "debian", "debian"),
        ("system", "debian", "debian"),
        ("18", "debian", "18"),
        ("v20\n", "20", "debian"),
        ("20.x", "20", "debian"),
        ("20.20.2", "20", "20"),
        ("lts/iron", "20", "debian"),
        ("lts/Jod", "22", "22"),
        ("lts/*", "26", "26"),
        ("lts/-1", "24", "24"),
        (">=18 <21", "debian", "debian"),
        (">= 20.0.0", "20", "debian"),
        (">20", "22", "22"),
        (">20.19.2", "20", "20"),
        ("<=18", "debian", "18"),
        ("^20.19.0 || >=22.12.0", "20", "debian"),
        ("^16 || ^24", "24", "24"),
        ("~20.20", "20", "20"),
        ("21 - 22", "22", "22"),
        (">=22.0.0-0", "22", "22"),
    ],
)
def test_debian_is_preferred_then_the_oldest_archive(requirement: str, on_bookworm: str, on_trixie: str) -> None:
    selections = [select(requirement, release) for release in (BOOKWORM, TRIXIE)]
    assert [source(item) for item in selections] == [on_bookworm, on_trixie]
    assert all(item.supported and not item.warning for item in selections)


@pytest.mark.parametrize(("requirement", "expected"), [("v20.11.1", "debian"), ("22.1", "22"), ("~24.0.1", "24")])
def test_an_unavailable_version_takes_the_same_major_with_a_warning(requirement: str, expected: str) -> None:
    selection = select(requirement, TRIXIE)
    assert source(selection) == expected and selection.supported
    assert f"`{requirement}` is not available, so the build uses {selection.version}" in selection.warning


@pytest.mark.parametrize(
    ("requirement", "reason"),
    [
        *((text, "is not available") for text in ("16", "v21.7.3", ">=99", ">22 <20", "<18")),
        *((text, "is not an npm range") for text in ("twenty", "lts/gallium", ">=", "20,22", "1.2.3.4")),
    ],
)
def test_an_unsupported_requirement_is_explained(requirement: str, reason: str) -> None:
    selection = select(requirement, TRIXIE)
    assert not selection.supported and selection.archive is None
    assert reason in selection.warning and "write one of 18, 20, 22" in selection.warning


@given(st.text("0123456789.xv*^~<>=|- lts/"), st.sampled_from(list(RELEASES.values())))
def test_any_text_selects_a_version(requirement: str, release: Release) -> None:
    selection = select(requirement, release)
    assert selection.version and (selection.supported or selection.warning)


def test_every_archive_has_a_checksum_for_both_architectures() -> None:
    checksums = [item.sha256[architecture] for item in ARCHIVES for architecture in ("x64", "arm64")]
    assert len(set(checksums)) == len(checksums) and all(re.fullmatch("[0-9a-f]{64}", item) for item in checksums)


def test_a_requirement_alone_makes_a_build_need_nodejs(tmp_path: Path) -> None:
    plain = application(tmp_path)
    assert not uses_nodejs(plain) and not uses_nodejs(replace(plain, hooks={"build": "# npm ci"}))
    assert uses_nodejs(replace(plain, nodejs="22")) and uses_nodejs(replace(plain, hooks={"build": "npm ci"}))
