# SPDX-License-Identifier: GPL-3.0-or-later
"""Delete the mirrored branches that the upstream repository no longer has, with their environments."""

from __future__ import annotations

from collections.abc import Collection

from trivet.push.merge import UPSTREAM_REFS, Branches, LineCallback
from trivet.push.previews import Environments
from trivet.push.refs import BRANCH
from trivet.push.settings import Project


def prune_branches(
    project: Project, branches: Branches, environments: Environments, kept: Collection[str], log: LineCallback
) -> None:
    """Delete each such branch, unless it deploys to a cluster, is in ``kept``, or has commits of its own."""
    # Read before the upstream's branches, so that a branch that is created in between does not count as deleted.
    refs = branches.refs()
    mirrored = {name.removeprefix(UPSTREAM_REFS) for name in refs if name.startswith(UPSTREAM_REFS)}
    candidates = mirrored - {*project.branches, *kept}
    # A repository without any branch is more likely a mistake.
    if not candidates or not (upstream := branches.upstream_branches(project.origin)):
        return
    for branch in sorted(candidates - upstream):
        local, tracking = f"{BRANCH}{branch}", f"{UPSTREAM_REFS}{branch}"
        if environments.is_busy(branch) or any(branches.refs().get(ref) != refs.get(ref) for ref in (local, tracking)):
            continue
        if local in refs and not branches.is_ancestor(refs[local], refs[tracking]):
            log(f"W: {branch} was deleted upstream, but is kept because it has other commits here")
        elif local in refs:
            environments.delete(branch, log)
            branches.delete_ref(local)
            log(f"{branch}: Removed, because it was deleted upstream")
        branches.delete_ref(tracking)
