# SPDX-License-Identifier: GPL-3.0-or-later
"""Links in pages, and page references in code and configuration, point to existing files."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
PAGES = sorted(
    [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("roles/*/README.md"), *ROOT.glob("demo/**/*.md")]
)
STORED = ROOT / "tests" / "stored"
"""Files stored by earlier versions may refer to pages that no longer exist."""
CODE = ("src", "roles", "playbooks", "plugins", "inventories", "molecule", "benchmarks", "tests", "bin")
NAMED_PAGE = re.compile(r"\bdocs/[\w./-]+?\.md(?:#[\w-]+)?")
LINK = re.compile(r"\]\(([^)\s]+)\)")
HEADING = re.compile(r"^#+ (.*)$")


def lines(page: Path) -> Iterator[str]:
    """Yield the lines of a page outside code blocks."""
    fenced = False
    for line in page.read_text(encoding="utf-8").splitlines():
        if line.lstrip().startswith("```"):
            fenced = not fenced
        elif not fenced:
            yield line


def anchors(page: Path) -> set[str]:
    """Return the anchors that GitHub generates for a page's headings."""
    found: set[str] = set()
    for heading in (match[1] for line in lines(page) if (match := HEADING.match(line))):
        text = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading).strip().lower()
        anchor = re.sub(r"[^\w\- ]", "", text).replace(" ", "-")
        number = sum(1 for one in found if re.fullmatch(rf"{re.escape(anchor)}(-\d+)?", one))
        found.add(f"{anchor}-{number}" if number else anchor)
    return found


def broken(page: Path, target: str) -> bool:
    """Return whether a link's target is missing from this repository."""
    if re.match(r"[a-z]+:", target):
        return False
    path, _, anchor = target.partition("#")
    there = (page.parent / path).resolve() if path else page
    if not there.exists() or ROOT not in [there, *there.parents]:
        return True
    return bool(anchor) and anchor not in anchors(there)


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_page_has_no_broken_links(page: Path) -> None:
    # Skip inline code that looks like a link: `list[str](x)`.
    links = [target for line in lines(page) for target in LINK.findall(re.sub(r"`[^`]*`", "", line))]
    assert [target for target in links if broken(page, target)] == []


@pytest.mark.parametrize("folder", CODE)
def test_pages_referenced_in_code_exist(folder: str) -> None:
    wrong = []
    for path in sorted((ROOT / folder).rglob("*")):
        if not path.is_file() or path.is_symlink() or path.suffix == ".pyc" or path.is_relative_to(STORED):
            continue
        for named in NAMED_PAGE.findall(path.read_text(encoding="utf-8", errors="replace")):
            if broken(ROOT / "README.md", named):
                wrong.append(f"{path.relative_to(ROOT)}: {named}")
    assert wrong == []


def test_every_docs_page_is_linked() -> None:
    linked = {
        (page.parent / target.partition("#")[0]).resolve()
        for page in PAGES
        for line in lines(page)
        for target in LINK.findall(line)
        if not re.match(r"[a-z]+:", target)
    }
    assert [str(page.relative_to(ROOT)) for page in ROOT.glob("docs/**/*.md") if page not in linked] == []
