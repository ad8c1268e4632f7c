# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet-magento build`` and ``package``. They run in a builder, which has no services."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.magento.commands import STATIC_DIRECTORY, clear, generate_static_content, log, magento, remove, run
from trivet.node.magento.inputs import Inputs
from trivet.node.specs import magento as magento_spec
from trivet.node.specs.application import BUILT

BASE_FILES = ("bin/magento", "app/bootstrap.php", "app/etc/di.xml", "pub/index.php", "setup/src", "lib/web")
"""Composer copies these from the package ``magento2-base``, but only when it installs that package."""
MOUNTED = ("app/etc", "pub/media", "pub/static")
"""Directories that a mount hides at run time. The release keeps their content in ``init/``."""
STALE = ("generated/code", "generated/metadata", magento_spec.ENV_FILE, magento_spec.STATIC_BY_BUILD, BUILT)
BUILD_SCRIPTS = ("build-prod", "build")
"""In a Tailwind theme: older Hyvä themes have the first, newer ones only the second."""


def build(inputs: Inputs) -> None:
    """Install the packages, compile, and generate static content if that needs no database."""
    for name in STALE:
        remove(Path(name))
    clear(STATIC_DIRECTORY)
    clear(Path("var"))
    run(*magento_spec.COMPOSER_INSTALL)
    _restore_base_files()
    for manifest in sorted(Path().glob(magento_spec.TAILWIND)):
        _build_theme(manifest)
    config = Path(magento_spec.CONFIG_FILE)
    if not config.is_file():
        magento("module:enable", "--all")
    magento("setup:di:compile")
    run(*magento_spec.COMPOSER, "dump-autoload", "--no-dev", "--optimize")
    on_deploy = inputs.settings.get("static") == magento_spec.STATIC_ON_DEPLOY
    if on_deploy or not magento_spec.has_scopes(config.read_text(encoding="utf-8", errors="replace")):
        log("Static content will be generated during the deploy")
        return
    try:
        generate_static_content(f"--content-version={int(inputs.platform('TREE_ID')[:8], 16)}")
    except AgentError as error:
        raise AgentError(f"{error}; if a module needs the database, set `static: deploy` in .trivet.yaml") from error
    Path(magento_spec.STATIC_BY_BUILD).touch()


def package(_inputs: Inputs) -> None:
    """Move what the mounts would hide to ``init/``. Trivet runs this after the build hook."""
    remove(Path(magento_spec.ENV_FILE))
    clear(Path("var"))
    for name in MOUNTED:
        source, target = Path(name), Path(BUILT, name)
        target.parent.mkdir(parents=True, exist_ok=True)
        source.mkdir(parents=True, exist_ok=True)
        source.rename(target)
        source.mkdir()


def _restore_base_files() -> None:
    """Copy the base package's missing files, for a repository that has ``vendor/`` and not all of them."""
    missing = [name for name in BASE_FILES if not Path(name).exists()]
    base = next(Path("vendor").glob("*/magento2-base"), None)
    if missing and base is not None:
        log(f"Copying {', '.join(missing)} and other missing files from {base}")
        for source, target in _read_json(base / "composer.json").get("extra", {}).get("map", []):
            if (base / source).exists() and not target.startswith("dev/"):
                copy_missing(base / source, Path(target))
    if not Path(BASE_FILES[0]).is_file():
        raise AgentError(
            f"composer did not install {BASE_FILES[0]}; allow the plugin magento/magento-composer-installer under"
            " config.allow-plugins in composer.json"
        )


def copy_missing(source: Path, target: Path) -> None:
    """Copy a file or directory without overwriting anything."""
    if source.is_dir():
        target.mkdir(parents=True, exist_ok=True)
        for path in source.iterdir():
            copy_missing(path, target / path.name)
    elif not target.exists():
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, target)


def _build_theme(manifest: Path) -> None:
    directory = manifest.parent
    script = next((name for name in BUILD_SCRIPTS if name in _read_json(manifest).get("scripts", {})), None)
    if script is None:
        raise AgentError(f"{manifest} has no script {' or '.join(BUILD_SCRIPTS)}")
    log(f"Building the theme in {directory}")
    install = "ci" if (directory / "package-lock.json").is_file() else "install"
    run("npm", install, "--include=dev", "--no-audit", "--no-fund", directory=directory)
    run("npm", "run", script, directory=directory)
    # Magento would publish it as static content.
    remove(directory / "node_modules")


def _read_json(path: Path) -> dict[str, Any]:
    try:
        return dict(json.loads(path.read_text(encoding="utf-8-sig")))
    except (ValueError, TypeError) as error:
        raise AgentError(f"{path} is not a valid JSON object: {error}") from error
