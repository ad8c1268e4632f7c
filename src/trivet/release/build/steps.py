# SPDX-License-Identifier: GPL-3.0-or-later
"""Cache the slow steps of a Magento build by their inputs: the installed packages, and the compiled code.

This needs to know what the build hook reads, so it applies only to builds with :class:`verbatim.Sources`. The last
result of each step is kept beside the workspace.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
import shlex
import stat
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from trivet.containers.shell import remove_directory
from trivet.errors import BuildError
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.services.application import recipes
from trivet.release.build.context import BuildContext
from trivet.release.build.dependencies import flavor_command, install
from trivet.release.build.recipe import USER_ID
from trivet.release.build.workspace import Origin, Workspace, copy_file
from trivet.release.project.application import Application

OWN_CODE = re.compile(r"app/(code|design|i18n)/")
"""Composer reads these directories only for the autoloader, which the build hook generates again."""
PATCHES = (".patch", ".diff")
COMPILED = "/compiled"
"""Where the builder sees the result of the last compilation, if that had the same inputs."""
PHP_WRAPPER = f"""#!/bin/sh
case " $* " in
  *"bin/magento setup:di:compile "*) ;;
  *) exec /usr/bin/php "$@" ;;
esac
if [ -f {COMPILED}/generated.tar ]; then
  echo "Reusing the compiled code: its sources are unchanged"
  rm -rf generated && exec tar -xf {COMPILED}/generated.tar
  exit 1
fi
/usr/bin/php "$@" || exit
if tar -cf {COMPILED}/partial generated 2>/dev/null && sync {COMPILED}/partial; then
  mv {COMPILED}/partial {COMPILED}/generated.tar
fi
"""
"""Precedes PHP in the builder's ``PATH``, because ece-tools empties ``generated/`` just before it compiles."""


def compiled_directory(workspace: Workspace, key: str) -> Path:
    """Return the directory to mount at ``COMPILED``. A build sees only the result of its own inputs."""
    directory = workspace.directory / "compiled" / key
    if not directory.is_dir():
        remove_directory(directory.parent)
        directory.mkdir(parents=True)
        os.chown(directory, USER_ID, USER_ID)
    return directory


def wrap_php(work: BuildContext) -> None:
    work.builder.write("/usr/local/bin/php", PHP_WRAPPER, mode="0755", owner=0)


def packages_key(application: Application, folder: Path, blobs: Mapping[str, str], inputs_hash: str) -> str | None:
    """Return a hash of the inputs of ``composer install``; None if it does not run, or may read the project's code."""
    if not _install_command(application):
        return None
    try:
        project, lock = (json.loads((folder / name).read_bytes()) for name in ("composer.json", "composer.lock"))
        packages = [*lock.get("packages", ()), *lock.get("packages-dev", ())]
        # Patches, merged composer.json files and path repositories.
        references = json.dumps([project.get("extra"), [item.get("dist") for item in packages]])
    except (OSError, ValueError, AttributeError, TypeError):
        return None
    if re.search(r"app/(code|design|i18n|\*)", references):
        return None
    inputs = sorted((path, blob) for path, blob in blobs.items() if not OWN_CODE.match(path) or path.endswith(PATCHES))
    return hashlib.sha256(json.dumps([inputs_hash, inputs]).encode()).hexdigest()


def _install_command(application: Application) -> list[str]:
    return flavor_command(application) or shlex.split(recipes.install_command(application.hooks.get("build", "")))


class Packages:
    """The changes that ``composer install`` makes to the sources. The build's own call then installs nothing."""

    def __init__(self, workspace: Workspace, key: str, sources: Mapping[str, Origin]) -> None:
        self._workspace, self._key, self._sources = workspace, key, sources
        self._files, self._index = workspace.directory / "packages", workspace.directory / "packages.json"

    def restore(self) -> bool:
        """Fill the workspace with the sources and the cached packages. Return False if there are none."""
        with suppress(OSError, ValueError, KeyError, TypeError, BuildError):
            index = json.loads(self._index.read_text(encoding="utf-8"))
            if index["key"] == self._key:
                removed = set(index["removed"])
                files = {path: origin for path, origin in self._sources.items() if path not in removed}
                files |= {path: Origin(self._files, version) for path, version in index["files"].items()}
                self._workspace.restore(files, index["directories"])
                return True
        return False

    def install(self, work: BuildContext) -> None:
        """Install the packages and cache the result."""
        self._index.unlink(missing_ok=True)
        remove_directory(self._files)
        work.log.step("Installing Composer packages.")
        install(work, [*_install_command(work.application), "--no-scripts"], "Installing Composer packages")
        work.builder.kill_processes()
        try:
            self._save()
        except OSError as error:
            raise BuildError(f"cannot cache the Composer packages in {self._files}: {error}") from error

    def _save(self) -> None:
        files, directories, removed = {}, [], set(self._sources)
        self._files.mkdir()
        for (path, status), is_unchanged in self._workspace.entries():
            if stat.S_ISDIR(status.st_mode):
                directories.append(path)
            elif stat.S_ISREG(status.st_mode) or stat.S_ISLNK(status.st_mode):
                removed.discard(path)
                if not is_unchanged:
                    (self._files / path).parent.mkdir(parents=True, exist_ok=True)
                    files[path] = copy_file(f"{self._workspace.app}/{path}", f"{self._files}/{path}")
                    self._workspace.record((path, status), files[path])
        self._workspace.wait_for_clock()
        # A package that installs into the project's code could overwrite a file that is added later.
        if any(map(OWN_CODE.match, (*files, *removed))):
            return
        own = {parent for path in filter(OWN_CODE.match, self._sources) for parent in map(str, Path(path).parents)}
        kept = [path for path in directories if not (path in own and OWN_CODE.match(f"{path}/"))]
        self._workspace.save()
        index = {"key": self._key, "files": files, "directories": kept, "removed": sorted(removed)}
        replace_file(self._index, json.dumps(index), PRIVATE)
