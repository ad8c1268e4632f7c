# SPDX-License-Identifier: GPL-3.0-or-later
"""Which mounts of an application belong to one release: each has folders of its own in their place.

That is so for a Magento alone. Every deploy writes its settings anew, and makes its static content and templates: a
release that serves must keep those that it began with. Where static content is made when it is first asked for
(``SCD_ON_DEMAND``), all nodes must see it at once: it stays on the shared volume.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from trivet.release.project.application import Application, Mount

SETTINGS, GENERATED = "settings", "generated"
"""Sources of such mounts, which no file of a project can name: on the shared volume, and on each node's own disk."""
SHARED = ("shared", "service")
CONFIGURATION = "app/etc"
FOLDERS = {"pub/static": "pub/static", "var/view_preprocessed": "var"}
"""Path of each that is generated, and the mount that must be there."""
SHOPS = re.compile(
    r"(magento|mage-os)/(product-\w+-edition|magento-cloud-metapackage|magento2-base|magento2.*|mage.*os.*)"
)
MARKS = ("bin/magento", "composer.json")
"""Files by which a Magento is known."""
PACKAGE = "pkg:composer/magento/magento2-base@"
ON_DEMAND = "SCD_ON_DEMAND"
ON_DEMAND_SAID = re.compile(rf"^\s+{ON_DEMAND}\s*:\s*['\"]?(true|yes|on|1)\b", re.IGNORECASE | re.MULTILINE)


def with_own_folders(
    application: Application, files: Path, custom: Mapping[str, str], parts: Path | None = None
) -> Application:
    """The application with the mounts that belong to its releases.

    Args:
        files: folder with the project's files.
        custom: variables of the environment.
        parts: list of what its release is made of. An earlier Trivet kept no other sign of a Magento.
    """
    if not runs_magento(application, files, parts):
        return application
    shared = {mount.path: mount for mount in application.mounts if mount.source in SHARED}
    generated = {} if _on_demand(application, files, custom) else FOLDERS
    wanted = ((CONFIGURATION, SETTINGS, CONFIGURATION), *((path, GENERATED, at) for path, at in generated.items()))
    own = {path: Mount(path, source, path, shared[at].line) for path, source, at in wanted if at in shared}
    return replace(application, mounts=(*(item for item in application.mounts if item.path not in own), *own.values()))


def runs_magento(application: Application, files: Path, parts: Path | None) -> bool:
    """Whether an application is a Magento; the arguments are those of :func:`with_own_folders`."""
    return is_magento(files / application.root.strip("/")) or _has_magento(parts)


def is_magento(folder: Path) -> bool:
    """Whether a folder has a Magento: its console, or the package that brings it."""
    console, packages = (folder / name for name in MARKS)
    if console.is_file():
        return True
    try:
        asked = json.loads(packages.read_text(encoding="utf-8-sig"))["require"]
        return any(SHOPS.fullmatch(str(name).lower()) for name in asked)
    except (OSError, ValueError, KeyError, TypeError):
        return False


def _has_magento(parts: Path | None) -> bool:
    return parts is not None and parts.is_file() and PACKAGE in parts.read_text(encoding="utf-8")


def _on_demand(application: Application, files: Path, custom: Mapping[str, str]) -> bool:
    """Whether static content is made when it is first asked for (ece-tools, ``SCD_ON_DEMAND``)."""
    said = {**application.environment, **custom}
    if any(str(said.get(name, "")).lower() in ("1", "true") for name in (ON_DEMAND, f"env:{ON_DEMAND}")):
        return True
    try:
        text = (files / application.root.strip("/") / ".magento.env.yaml").read_text(encoding="utf-8", errors="replace")
    except OSError:
        return False
    return ON_DEMAND_SAID.search(text) is not None
