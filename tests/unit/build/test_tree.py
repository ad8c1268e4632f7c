# SPDX-License-Identifier: GPL-3.0-or-later
"""Tree ids match Git's for every kind of source, and reading a repository does not modify it."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from trivet.errors import InputError
from trivet.release.build import tree_of_commit, tree_of_directory

AUTHOR = ("-c", "user.name=T", "-c", "user.email=t@example.com")


def git(directory: Path, *arguments: str) -> str:
    return subprocess.run(
        ["git", *AUTHOR, *arguments], cwd=directory, check=True, capture_output=True, text=True
    ).stdout.strip()


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    """A repository with two files, an executable, a symlink, a directory and an ignored file."""
    folder = tmp_path / "repository"
    (folder / "sub").mkdir(parents=True)
    (folder / "index.php").write_text("<?php\n")
    (folder / "sub" / "ünï code").write_text("two\n")
    (folder / "tool").write_text("#!/bin/sh\n")
    (folder / "tool").chmod(0o755)
    (folder / "link").symlink_to("sub")
    (folder / ".gitignore").write_text("var/\n")
    (folder / "var").mkdir()
    (folder / "var" / "ignored").write_text("")
    git(folder, "init", "--quiet")
    git(folder, "add", "--all")
    git(folder, "commit", "--quiet", "--message", "one")
    return folder


@pytest.mark.parametrize(("root", "object"), [("/", "HEAD^{tree}"), ("/sub", "HEAD:sub"), ("sub/", "HEAD:sub")])
def test_a_clean_work_tree_has_the_id_of_its_commit(repository: Path, root: str, object: str) -> None:
    tree = tree_of_directory(repository)
    assert tree.commit == git(repository, "rev-parse", "HEAD")
    assert tree.id_of(root) == git(repository, "rev-parse", object)
    assert tree.contents(root).uncommitted == ()


def test_includes_uncommitted_files_and_excludes_ignored_ones(repository: Path) -> None:
    before = git(repository, "status", "--porcelain")
    (repository / "new").write_text("")
    (repository / "sub" / "ünï code").write_text("changed\n")
    (repository / "tool").unlink()
    contents = tree_of_directory(repository).contents("/")
    assert set(contents.uncommitted) == {"new", "sub/ünï code", "tool"}
    assert set(contents.files) == {".gitignore", "index.php", "link", "new", "sub/ünï code"}
    assert contents.id != git(repository, "rev-parse", "HEAD^{tree}")
    # The repository's own index and objects were not touched.
    assert before == "" and "?? new" in git(repository, "status", "--porcelain")
    git(repository, "add", "--all")
    assert contents.id == git(repository, "write-tree")


def test_a_subdirectory_has_its_own_tree(repository: Path) -> None:
    tree = tree_of_directory(repository / "sub")
    assert tree.id_of("/") == git(repository, "rev-parse", "HEAD:sub")
    assert tree.contents("/").files == ("ünï code",)


def test_includes_all_files_of_an_ignored_directory(repository: Path) -> None:
    assert tree_of_directory(repository / "var").contents("/").files == ("ignored",)
    assert tree_of_directory(repository / "var").commit is None


def test_an_export_has_the_id_of_its_commit(repository: Path, tmp_path: Path) -> None:
    git(tmp_path, "clone", "--quiet", "--bare", str(repository), "bare.git")
    for source in (repository, tmp_path / "bare.git"):
        with tree_of_commit(source, "HEAD") as tree:
            assert tree.commit == git(repository, "rev-parse", "HEAD")
            assert tree.id_of("/") == git(repository, "rev-parse", "HEAD^{tree}")
            assert tree.id_of("/sub") == git(repository, "rev-parse", "HEAD:sub")
            assert os.access(tree.directory / "tool", os.X_OK) and (tree.directory / "link").is_symlink()
            assert not (tree.directory / ".git").exists()
        assert not tree.directory.exists()


def test_reads_a_commit_in_a_push_hook(repository: Path, tmp_path: Path) -> None:
    """In a push hook, new objects are in quarantine and GIT_DIR is set."""
    bare = tmp_path / "bare.git"
    git(tmp_path, "init", "--quiet", "--bare", "bare.git")
    hook = bare / "hooks" / "pre-receive"
    hook.parent.mkdir(exist_ok=True)
    program = (
        "from pathlib import Path; from trivet.release.build import tree_of_commit\n"
        "import sys\n"
        "with tree_of_commit(Path.cwd(), sys.stdin.read().split()[1]) as tree:\n"
        "    Path('seen').write_text(tree.id_of('/'))\n"
    )
    (tmp_path / "program.py").write_text(program)
    source = Path(__file__).parents[3] / "src"
    hook.write_text(f"#!/bin/sh\nPYTHONPATH={source} exec {sys.executable} {tmp_path}/program.py\n")
    hook.chmod(0o755)
    git(repository, "push", "--quiet", str(bare), "HEAD:refs/heads/main")
    assert (bare / "seen").read_text() == git(repository, "rev-parse", "HEAD^{tree}")


@pytest.mark.skipif(os.geteuid() != 0, reason="gives a folder to another user")
def test_rejects_a_repository_that_git_refuses_to_read(
    repository: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Treating it as a plain directory would build ignored files, such as credentials."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("SUDO_UID", raising=False)
    for path in (repository, repository / ".git"):
        os.chown(path, 1000, 1000)
    with pytest.raises(InputError, match=f"{repository} belongs to another user") as refused:
        tree_of_directory(repository)
    subprocess.run(refused.value.next_command.split(), check=True)
    assert "var/ignored" not in tree_of_directory(repository).contents("/").files


def test_rejects_a_damaged_repository(repository: Path) -> None:
    (repository / ".git" / "config").write_text("[core")
    with pytest.raises(InputError, match="bad config"):
        tree_of_directory(repository)
    # Simulate damage from a power failure.
    (repository / ".git" / "HEAD").write_text("")
    with pytest.raises(InputError, match=r"\.git is not a readable Git repository"):
        tree_of_directory(repository)


def test_a_repository_without_a_commit_is_built(tmp_path: Path) -> None:
    git(tmp_path, "init", "--quiet")
    (tmp_path / "index.php").write_text("")
    assert tree_of_directory(tmp_path).commit is None
    assert tree_of_directory(tmp_path).contents("/").files == ("index.php",)


def test_an_export_that_lacks_a_submodule_is_refused(tmp_path: Path) -> None:
    """As in GitHub's archives, the submodule directory is empty or missing."""
    (tmp_path / "shop" / "module").mkdir(parents=True)
    (tmp_path / "shop" / "index.php").write_text("")
    (tmp_path / ".gitmodules").write_text('[submodule "m"]\n\tpath = shop/module\n\turl = https://example.com/m\n')
    with pytest.raises(InputError, match="shop/module is a submodule"):
        tree_of_directory(tmp_path).contents("/shop")
    (tmp_path / "shop" / "module" / "file").write_text("")
    assert tree_of_directory(tmp_path).contents("/shop").files == ("index.php", "module/file")


