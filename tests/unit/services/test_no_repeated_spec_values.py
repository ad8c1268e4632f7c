# SPDX-License-Identifier: GPL-3.0-or-later
"""Roles, playbooks, plugins and the package must look up a service spec's values instead of repeating them.

``test_argument_specs`` checks the documented defaults (``meta/argument_specs.yml``) against the specs.
"""

from __future__ import annotations

import ast
import io
import re
import tokenize
from collections.abc import Iterator
from pathlib import Path

import pytest

from trivet.node.specs.registry import SERVICES, SPECS
from trivet.node.specs.service_spec import Name, Place, Port, SpecValue

ROOT = Path(__file__).resolve().parents[3]
PORTS = [port for contract in SPECS for port in contract.all_ports]
PLACES = [place for contract in SPECS for place in contract.places]
VERSIONS = [name for contract in SPECS for name in contract.names if re.fullmatch(r"\d+\.[\d.]+", name.default)]
"""Only versions with a dot, because a plain number is ambiguous."""
SEARCHED = ("roles", "playbooks", "plugins", "src/trivet")
# Documentation, including documented defaults.
NOT_SEARCHED = ("argument_specs.yml", "README.md")
VERSION_TABLES = ("src/trivet/release/project/shop/versions.py: ", "src/trivet/model/package_sources.py: PHP_VERSIONS")
"""What Magento supports and what Trivet can run. These lists do not change with a spec's default."""
COMMON_BELOW = 1024
"""Smaller numbers and round numbers are ambiguous, so they count only where they are used as a port."""
ROUND = 10000
NOT_IN_ROLES = tuple(place for place in PLACES if place.setting or place.name.startswith("haproxy_s"))
"""Fixed paths that even roles must not repeat. Roles may repeat the others, to create the agent's directories."""


def files() -> Iterator[tuple[Path, str]]:
    for folder in SEARCHED:
        for path in sorted((ROOT / folder).rglob("*")):
            if path.is_file() and path.suffix != ".pyc" and path.name not in NOT_SEARCHED:
                if path.match("node/specs/*") and path.stem in ("debian", *SERVICES):
                    continue
                text = path.read_text(encoding="utf-8", errors="replace")
                yield path, python_code(text) if path.suffix == ".py" else without_comments(text)


def python_code(text: str) -> str:
    """Return the source without comments and docstrings."""
    lines = text.splitlines()
    tree = ast.parse(text)
    for node in ast.walk(tree):
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str):
            lines[node.lineno - 1 : node.end_lineno] = [""] * ((node.end_lineno or node.lineno) - node.lineno + 1)
    for token in tokenize.generate_tokens(io.StringIO(text).readline):
        if token.type == tokenize.COMMENT:
            row, column = token.start
            lines[row - 1] = lines[row - 1][:column]
    # Remove a plugin's documentation too.
    return re.sub(r'(DOCUMENTATION|EXAMPLES|RETURN) = r"""', "", "\n".join(lines))


def without_comments(text: str) -> str:
    return re.sub(r"(?m)^\s*(#|//|;).*$|\{#.*?#\}", "", text)


SOURCES = dict(files())


def pattern(term: SpecValue[int] | SpecValue[Path] | SpecValue[str]) -> re.Pattern[str]:
    if isinstance(term, Port):
        number = str(term.default)
        if term.default < COMMON_BELOW or term.default == ROUND:
            return re.compile(rf"(?i)((?<!\[):{number}\b|\bports?\W{{1,4}}{number}\b)")
        return re.compile(rf"(?<![\w.]){number}(?![\w.])")
    return re.compile(rf"(?<![\w/.]){re.escape(str(term.default))}(?![\w-])")


def find_matches(expression: re.Pattern[str], folders: tuple[str, ...]) -> list[str]:
    begins = tuple(f"{ROOT}/{folder}" for folder in folders)
    return [
        f"{path.relative_to(ROOT)}: {line.strip()}"
        for path, text in SOURCES.items()
        if str(path).startswith(begins) and expression.search(text)
        for line in text.splitlines()
        if expression.search(line)
    ]


@pytest.mark.parametrize("port", PORTS, ids=lambda port: port.name)
def test_port_is_not_repeated(port: Port) -> None:
    assert find_matches(pattern(port), SEARCHED) == []


@pytest.mark.parametrize("place", PLACES, ids=lambda place: place.name)
def test_path_is_not_repeated(place: Place) -> None:
    everywhere = place in NOT_IN_ROLES
    assert find_matches(pattern(place), SEARCHED if everywhere else ("src/trivet",)) == []


@pytest.mark.parametrize("name", VERSIONS, ids=lambda name: name.name)
def test_version_is_not_repeated(name: Name) -> None:
    lines = find_matches(re.compile(rf"(?<![\w.:]){re.escape(name.default)}(?![\w.])"), SEARCHED)
    assert [line for line in lines if not line.startswith(VERSION_TABLES)] == []


def test_detects_a_repeated_literal() -> None:
    port = next(port for contract in SPECS for port in contract.all_ports if port.name == "redis_cache_port")
    assert pattern(port).search("redis-cli -p 6380 INFO")
    assert not pattern(port).search("max_age 16380")
    assert python_code('"""On port 6380."""\nPORT = 1  # not 6380\n').strip() == "PORT = 1"
