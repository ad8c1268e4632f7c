# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the search engine's package for a new environment, because Debian has none."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Mapping
from pathlib import Path

from trivet.errors import GridError, InputError
from trivet.machines.lab.search_packages import BUILD_SCRIPT, SEARCH_DIRECTORY, ensure_search_package
from trivet.node.specs import search
from trivet.node.specs.registry import terms_of


def search_build_directory() -> Path:
    """Return the directory that a build fills. Raise InputError if this process cannot build."""
    if os.geteuid() != 0 or shutil.which("apt-get") is None:
        raise InputError(
            "--build-search needs root on Debian, because it installs Maven",
            "see docs/how-to/set-up.md#search-packages",
        )
    return SEARCH_DIRECTORY


def build_search_package(variables: Mapping[str, object], progress: Callable[[str], None]) -> None:
    """Build the OpenSearch version that these inventory variables select, unless it is cached."""
    version = terms_of(variables)[search.VERSION]
    try:
        ensure_search_package(progress, version)
    except GridError as error:
        retry = f"python3 {BUILD_SCRIPT} --engine opensearch --version {version}"
        raise GridError(f"cannot build the search package: {error.message}", retry) from error