def test_a_submodule_is_refused(repository: Path) -> None:
    inner = repository / "module"
    inner.mkdir()
    git(inner, "init", "--quiet")
    (inner / "file").write_text("")
    git(inner, "add", "file")
    git(inner, "commit", "--quiet", "--message", "inner")
    with pytest.raises(InputError, match="module is a Git submodule"):
        tree_of_directory(repository).id_of("/")


@pytest.mark.parametrize(
    ("root", "said"),
    [
        ("/missing", "root missing is not a directory"),
        ("/../..", "is not a directory"),
        ("/link", "is not a directory"),
        ("/empty", "has no files"),
    ],
)
def test_a_root_with_nothing_to_build_is_refused(tmp_path: Path, root: str, said: str) -> None:
    (tmp_path / "project" / "empty").mkdir(parents=True)
    (tmp_path / "project" / "file").write_text("")
    (tmp_path / "project" / "link").symlink_to(tmp_path)
    with pytest.raises(InputError, match=said):
        tree_of_directory(tmp_path / "project").id_of(root)


def test_rejects_a_missing_directory_or_commit(repository: Path, tmp_path: Path) -> None:
    with pytest.raises(InputError, match="is not a directory"):
        tree_of_directory(tmp_path / "missing")
    with pytest.raises(InputError, match="git rev-parse failed"), tree_of_commit(repository, "nowhere"):
        pass
    with pytest.raises(InputError, match="is not a Git repository"), tree_of_commit(tmp_path / "missing", "HEAD"):
        pass


@pytest.mark.parametrize("through", ["directly", "by a folder", "by another link", "relatively"])
def test_rejects_a_link_to_a_host_file(repository: Path, tmp_path: Path, through: str) -> None:
    secrets = tmp_path / "secrets"
    secrets.mkdir()
    (secrets / "password").write_text("secret")
    if through == "directly":
        (repository / "php.ini").symlink_to(secrets / "password")
    elif through == "by a folder":
        (repository / "shop").symlink_to(secrets)
    elif through == "relatively":
        (repository / "php.ini").symlink_to("../index")
    else:
        (repository / "other").symlink_to(secrets)
        (repository / "php.ini").symlink_to("other/password")
    git(repository, "add", "--all")
    git(repository, "commit", "--quiet", "--message", "link")
    with (
        pytest.raises(InputError, match="is a link to a path outside the repository"),
        tree_of_commit(repository, "HEAD"),
    ):
        pass


def test_keeps_internal_and_dangling_links(repository: Path) -> None:
    (repository / "media").symlink_to("/app/nonexistent/media")
    git(repository, "add", "--all")
    git(repository, "commit", "--quiet", "--message", "link")
    with tree_of_commit(repository, "HEAD") as tree:
        assert (tree.directory / "link").readlink() == Path("sub")
        assert (tree.directory / "media").is_symlink()


