# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate branch and project names, and derive IDs that are safe as host and container names."""

from __future__ import annotations

import hashlib
import re
import unicodedata

from trivet.errors import InputError

MAX_BRANCH_LENGTH = 200
SLUG_LENGTH, DIGEST_LENGTH = 20, 7
"""How many characters of the branch name and of its checksum go into an environment ID."""
_PROJECT = re.compile(r"[a-z][a-z0-9-]{0,38}")
# git-check-ref-format(1).
_INVALID_BRANCH = re.compile(r"[\x00-\x20\x7f~^:?*\[\\]|\.\.|//|@\{|/\.|\.lock(?:/|$)|^[./-]|[./]$|^@$")


def check_branch(branch: str) -> str:
    """Return the branch name, or raise ``InputError`` if Git would reject it or it is too long."""
    if not branch or len(branch) > MAX_BRANCH_LENGTH or _INVALID_BRANCH.search(branch):
        raise InputError(
            f"{branch!r} is not a valid branch name: use up to {MAX_BRANCH_LENGTH} characters, "
            "without spaces, control characters or any of ~^:?*[\\"
        )
    return branch


def check_project(project: str) -> str:
    if not _PROJECT.fullmatch(project):
        raise InputError(
            f"{project!r} is not a valid project name: use up to 39 lower-case letters, digits and dashes, "
            "starting with a letter"
        )
    return project


def environment_id(project: str, branch: str) -> str:
    """Return an environment's ID: a slug of the branch name, and a checksum that makes it unique.

    The ID is a valid DNS label (RFC 1035), like ``BRANCH-HASH`` on Adobe Commerce Cloud.
    """
    ascii_name = unicodedata.normalize("NFKD", check_branch(branch)).encode("ascii", "ignore").decode().lower()
    slug = re.sub(r"[^a-z0-9]+", "-", ascii_name).strip("-")[:SLUG_LENGTH].strip("-") or "branch"
    digest = hashlib.sha256(f"{check_project(project)}\n{branch}".encode()).hexdigest()
    return f"{slug}-{digest[:DIGEST_LENGTH]}"
