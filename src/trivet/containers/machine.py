# SPDX-License-Identifier: GPL-3.0-or-later
"""Prepare this machine for grids: packages, the Incus daemon (with or without systemd) and the storage pool."""

from __future__ import annotations

import os
import re
import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path

from trivet.containers.shell import run, run_unchecked, succeeds
from trivet.errors import GridError
from trivet.node.common.wait import attempts, wait_until
from trivet.node.specs import debian

Progress = Callable[[str], None]

GRID_PACKAGES = ("btrfs-progs", "iproute2", "mmdebstrap", "openssh-client", "debian-archive-keyring")
# Incus only recommends dnsmasq, but cannot create a bridge without it.
INCUS_PACKAGES = ("incus-base", "incus-client", "lxcfs", "dnsmasq-base")
CACHE_DIRECTORY = Path("/var/cache/trivet")
RUN_DIRECTORY = Path("/run/trivet-lab")
POOL = "trivet"
POOL_SIZE = "60GiB"
INCUS_DAEMON = Path("/usr/libexec/incus/incusd")
LXCFS_MOUNT = Path("/var/lib/lxcfs")
APT = Path("/etc/apt")
APT_LOCK_SECONDS = 600
APT_LOCK_POLL_SECONDS = 2.0
BACKPORTS_LIST = APT / "sources.list.d" / "trivet-backports.sources"
POOL_FOLDER = Path("/var/lib/trivet/pool")
CGROUPS = Path("/sys/fs/cgroup")
WAIT_SECONDS = 90
LXCFS_SECONDS = 10


def is_systemd_running() -> bool:
    """Return whether systemd is PID 1 (sd_booted(3))."""
    return Path("/run/systemd/system").is_dir()


def debian_release() -> str:
    """Return this machine's Debian code name; raise GridError unless it is Debian 12 or 13."""
    text = Path("/etc/os-release").read_text(encoding="utf-8")
    match = re.search(r"^VERSION_CODENAME=(\w+)", text, re.MULTILINE)
    release = match.group(1) if match else "unknown"
    if release not in debian.RELEASES:
        raise GridError(f"system containers require Debian 12 or 13; this machine runs {release!r}")
    return release


def debian_mirror() -> tuple[str, str]:
    """Return the main and security mirrors from this machine's apt sources; raise GridError if there are none."""
    text = ""
    for path in [APT / "sources.list", *sorted((APT / "sources.list.d").glob("*"))]:
        if path.is_file() and path != BACKPORTS_LIST:
            text += path.read_text(encoding="utf-8", errors="replace") + "\n"
    sources = re.findall(r"^\s*(?:deb\s+(?:\[[^\]]*\]\s+)?|URIs:\s*)(\S+)", text, re.MULTILINE)
    addresses = [address for source in sources if (address := _mirror_url(source))]
    security = next((a for a in addresses if a.endswith("debian-security")), None)
    main = next((a for a in addresses if a.endswith("/debian")), None)
    if main is None:
        raise GridError(
            "no Debian mirror was found in this machine's apt sources (/etc/apt/sources.list, sources.list.d)"
        )
    return main, security or f"{main}-security"


def _mirror_url(source: str) -> str | None:
    """Return the mirror URL of an apt source, following the ``mirror+file:`` form of Debian's cloud images.

    The URL uses HTTP, which the grid's package cache requires; the packages are signed.
    """
    if match := re.fullmatch(r"mirror\+file:(?://)?(/\S+)", source):
        try:
            source = Path(match.group(1)).read_text(encoding="utf-8").split()[0]
        except (OSError, IndexError):
            return None
    scheme, separator, rest = source.partition("://")
    return f"http://{rest.rstrip('/')}" if separator and scheme in ("http", "https") else None


def prepare(progress: Progress, extra_packages: Sequence[str] = ()) -> None:
    """Install, start and configure everything that the grids on this machine share. Idempotent.

    Raises:
        GridError: A step fails, or the process is not running as root.
    """
    if os.geteuid() != 0:
        raise GridError("only root can create containers and networks", "sudo trivet lab up")
    install_packages(progress, extra_packages)
    start_daemon(progress)
    set_kernel_limits()
    ensure_pool(progress)


