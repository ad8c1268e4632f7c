# SPDX-License-Identifier: GPL-3.0-or-later
"""Build and cache a disk image that resembles Debian's cloud images: kernel, cloud-init, netplan and AppArmor."""

from __future__ import annotations

import os
import shutil
import tempfile
from pathlib import Path

from trivet.containers.image import MMDEBSTRAP, PACKAGES, Recipe
from trivet.containers.machine import CACHE_DIRECTORY, apt_proxy_environment, debian_mirror
from trivet.containers.shell import run
from trivet.machines.lab.search_packages import ensure_search_package
from trivet.node.specs.debian import DEFAULT

CLOUD_PACKAGES = ("apparmor", "cloud-init", "e2fsprogs", "linux-image-cloud-amd64", "netplan.io", "sudo")
PHP_PARTS = "fpm cli apcu bcmath curl gd intl mbstring mysql opcache redis soap xml zip"
# Installing these under emulation is slow. Converge installs any package that is missing from this list.
ROLE_PACKAGES = (
    *("chrony", "curl", "logrotate", "nftables", "psmisc", "zstd", "glusterfs-server", "haproxy", "keepalived"),
    *("nginx", "mariadb-server", "mariadb-backup", "galera-4", "socat", f"openjdk-{DEFAULT.java}-jre-headless"),
    *(f"{DEFAULT.redis_engine}-{part}" for part in ("server", "sentinel", "tools")),
    *(f"php{DEFAULT.php}-{part}" for part in PHP_PARTS.split()),
)
# Converge leaves a new package's units enabled but stopped. To reproduce that, the image boots without the links that
# enable them, and this command restores the links.
WANTS = "/etc/systemd/system/multi-user.target.wants"
ENABLE_UNITS = f"cp -a {WANTS}.later/. {WANTS}/ && systemctl daemon-reload"


def ensure_image() -> Path:
    """Return the directory with the files ``disk``, ``vmlinuz`` and ``initrd.img``. Build them if they are missing."""
    search = ensure_search_package(print, DEFAULT.opensearch)
    commands = (
        "echo 'datasource_list: [NoCloud]' > $1/etc/cloud/cloud.cfg.d/99-test.cfg",
        f"cp {search} $1/search.deb && chroot $1 dpkg --install /search.deb && rm $1/search.deb",
        f"mv $1{WANTS} $1{WANTS}.later && chroot $1 systemctl enable ssh systemd-networkd",
        # The machine has no name server and no time server.
        ": > $1/etc/resolv.conf && sed -i '/^pool /d' $1/etc/chrony/chrony.conf",
        "echo '/dev/vda / ext4 defaults 0 1' > $1/etc/fstab",
        "rm $1/etc/ssh/ssh_host_* $1/etc/dpkg/dpkg.cfg.d/99mmdebstrap",
    )
    packages = (*(name for name in PACKAGES if name != "ifupdown"), *CLOUD_PACKAGES, *ROLE_PACKAGES)
    recipe = Recipe("vm", packages, commands)
    image = CACHE_DIRECTORY / "vm" / recipe.digest
    if not image.exists():
        shutil.rmtree(image.parent, ignore_errors=True)
        image.parent.mkdir(parents=True)
        with tempfile.TemporaryDirectory(dir=image.parent) as staging:
            _build(recipe, Path(staging)).rename(image)
    return image


def _build(recipe: Recipe, staging: Path) -> Path:
    tree, image = staging / "tree", staging / "image"
    mirror, security = debian_mirror()
    command = [
        *MMDEBSTRAP,
        "--variant=minbase",
        "--dpkgopt=force-unsafe-io",
        f"--include={','.join(recipe.packages)}",
        *(f"--customize-hook={command}" for command in recipe.commands),
        recipe.release,
        str(tree),
        f"deb {mirror} {recipe.release} main",
        f"deb {security} {recipe.release}-security main",
    ]
    run(command, timeout=3600, environment={**os.environ, **apt_proxy_environment()})
    image.mkdir()
    for name in ("vmlinuz", "initrd.img"):
        shutil.copy(tree / name, image)
    run(["mke2fs", "-q", "-t", "ext4", "-d", str(tree), str(image / "disk"), "20G"], timeout=1800)
    return image
