# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the search engine's package from Maven Central, because a lab cannot reach the vendor's repository."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Callable
from pathlib import Path

from trivet.containers.machine import CACHE_DIRECTORY, apt_install, apt_update, with_services_off
from trivet.containers.shell import run
from trivet.paths import collection_root

# The Debian package that provides each build tool.
BUILD_TOOLS = {"mvn": "maven", "javac": "default-jdk-headless", "dpkg-scanpackages": "dpkg-dev"}
SEARCH_DIRECTORY = CACHE_DIRECTORY / "search"
BUILD_SCRIPT = collection_root() / "packaging" / "search" / "build"


def ensure_search_package(progress: Callable[[str], None], version: str) -> Path:
    """Return the path of an OpenSearch package in the local repository, building it if it is missing."""
    missing = [package for tool, package in BUILD_TOOLS.items() if shutil.which(tool) is None]
    if missing:
        progress("installing " + ", ".join(missing))
        apt_update()
        with_services_off(lambda: apt_install(*missing))
    progress(f"building the OpenSearch {version} package from Maven Central, unless it is cached")
    command = [sys.executable, str(BUILD_SCRIPT), "--output", str(SEARCH_DIRECTORY), "--engine", "opensearch"]
    return Path(run([*command, "--version", version], timeout=1500).strip())
