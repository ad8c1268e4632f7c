# SPDX-License-Identifier: GPL-3.0-or-later
"""Warn about New Relic and Blackfire extensions for which the environment has no key."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from trivet.model import Node
from trivet.release.build.recipe import BY_KEY
from trivet.release.project.application import Application


def missing_keys(nodes: Sequence[Node], applications: Iterable[Application]) -> Iterator[str]:
    """Yield a warning for each requested extension that lacks its key."""
    for application in applications:
        for name in application.extensions:
            key = BY_KEY.get(name.lower())
            if key and not any(node.variables.get(key) for node in nodes):
                yield (
                    f"{application.file}: runtime.extensions: the application runs without `{name}`;"
                    f" to enable it, set {key} in the inventory and converge"
                )
