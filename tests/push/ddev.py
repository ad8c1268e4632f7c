# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the commands of a DDEV provider without DDEV, which needs Docker."""

from __future__ import annotations

import subprocess
from pathlib import Path

import yaml

from trivet.operations.ddev import FILE


def run_provider(project: Path, name: str, variables: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Like DDEV, create the download directory and export the provider's variables without quotes."""
    provider = yaml.safe_load((project / FILE).read_text())
    (project / ".ddev/.downloads/files").mkdir(parents=True, exist_ok=True)
    exports = " ".join(f"{key}={value}" for key, value in provider["environment_variables"].items())
    script = f"export {exports}; {provider[name]['command']}".replace("/var/www/html", str(project))
    return subprocess.run(["bash", "-c", script], env=variables, capture_output=True, text=True, timeout=600)