def test_computes_the_git_id_of_a_plain_directory(tmp_path: Path) -> None:
    plain, known = tmp_path / "plain", tmp_path / "known"
    # Git sorts a directory as if its name ended with a slash: `a.php` comes before `a`, and `a0` after it.
    for name in ("a/b", "a.php", "a0", "a-b/c/d", "z/\u00fc x", "empty/x"):
        (plain / name).parent.mkdir(parents=True, exist_ok=True)
        (plain / name).write_text(f"{name}\r\n")
    (plain / "empty" / "x").unlink()
    (plain / "a0").chmod(0o711)
    (plain / "to").symlink_to("nowhere")
    (plain / "folder").symlink_to("a")
    shutil.copytree(plain, known, symlinks=True)
    git(known, "init", "--quiet")
    git(known, "add", "--all")
    for root in ("/", "/a-b"):
        assert tree_of_directory(plain).contents(root) == tree_of_directory(known).contents(root)
    (plain / "a" / "inner").mkdir()
    git(plain / "a" / "inner", "init", "--quiet")
    with pytest.raises(InputError, match="a/inner is a Git submodule"):
        tree_of_directory(plain).id_of("/")


@pytest.mark.parametrize(
    "hiding",
    [
        [("update-index", "--assume-unchanged", "index.php")],
        [("update-index", "--skip-worktree", "index.php")],
        [("update-index", "--split-index")],
        [("update-index", "--index-version", "4")],
        [("sparse-checkout", "set", "--sparse-index", "sub")],
        [("config", "core.ignoreStat", "true"), ("rm", "--cached", "index.php"), ("add", "index.php")],
    ],
    ids=lambda commands: commands[0][1],
)
def test_id_reflects_the_files_on_disk(repository: Path, tmp_path: Path, hiding: list[tuple[str, ...]]) -> None:
    plain = Path(shutil.copytree(repository, tmp_path / "plain", symlinks=True))
    for command in hiding:
        git(repository, *command)
    for folder in (repository, plain):
        (folder / "index.php").write_text("<?php // changed\n")
    index = (repository / ".git/index").read_bytes()
    assert tree_of_directory(repository).id_of("/") == tree_of_directory(plain).id_of("/")
    assert tree_of_directory(repository).contents("/").uncommitted == ("index.php",)
    assert (repository / ".git/index").read_bytes() == index


@pytest.mark.parametrize("options", [("--cone",), ("--cone", "--sparse-index"), ("--no-cone", "/index.php")])
def test_a_sparse_checkout_is_refused(repository: Path, options: tuple[str, ...]) -> None:
    git(repository, "sparse-checkout", "set", *options)
    with pytest.raises(InputError, match="checkout is sparse"):
        tree_of_directory(repository).id_of("/")


def test_a_merge_conflict_is_refused(repository: Path) -> None:
    for branch in ("one", "two"):
        git(repository, "switch", "--create", branch, "HEAD" if branch == "one" else "HEAD~")
        (repository / "index.php").write_text(branch)
        git(repository, "commit", "--all", "--message", branch)
    subprocess.run(["git", *AUTHOR, "merge", "one"], cwd=repository, capture_output=True, check=False)
    with pytest.raises(InputError, match=r"index\.php has an unresolved merge conflict"):
        tree_of_directory(repository).id_of("/")


def test_a_kept_checkout_equals_a_new_one_and_rewrites_only_changes(repository: Path, tmp_path: Path) -> None:
    def check_out(source: Path) -> int:
        with tree_of_commit(source, "HEAD", tmp_path / "kept") as kept, tree_of_commit(source, "HEAD") as new:
            subprocess.run(["diff", "--recursive", "--no-dereference", kept.directory, new.directory], check=True)
            assert kept.contents("/").blobs == tree_of_directory(source).contents("/").blobs
            assert kept.id_of("/") == git(source, "rev-parse", "HEAD^{tree}")
            return (kept.directory / "index.php").stat().st_ctime_ns

    def commit(source: Path) -> None:
        git(source, "add", "--all")
        git(source, "commit", "--quiet", "--message", "next")

    written = check_out(repository)
    (tmp_path / "kept/tree/.gitignore").write_text("edited by hand")
    git(repository, "rm", "-r", "sub", "tool")
    (repository / "sub").write_text("a file now")
    commit(repository)
    assert check_out(repository) == written
    (repository / ".gitattributes").write_text("*.php eol=crlf\n")
    commit(repository)
    assert check_out(repository) != written
    git(tmp_path, "init", "--quiet", other := "other")
    (tmp_path / other / "index.php").write_text("of another repository")
    commit(tmp_path / other)
    check_out(tmp_path / other)


def test_a_checkout_in_use_is_left_alone(repository: Path, tmp_path: Path) -> None:
    with tree_of_commit(repository, "HEAD", tmp_path / "kept") as first:
        git(repository, "rm", "tool")
        git(repository, "commit", "--quiet", "--message", "two")
        with tree_of_commit(repository, "HEAD", tmp_path / "kept") as second:
            assert [(tree.directory / "tool").exists() for tree in (first, second)] == [True, False]
