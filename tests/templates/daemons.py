# SPDX-License-Identifier: GPL-3.0-or-later
"""A cached Debian root in which the real daemons validate the rendered templates.

Each command runs in a chroot with an isolated network, so that it can bind addresses without affecting the host.
"""

from __future__ import annotations

import fcntl
import hashlib
import json
import shlex
import shutil
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from trivet.containers.image import MMDEBSTRAP
from trivet.containers.machine import CACHE_DIRECTORY, debian_mirror
from trivet.containers.shell import run

BUILD_SECONDS = 900
CHECK_SECONDS = 60


def remove_unfinished(staged: Path) -> None:
    """Remove the leftovers of a killed run. Unmount first, so that nothing outside is deleted."""
    mounts = [line.split()[1] for line in Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines()]
    for mount in reversed([mount for mount in mounts if Path(mount).is_relative_to(staged)]):
        run(["umount", "--lazy", mount])
    if staged.exists():
        shutil.rmtree(staged)


class Daemons:
    """A root directory with the packages of the roles.

    Args:
        release: The Debian release name.
        packages: The packages to install; each list gets its own root.
    """

    def __init__(self, release: str, packages: Sequence[str]) -> None:
        self._release = release
        self._packages = sorted(set(packages))
        digest = hashlib.sha256(json.dumps([release, self._packages, debian_mirror()]).encode()).hexdigest()[:12]
        self.root = CACHE_DIRECTORY / f"daemons-{digest}"

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Lock the root, which all test processes on this machine share."""
        self.root.parent.mkdir(parents=True, exist_ok=True)
        with self.root.with_name(self.root.name + ".lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            yield

    def ensure(self) -> None:
        """Build the root if it is missing, in one to three minutes. The caller holds the lock."""
        if self.root.is_dir():
            return
        staged = self.root.with_name(self.root.name + ".part")
        remove_unfinished(staged)
        mirror, security = debian_mirror()
        command = [
            *MMDEBSTRAP,
            "--variant=minbase",
            "--include=" + ",".join(self._packages),
            "--dpkgopt=path-exclude=/usr/share/doc/*",
            "--dpkgopt=path-exclude=/usr/share/locale/*",
            self._release,
            str(staged),
            f"deb {mirror} {self._release} main",
            f"deb {mirror} {self._release}-updates main",
            f"deb {security} {self._release}-security main",
        ]
        run(command, timeout=BUILD_SECONDS)
        staged.replace(self.root)

    def write(self, files: Mapping[str, str]) -> None:
        """Write files by their absolute paths inside the root."""
        for name, text in files.items():
            path = self.root / name.lstrip("/")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")

    def check(self, command: str, address: str, seconds: float = CHECK_SECONDS) -> subprocess.CompletedProcess[str]:
        """Run a shell command in the root, on a network that has nothing but ``eth0`` with an address.

        Its processes and mounts are removed when it exits.
        """
        network = (
            "ip link set lo up && ip link add eth0 type veth peer name peer0 && ip link set eth0 up && "
            f"ip address add {shlex.quote(address)}/24 dev eth0 && "
            f"exec chroot {shlex.quote(str(self.root))} /bin/sh -c {shlex.quote(command)}"
        )
        return subprocess.run(
            ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", network],
            capture_output=True,
            text=True,
            timeout=seconds,
            check=False,
            stdin=subprocess.DEVNULL,
        )
