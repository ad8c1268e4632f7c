# SPDX-License-Identifier: GPL-3.0-or-later
"""Git LFS pointers are reported and never end up in a release."""

from __future__ import annotations

import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from trivet.errors import BuildError
from trivet.release.build.lfs import find_pointers, reject_pointers, warn_about_pointers

POINTER = f"version https://git-lfs.github.com/spec/v1\noid sha256:{'0' * 64}\nsize 12345\n"
NAMES = ("pub/a b.jpg", "pub/ü.jpg", "pub/two\nlines.jpg")


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    (tmp_path / "pub").mkdir()
    for name in NAMES:
        (tmp_path / name).write_text(POINTER)
    (tmp_path / "link").symlink_to(NAMES[0])
    (tmp_path / "picture").write_bytes(b"\0" * 130)
    (tmp_path / "about.md").write_text(f"A pointer looks like this:\n{POINTER}")
    (tmp_path / "long").write_text(POINTER + "x" * 1024)
    return tmp_path


def work_in(app: Path, log_lines: list[str]) -> Any:
    """Return a fake build that uses a local directory as its container."""

    def run_script(script: str, given: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["sh", "-c", script], input=given, cwd=app, capture_output=True, text=True, check=False)

    return SimpleNamespace(
        builder=SimpleNamespace(run_script=run_script), log=SimpleNamespace(warning=log_lines.append)
    )


def test_distinguishes_pointers_from_files(tree: Path) -> None:
    assert find_pointers(tree, [*NAMES, "link", "picture", "about.md", "long"]) == NAMES


def test_rejects_pointers_that_remain_after_the_hook(tree: Path) -> None:
    log_lines: list[str] = []
    work = work_in(tree, log_lines)
    warn_about_pointers(work, NAMES)
    assert "pub/a b.jpg" in log_lines[0]
    (tree / NAMES[0]).write_bytes(b"\xff\xd8\0picture")
    with pytest.raises(BuildError, match=r"pub/ü\.jpg") as refused:
        reject_pointers(work, NAMES[:2])
    assert "a b.jpg" not in refused.value.message and "git lfs untrack" in refused.value.message
    (tree / NAMES[1]).unlink()
    reject_pointers(work, NAMES[:2])
    with pytest.raises(BuildError, match=r"lines\.jpg"):
        reject_pointers(work, NAMES)


def test_skips_the_check_without_pointers() -> None:
    warn_about_pointers(SimpleNamespace(), ())
    reject_pointers(SimpleNamespace(), ())
