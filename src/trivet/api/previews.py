# SPDX-License-Identifier: GPL-3.0-or-later
"""Preview environments for the pull requests of GitHub or GitLab."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from trivet.changes.run.events import Listener, ignore_event, log_to
from trivet.operations import previews
from trivet.operations.grid_proxy import on_grid


@dataclass(frozen=True, slots=True)
class Previews:
    """The previews of a project's pull requests. Methods return the data that commands print with ``--json``.

    Attributes:
        project: See ``Grid.project``.
    """

    project: str = ""

    def connect(self, token: str) -> dict[str, Any]:
        """Check an API token of GitHub or GitLab, and store it on the grid machine."""
        return self._run(["connect"], lambda: previews.connect(self.project, token), stdin=token)

    def list(self) -> dict[str, Any]:
        """List each open request's commit, state and URL, as of the last update."""
        return self._run(["list"], lambda: previews.list_previews(self.project))

    def update(self, *, retry: bool = False, listener: Listener = ignore_event) -> dict[str, Any]:
        """Create, deploy and remove previews, and prune deleted branches. ``retry`` repeats failed deploys."""
        words = ["update", *["--retry"] * retry]
        return self._run(words, lambda: previews.update(self.project, log_to(listener), retry=retry), listener)

    def approve(self, name: str, commit: str, *, listener: Listener = ignore_event) -> dict[str, Any]:
        """Approve and deploy one commit of a fork, given by the preview's name and the commit's full ID."""
        words, log = ["approve", "--", name, commit], log_to(listener)
        return self._run(words, lambda: previews.approve(name, self.project, commit, log), listener, name=name)

    def _run(
        self,
        words: Sequence[str],
        local: Callable[[], dict[str, Any]],
        listener: Listener = ignore_event,
        *,
        name: str = "",
        stdin: str = "",
    ) -> dict[str, Any]:
        argv = ["environment", "preview", words[0], "--json", "--project", self.project, *words[1:]]
        return on_grid(name, self.project, argv, local, log_to(listener), stdin=stdin)
