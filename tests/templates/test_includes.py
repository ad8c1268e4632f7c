# SPDX-License-Identifier: GPL-3.0-or-later
"""Jinja drops the last newline of an included file, which joins its last line to the next one."""

import re

from trivet.paths import collection_root


def test_every_include_is_followed_by_a_newline() -> None:
    templates = list((collection_root() / "roles").glob("*/templates/*.j2"))
    joined = {path.name: re.findall(r"\{% include .*[^+]%\}\n.+", path.read_text()) for path in templates}
    assert templates and {name: lines for name, lines in joined.items() if lines} == {}
