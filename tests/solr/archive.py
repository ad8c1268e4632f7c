# SPDX-License-Identifier: GPL-3.0-or-later
"""Provide a Solr archive with the layout of Apache's."""

from __future__ import annotations

import hashlib
import os
import subprocess
import tempfile
import urllib.request
import zipfile
from pathlib import Path

from trivet.containers.machine import CACHE_DIRECTORY
from trivet.node.specs.solr import VERSION

PACKAGE = "https://conda.anaconda.org/conda-forge/noarch/apache-solr-9.10.1-hd8ed1ab_0.conda"
SHA256 = "fcf4ba0f47e6280fb4e3df6047e718cb3fd4f04ecc6bf5be920d0df272e3cccc"


def archive() -> Path:
    """Return the file that TRIVET_SOLR_ARCHIVE names, or else conda-forge's build, repacked and cached."""
    if given := os.environ.get("TRIVET_SOLR_ARCHIVE"):
        return Path(given)
    file = CACHE_DIRECTORY / "test-solr" / f"solr-{VERSION.default}-{SHA256[:12]}.tgz"
    if file.exists():
        return file
    file.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=file.parent) as name:
        folder = Path(name)
        package = Path(urllib.request.urlretrieve(PACKAGE, folder / "package.conda")[0])
        assert hashlib.sha256(package.read_bytes()).hexdigest() == SHA256
        with zipfile.ZipFile(package) as opened:
            inner = opened.extract(next(name for name in opened.namelist() if name.startswith("pkg-")), folder)
        subprocess.run(["tar", "-xf", inner, "-C", folder], check=True)
        content = ["-C", folder / "libexec/apache-solr", f"--transform=s,^[.],solr-{VERSION.default},S", "."]
        subprocess.run(["tar", "-I", "gzip -1", "-cf", folder / file.name, *content], check=True)
        return (folder / file.name).replace(file)
