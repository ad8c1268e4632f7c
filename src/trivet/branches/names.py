# SPDX-License-Identifier: GPL-3.0-or-later
"""Names of branch environments: a branch may be called almost anything, a host name and a container may not. Pure."""

from __future__ import annotations

import hashlib
import re
import unicodedata

from trivet.errors import InputError

LONGEST_BRANCH = 200
SLUG, DIGITS = 20, 7
"""Characters of a branch's name and of its checksum in the name of its environment."""
_PROJECT = re.compile(r"[a-z][a-z0-9-]{0,38}")
# git-check-ref-format(1).
_REFUSED = re.compile(r"[\x00-\x20\x7f~^:?*\[\\]|\.\.|//|@\{|/\.|\.lock(?:/|$)|^[./-]|[./]$|^@$")


def check_branch(branch: str) -> str:
    """A branch as Git takes it.

    Raises:
        InputError: Git would refuse it, or it has more than 200 characters.
    """
    if not branch or len(branch) > LONGEST_BRANCH or _REFUSED.search(branch):
        raise InputError(
            f"{branch!r} cannot name a branch: Git takes no blanks, no control characters and none of ~^:?*[\\, "
            f"and Trivet up to {LONGEST_BRANCH} characters"
        )
    return branch


def check_project(project: str) -> str:
    """A project's name, as an inventory may have it.

    Raises:
        InputError: it is none.
    """
    if not _PROJECT.fullmatch(project):
        raise InputError(
            f"{project!r} cannot name a project: use up to 39 lower-case letters, digits and dashes, a letter first"
        )
    return project


def environment_id(project: str, branch: str) -> str:
    """The name of an environment: a legible part of the branch, and a checksum that no other branch has.

    It is one label of a host name (RFC 1035), as the platform's ``BRANCH-HASH``.
    """
    plain = unicodedata.normalize("NFKD", check_branch(branch)).encode("ascii", "ignore").decode().lower()
    slug = re.sub(r"[^a-z0-9]+", "-", plain).strip("-")[:SLUG].strip("-") or "branch"
    digest = hashlib.sha256(f"{check_project(project)}\n{branch}".encode()).hexdigest()
    return f"{slug}-{digest[:DIGITS]}"


def host_name(environment: str, domain: str) -> str:
    """The host that an environment answers for."""
    return f"{environment}.{domain}"
