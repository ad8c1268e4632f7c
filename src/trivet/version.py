# SPDX-License-Identifier: GPL-3.0-or-later
"""The installed version of Trivet."""

from __future__ import annotations


def trivet_version() -> str:
    """Return the version, or "unknown" if Trivet is not installed as a package."""
    # Imported here: loading it takes longer than printing the help.
    from importlib.metadata import PackageNotFoundError, version

    try:
        return version("trivet")
    except PackageNotFoundError:
        return "unknown"
