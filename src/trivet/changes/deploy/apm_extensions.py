# SPDX-License-Identifier: GPL-3.0-or-later
"""Extensions of New Relic and Blackfire that an application names, and for which an environment has no key. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from trivet.model import Node
from trivet.release.build.recipe import BY_KEY
from trivet.release.project.application import Application


def missing_keys(nodes: Sequence[Node], applications: Iterable[Application]) -> Iterator[str]:
    """A warning for each."""
    for application in applications:
        for name in application.extensions:
            key = BY_KEY.get(name.lower())
            if key and not any(node.variables.get(key) for node in nodes):
                yield (
                    f"{application.file}: runtime.extensions: the application runs without `{name}`;"
                    f" to have it, set {key} in the inventory and converge"
                )
