# SPDX-License-Identifier: GPL-3.0-or-later
"""Render a profile as a flame graph or a list of hot spots. Stacks are semicolon-separated, outermost frame first."""

from __future__ import annotations

import re
import zlib
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from html import escape
from typing import Any

from trivet.text import escape_controls

ROW_HEIGHT, CHARACTER_WIDTH = 17, 6.7
MIN_WIDTH = 2.0
MAX_DEPTH = 260
HOT_SPOTS = 10
LIBRARY = re.compile(
    r"(\{closure:)?(Magento\\Framework\\|Zend|Laminas\\|Composer\\|Symfony\\|Guzzle|Monolog\\|Credis_|Cm[_\\]|PDO"
    r"|Redis::|/app/vendor/magento/framework/|[a-z_0-9]+$)"
)
"""Matches framework and library functions, whose time is attributed to their caller."""
_INTERCEPTOR = re.compile(r"\\Interceptor::|/Interception/Interceptor\.php")
"""Matches Magento's plugin interceptors, which make up half of a stack's depth but take almost no time."""

Stacks = Mapping[str, int]


def _frames(stack: str) -> list[str]:
    *outer, last = stack.split(";")
    return [*(name for name in outer if not _INTERCEPTOR.search(name)), last][-MAX_DEPTH:]


def hot_spots(stacks: Stacks) -> list[dict[str, Any]]:
    """Return the functions with the most self time, each with the application code that it ran ``for``."""
    spent: Counter[tuple[str, str]] = Counter()
    for stack, milliseconds in stacks.items():
        *outer, last = _frames(stack)
        callers = (name for name in reversed(outer) if not (LIBRARY.match(name) or name == last))
        spent[last, next(callers, "")] += milliseconds
    total = sum(spent.values())
    return [
        {"function": name, "for": caller, "milliseconds": part, "share": round(part / total, 4)}
        for (name, caller), part in spent.most_common(HOT_SPOTS)
        if part
    ]


@dataclass
class _Call:
    milliseconds: int = 0
    inner: dict[str, _Call] = field(default_factory=dict)


def flame_graph(stacks: Stacks, width: int = 1100) -> str:
    """Render an SVG without scripts or style sheets. Each function is drawn below its caller, sized by its time."""
    root = _Call(sum(stacks.values()))
    for stack, milliseconds in stacks.items():
        call = root
        for name in _frames(stack):
            call = call.inner.setdefault(name, _Call())
            call.milliseconds += milliseconds
    scale = width / max(1, root.milliseconds)
    placed = list(_layout(root, 0.0, 0, scale))
    height = ROW_HEIGHT * (1 + max((depth for *_, depth in placed), default=0))
    boxes = "".join(_box(name, spent * scale, spent / root.milliseconds, x, depth) for name, spent, x, depth in placed)
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="flame" viewBox="0 0 {width} {height}" role="img"'
        f' aria-label="Flame graph" font-family="monospace" font-size="11">{boxes}</svg>'
    )


def _layout(call: _Call, x: float, depth: int, scale: float) -> Iterator[tuple[str, int, float, int]]:
    for name, inner in sorted(call.inner.items(), key=lambda item: (-item[1].milliseconds, item[0])):
        if inner.milliseconds * scale < MIN_WIDTH:
            return
        yield name, inner.milliseconds, x, depth
        yield from _layout(inner, x, depth + 1, scale)
        x += inner.milliseconds * scale


def _box(name: str, width: float, share: float, x: float, depth: int) -> str:
    shade = zlib.crc32(name.encode(errors="replace")) % 14
    colour = f"hsl({205 + shade},45%,80%)" if LIBRARY.match(name) else f"hsl({24 + shade},90%,72%)"
    name, max_characters = escape_controls(name), int((width - 6) / CHARACTER_WIDTH)
    short = name if len(name) <= max_characters else f"…{name[1 - max_characters :]}"
    label = (
        f'<text x="{x + 3:.1f}" y="{depth * ROW_HEIGHT + 12}" fill="#18212f">{escape(short)}</text>'
        if max_characters > 4
        else ""
    )
    return (
        f"<g><title>{escape(name)}: {share:.1%}</title>"
        f'<rect x="{x:.1f}" y="{depth * ROW_HEIGHT}" width="{width - 0.5:.1f}" height="{ROW_HEIGHT - 1}" '
        f'rx="2" fill="{colour}"/>'
        f"{label}</g>"
    )
