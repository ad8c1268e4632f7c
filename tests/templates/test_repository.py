# SPDX-License-Identifier: GPL-3.0-or-later
"""Which flawed objects a repository of the grid machine accepts, by push and by fetch."""

import subprocess

import jinja2
import pytest

from trivet.paths import collection_root

AUTHOR = "A <a@example.com> 1700000000 +0000"


def git(folder, *arguments, stdin=b""):
    return subprocess.run(["git", "-C", folder, *arguments], input=stdin, capture_output=True, check=False)


@pytest.mark.parametrize("direction", ["push", "fetch"])
@pytest.mark.parametrize(
    ("entry", "author", "is_accepted"),
    [
        ("0100644 file", AUTHOR, True),
        ("100644 file", "A <a@example.com> 1700000000 +051800", True),
        ("100644 file", "A <a@example.com> 01700000000 +0000", True),
        ("100644 file", "A<a@example.com> 1700000000 +0000", True),
        ("100644 file", "<a@example.com> 1700000000 +0000", True),
        ("100644 file", "A <a@example.com>1700000000 +0000", True),
        ("100644 .git", AUTHOR, False),
        ("100644 ..", AUTHOR, False),
    ],
)
def test_only_dangerous_history_is_refused(tmp_path, direction, entry, author, is_accepted):
    def store(kind, content):
        return (
            git(old, "hash-object", "-w", "--literally", "-t", kind, "--stdin", stdin=content).stdout.decode().strip()
        )

    old, grid = tmp_path / "old", tmp_path / "grid"
    for folder in (old, grid):
        git(tmp_path, "init", "--bare", folder)
    template = jinja2.Template((collection_root() / "roles/grid/templates/config.j2").read_text(), trim_blocks=True)
    (grid / "config").write_text(template.render(__grid_library=tmp_path, grid_largest_push_mib=1))
    tree = store("tree", f"{entry}\0".encode() + bytes.fromhex(store("blob", b"text")))
    commit = store("commit", f"tree {tree}\nauthor {author}\ncommitter {AUTHOR}\n\nold\n".encode())
    git(old, "update-ref", "refs/heads/main", commit)
    if direction == "push":
        result = git(old, "push", grid, "main")
    else:
        result = git(grid, "-c", "fetch.fsckObjects=true", "fetch", old, "main:main")
    assert (result.returncode == 0) is is_accepted, result.stderr
    assert is_accepted or b"hasDot" in result.stderr