def _missing_packages(packages: Sequence[str]) -> list[str]:
    """Return the packages that are not installed. dpkg-query reports unknown packages only on stderr."""
    output = run_unchecked(
        ["dpkg-query", "--show", "--showformat", "${Package} ${db:Status-Status}\n", *packages]
    ).stdout
    return [package for package in packages if f"{package} installed" not in output.splitlines()]


def install_packages(progress: Progress, extra_packages: Sequence[str] = ()) -> None:
    """Install missing packages; on Debian 12, Incus comes from backports."""
    missing = _missing_packages((*GRID_PACKAGES, *extra_packages))
    missing_incus = _missing_packages(INCUS_PACKAGES)
    if not missing and not missing_incus:
        return
    progress("installing " + ", ".join([*missing_incus, *missing]))
    backports = debian_release() == debian.BOOKWORM.name
    if backports and missing_incus:
        _add_backports()
    apt_update()
    if missing:
        with_services_off(lambda: apt_install(*missing))
    if missing_incus:
        apt_install(*(["-t", "bookworm-backports"] if backports else []), *missing_incus)


def apt_update() -> None:
    """Update the package lists. ``DPkg::Lock::Timeout`` does not apply to their lock, so retry while it is held."""
    command = ["apt-get", "update", "-q"]
    for _ in attempts(APT_LOCK_SECONDS, APT_LOCK_POLL_SECONDS):
        try:
            run(command, timeout=300, environment=_apt_environment())
        except GridError as error:
            if "Could not get lock" not in str(error):
                raise
            locked = error
        else:
            return
    raise locked


def apt_install(*arguments: str) -> None:
    """Install packages. Waits for another apt: a new machine often runs one for its first upgrades."""
    options = ["-y", "-q", "--no-install-recommends", f"-oDPkg::Lock::Timeout={APT_LOCK_SECONDS}"]
    run(["apt-get", "install", *options, *arguments], timeout=APT_LOCK_SECONDS + 900, environment=_apt_environment())


def _apt_environment() -> dict[str, str]:
    return {**os.environ, "DEBIAN_FRONTEND": "noninteractive", "LC_ALL": "C"}


def with_services_off(action: Callable[[], object]) -> None:
    """Run an installation without letting packages start daemons (nginx would take this machine's port 80)."""
    policy = Path("/usr/sbin/policy-rc.d")
    if policy.exists():
        action()
        return
    policy.write_text("#!/bin/sh\nexit 101\n", encoding="utf-8")
    policy.chmod(0o755)
    try:
        action()
    finally:
        policy.unlink()


def _add_backports() -> None:
    mirror, _security = debian_mirror()
    BACKPORTS_LIST.write_text(
        f"Types: deb\nURIs: {mirror}\nSuites: bookworm-backports\nComponents: main\n"
        "Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg\n",
        encoding="utf-8",
    )


def is_daemon_ready(timeout: int = 5) -> bool:
    return succeeds(["incus", "admin", "waitready", "--timeout", str(timeout)], timeout=timeout + 10)


def start_daemon(progress: Progress) -> None:
    """Start lxcfs and Incus and wait until the daemon responds; raise GridError on timeout."""
    _start_lxcfs()
    _mount_controllers()
    if is_daemon_ready(timeout=2):
        return
    progress("starting the Incus daemon")
    if is_systemd_running():
        run(["systemctl", "start", "incus.socket", "incus.service"], timeout=WAIT_SECONDS)
    else:
        Path("/var/log/incus").mkdir(parents=True, exist_ok=True)
        _detach([str(INCUS_DAEMON), "--group", "incus-admin", "--logfile", "/var/log/incus/incus.log"], "incusd.log")
    if not wait_until(is_daemon_ready, WAIT_SECONDS, 0):
        raise GridError(
            "the Incus daemon is not responding", "tail /var/log/incus/incus.log /run/trivet-lab/incusd.log"
        )


def _start_lxcfs() -> None:
    """Start lxcfs, without which a node sees all of the host's memory and CPUs.

    Raises:
        GridError: lxcfs does not serve its files. Since version 6 (Debian 13) it reads process personalities, which a
            hardened kernel may deny; containers would then fail to start with no explanation.
    """
    if is_systemd_running():
        run(["systemctl", "start", "lxcfs.service"], timeout=WAIT_SECONDS)
    else:
        _start_lxcfs_without_systemd()
    for _ in attempts(LXCFS_SECONDS, 0.1):
        if not (problem := _lxcfs_problem()):
            return
    raise GridError(f"lxcfs is not serving the files that containers need: {problem}", _lxcfs_advice())


