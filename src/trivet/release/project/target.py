# SPDX-License-Identifier: GPL-3.0-or-later
"""What the built-in recipe needs to know about the environment that a project is checked for."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from trivet.node.specs import debian


@dataclass(frozen=True)
class Target:
    """The capabilities of an environment. The defaults apply when it is not known yet.

    Attributes:
        php_versions: The versions that its machines can install.
        has_rabbitmq: Whether it has a message broker.
        active_php: Returns the PHP version of its active release, or None if it has none. May query the nodes.
        is_built: The release exists already, so the repository's content is not checked.
    """

    php_versions: tuple[str, ...] = tuple(release.php for release in debian.RELEASES.values())
    has_rabbitmq: bool = True
    active_php: Callable[[], str | None] = lambda: None
    is_built: bool = False
