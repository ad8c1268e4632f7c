# SPDX-License-Identifier: GPL-3.0-or-later
"""Looks at a machine, and prints what it saw as one line of JSON; by the standard library alone, changing nothing.

It is sent to a machine that may have nothing of Trivet yet, and run there as root.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

OTHER_FIREWALLS = ("ufw", "firewalld", "netfilter-persistent", "docker")
PROXY = re.compile(r"^\s*(?:export\s+)?(\w*_proxy)\s*=\s*[\"']?([^\"'\s]+)", re.IGNORECASE | re.MULTILINE)
ONLY_RELEASES = (
    *("Acquire::Languages=none", "Acquire::Retries=1", "Acquire::http::Timeout=10", "Acquire::https::Timeout=10"),
    "Acquire::IndexTargets::deb::Packages::DefaultEnabled=false",
    "Acquire::IndexTargets::deb-src::Sources::DefaultEnabled=false",
    *("Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache="),
)
"""Options by which apt asks each repository for its signed release alone, and reads no lists of packages."""
HALF_INSTALLED = ("half-installed", "half-configured", "unpacked")
HOSTS_TEMPLATE = Path("/etc/cloud/templates/hosts.debian.tmpl")
COMMAND_SECONDS = 20
FETCH_SECONDS = 60
RELAY_SECONDS = 10
SMTPS_PORT = 465
"""Here TLS comes before the first word."""


def said(*words: str, seconds: int = COMMAND_SECONDS) -> tuple[int, str]:
    """Exit code and output of a command; 127 when it is not there, 124 when it took too long."""
    try:
        ended = subprocess.run(
            words,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env={**os.environ, "LC_ALL": "C"},
            timeout=seconds,
            check=False,
        )
    except FileNotFoundError:
        return 127, ""
    except subprocess.TimeoutExpired:
        return 124, f"no answer within {seconds} s"
    return ended.returncode, ended.stdout.decode(errors="replace").strip()


def system() -> dict[str, Any]:
    """Name and version of the distribution, whether systemd runs it, and whether it is a container."""
    release = dict(re.findall(r'(?m)^(\w+)="?([^"\n]*)', Path("/etc/os-release").read_text(encoding="utf-8")))
    return {
        "system": f"{release.get('ID', '')} {release.get('VERSION_ID', '')}".strip(),
        "systemd": Path("/run/systemd/system").is_dir(),
        "container": said("systemd-detect-virt", "--quiet", "--container")[0] == 0,
        "memory_mib": int(re.findall(r"(?m)^MemTotal:\s*(\d+)", Path("/proc/meminfo").read_text())[0]) // 1024,
    }


def network() -> dict[str, Any]:
    """Addresses with their prefix by interface, and the interface of the default route."""
    addresses: dict[str, list[str]] = {}
    for line in said("ip", "-oneline", "address", "show")[1].splitlines():
        words = line.split()
        addresses.setdefault(words[1], []).append(words[3])
    route = re.search(r" dev (\S+)", said("ip", "-4", "route", "show", "default")[1])
    return {"addresses": addresses, "default_interface": route.group(1) if route else None}


def answering(addresses: list[str]) -> list[str]:
    """Which of these addresses some machine has already."""
    return [address for address in addresses if said("ping", "-c", "1", "-W", "1", address)[0] == 0]


def relay_trouble(host: str, port: int) -> str:
    """Why a mail server cannot be asked from here; empty when it greets."""
    try:
        with socket.create_connection((host, port), RELAY_SECONDS) as connection:
            said = b"220" if port == SMTPS_PORT else connection.recv(512)
    except OSError as error:
        return str(error)
    return "" if said.startswith(b"220") else f"it says {said.decode(errors='replace').strip()!r}"


def storage(brick: str) -> dict[str, Any]:
    """Free and used room by folder, whether programs may run in /tmp, and whether a brick is off the root file system.

    Args:
        brick: where the node's copy of the shared files is, or will be.
    """
    place = Path(brick)
    while not place.exists():
        place = place.parent
    rooms = {}
    for folder in ("/", "/var", "/tmp", "/srv"):
        usage = shutil.disk_usage(folder)
        rooms[folder] = {"free_mib": usage.free // 2**20, "used_percent": round(100 * usage.used / usage.total, 1)}
    return {
        "rooms": rooms,
        "tmp_noexec": bool(os.statvfs("/tmp").f_flag & os.ST_NOEXEC),
        "brick_is_mounted": place.stat().st_dev != Path("/").stat().st_dev,
    }


def packages(fetch: bool) -> dict[str, Any]:
    """What keeps apt from working.

    Args:
        fetch: ask apt and the repositories, too, which takes seconds. Their lists go to a folder that is thrown away.
    """
    shown = said("dpkg-query", "--show", "--showformat", "${db:Status-Want} ${db:Status-Status} ${Package}\\n")[1]
    states = [line.split() for line in shown.splitlines()]
    found: dict[str, Any] = {
        "held": [name for want, _status, name in states if want == "hold"],
        "half_installed": [name for _want, status, name in states if status in HALF_INSTALLED],
        "apt_check": "",
        "repositories": "",
    }
    if not fetch:
        return found
    code, output = said("apt-get", "check", seconds=FETCH_SECONDS)
    if code != 0 and "Could not get lock" not in output:
        found["apt_check"] = errors_of(output)
    with tempfile.TemporaryDirectory() as folder:
        # apt fetches as a user of its own.
        Path(folder).chmod(0o755)
        Path(folder, "partial").mkdir()
        options = (f"Dir::State::Lists={folder}", *ONLY_RELEASES)
        words = [word for option in options for word in ("-o", option)]
        code, output = said("apt-get", "--error-on=any", *words, "update", seconds=FETCH_SECONDS)
        found["repositories"] = errors_of(output) if code != 0 else ""
    return found


def errors_of(output: str) -> str:
    """The first line by which apt means an error; else the last."""
    lines = [line for line in output.splitlines() if line.strip()]
    return next((line for line in lines if line.startswith(("E:", "Err:"))), lines[-1] if lines else "it says nothing")


def listeners() -> list[dict[str, Any]]:
    """Who listens on which port, by the unit of systemd that the process belongs to."""
    found = []
    for line in said("ss", "-Hltnp")[1].splitlines():
        port = line.split()[3].rpartition(":")[2]
        process = re.search(r'\(\("([^"]+)",pid=(\d+)', line)
        name, unit = (process.group(1), unit_of(process.group(2))) if process else ("somebody", "")
        found.append({"port": int(port), "process": name, "unit": unit})
    return found


def unit_of(pid: str) -> str:
    """The service that a process belongs to; empty when none."""
    try:
        group = Path("/proc", pid, "cgroup").read_text(encoding="utf-8")
    except OSError:
        return ""
    found = re.search(r"([^/\n]+\.service)", group)
    return found.group(1) if found else ""


def old_code() -> dict[str, Any]:
    """The running kernel, the newest one that is installed, and services that use libraries that were exchanged."""
    running = os.uname().release
    # Of the same flavour: a machine may have the kernel for clouds beside the one for everything.
    flavour = re.search(r"-(?:[a-z]+-)*[a-z]\w*$", running)
    kernels = [path.name[len("vmlinuz-") :] for path in Path("/boot").glob("vmlinuz-*")]
    same = [name for name in kernels if flavour and re.search(rf"(?<![a-z]){re.escape(flavour.group())}$", name)]
    services = set()
    for maps in Path("/proc").glob("[0-9]*/maps"):
        try:
            text = maps.read_text(encoding="utf-8", errors="replace")
        except OSError:
            continue
        if re.search(r"(?m) /(?:usr/)?lib(?:64)?/\S+\.so[.\d]* \(deleted\)$", text):
            services.add(unit_of(maps.parent.name))
    return {
        "kernel": running,
        "newest_kernel": max(same, key=lambda name: [int(word) for word in re.findall(r"\d+", name)], default=None),
        "reboot_required": Path("/run/reboot-required").exists(),
        "old_libraries_in": sorted(services - {""}),
    }


def settings(node_file: str) -> dict[str, Any]:
    """Proxies for every process, other firewalls, and what SSH allows.

    Args:
        node_file: there where a converge has been.
    """
    try:
        environment = Path("/etc/environment").read_text(encoding="utf-8", errors="replace")
    except OSError:
        environment = ""
    ssh = dict(re.findall(r"(?m)^(\S+) (.*)$", said("/usr/sbin/sshd", "-T")[1]))
    active = [name for name in OTHER_FIREWALLS if said("systemctl", "is-active", "--quiet", name)[0] == 0]
    # Its unit is active on machines where it was never enabled.
    if "ufw" in active and "Status: active" not in said("ufw", "status")[1]:
        active.remove("ufw")
    return {
        "proxies": dict(PROXY.findall(environment)),
        "firewalls": active,
        "tcp_forwarding": ssh.get("allowtcpforwarding", "yes"),
        "clock_is_kept": said("timedatectl", "show", "--property=NTPSynchronized", "--value")[1] == "yes",
        "client": client_address(),
        "is_set_up": Path(node_file).exists(),
        "cloud_init_resets_hosts": HOSTS_TEMPLATE.is_file() and b"trivet.commerce" not in HOSTS_TEMPLATE.read_bytes(),
    }


def client_address() -> str:
    """Where this login comes from. sudo takes the variable away, so it is read of the processes above."""
    pid = os.getpid()
    while pid > 1:
        try:
            environment = Path("/proc", str(pid), "environ").read_bytes().split(b"\0")
            status = Path("/proc", str(pid), "status").read_text(encoding="utf-8")
        except OSError:
            return ""
        for entry in environment:
            if entry.startswith(b"SSH_CONNECTION="):
                return entry.partition(b"=")[2].split()[0].decode()
        pid = int(re.findall(r"(?m)^PPid:\s*(\d+)", status)[0])
    return ""


def main(
    free_addresses: list[str], brick: str, node_file: str, fetch: bool, relay: tuple[str, int] | None = None
) -> None:
    """Look at everything.

    Args:
        free_addresses: those that no machine should have.
        brick: see :func:`storage`.
        node_file: see :func:`settings`.
        fetch: ask the package repositories, too.
        relay: host and port of the mail server that takes the shop's messages.
    """
    facts = {"at": time.time(), **system(), **network(), **storage(brick), **settings(node_file)}
    facts["answering"] = answering(free_addresses) if not facts["is_set_up"] else []
    facts["relay"] = relay_trouble(*relay) if relay else ""
    print(json.dumps({**facts, **packages(fetch), **old_code(), "listeners": listeners()}))


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