def _lxcfs_advice() -> str:
    if not is_systemd_running():
        return f"tail {RUN_DIRECTORY}/lxcfs.log"
    # Its unit does not start in a container. LXC mounts the host's lxcfs at boot, once the directory exists.
    if succeeds(["systemd-detect-virt", "--quiet", "--container"]):
        return f"reboot this container, so that its host mounts {LXCFS_MOUNT}"
    return "journalctl -u lxcfs -n 20"


def _lxcfs_problem() -> str:
    """Return the error from reading an lxcfs file; empty if lxcfs works."""
    # If lxcfs crashes at startup, its mount remains but returns errors.
    try:
        (LXCFS_MOUNT / "proc" / "meminfo").read_bytes()
    except OSError as error:
        return str(error)
    return ""


def _start_lxcfs_without_systemd() -> None:
    RUN_DIRECTORY.mkdir(parents=True, exist_ok=True)
    _unmount_stale_lxcfs()
    LXCFS_MOUNT.mkdir(parents=True, exist_ok=True)
    if not LXCFS_MOUNT.is_mount():
        _detach(["lxcfs", str(LXCFS_MOUNT)], "lxcfs.log")


def _mount_controllers() -> None:
    """Mount the ``cpu`` and ``cpuacct`` controllers where LXC expects them.

    In a container whose host mounts them separately (cgroup v1), systemd leaves an empty ``cpu,cpuacct`` directory with
    two symlinks to it, and nested containers cannot start.
    """
    links = [CGROUPS / name for name in ("cpu", "cpuacct")]
    if not all(link.is_symlink() for link in links) or (CGROUPS / "cpu,cpuacct" / "cgroup.procs").exists():
        return
    run(["mount", "-o", "remount,rw", str(CGROUPS)])
    try:
        for link in links:
            link.unlink()
            link.mkdir()
            run(["mount", "-t", "cgroup", "-o", link.name, "cgroup", str(link)])
    finally:
        run(["mount", "-o", "remount,ro", str(CGROUPS)])


def _unmount_stale_lxcfs() -> None:
    # A killed lxcfs leaves a mount that fails with "Transport endpoint is not connected".
    try:
        LXCFS_MOUNT.stat()
    except FileNotFoundError:
        return
    except OSError:
        run(["umount", "-l", str(LXCFS_MOUNT)])


def _detach(command: list[str], log: str) -> None:
    with (RUN_DIRECTORY / log).open("ab") as stream:
        subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=stream, stderr=stream, start_new_session=True, cwd="/"
        )


def set_kernel_limits() -> None:
    """Raise the limits that system containers share with this machine."""
    for key, minimum in (
        ("vm/max_map_count", 262144),
        ("fs/inotify/max_user_instances", 1024),
        ("fs/inotify/max_user_watches", 524288),
        ("net/core/somaxconn", 4096),
    ):
        path = Path("/proc/sys") / key
        if path.exists() and int(path.read_text()) < minimum:
            path.write_text(str(minimum))


def ensure_pool(progress: Progress) -> None:
    """Create the grids' storage pool if it is missing. It uses btrfs for instant clones."""
    if succeeds(["incus", "storage", "show", POOL]):
        return
    progress("creating the storage pool")
    POOL_FOLDER.parent.mkdir(parents=True, exist_ok=True)
    kind = run(["stat", "--file-system", "--format", "%T", str(POOL_FOLDER.parent)]).strip()
    # On btrfs the pool needs no loop device, which would not be available inside a container.
    source = f"source={POOL_FOLDER}" if kind == "btrfs" else f"size={POOL_SIZE}"
    run(["incus", "storage", "create", POOL, "btrfs", source], timeout=300)


def apt_proxy_environment() -> dict[str, str]:
    """Return this machine's apt proxy as an ``http_proxy`` variable, since mmdebstrap ignores apt's configuration."""
    output = run(["apt-config", "shell", "PROXY", "Acquire::http::Proxy"]).strip()
    address = output.removeprefix("PROXY=").strip("'")
    return {"http_proxy": address} if address and address != "DIRECT" else {}
