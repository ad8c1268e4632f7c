# SPDX-License-Identifier: GPL-3.0-or-later
"""Collect facts about a machine without changing it, and print them as one line of JSON.

This script runs as root on machines that may not have Trivet yet, so it uses only the standard library.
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
APT_RELEASE_ONLY_OPTIONS = (
    *("Acquire::Languages=none", "Acquire::Retries=1", "Acquire::http::Timeout=10", "Acquire::https::Timeout=10"),
    "Acquire::IndexTargets::deb::Packages::DefaultEnabled=false",
    "Acquire::IndexTargets::deb-src::Sources::DefaultEnabled=false",
    *("Dir::Cache::pkgcache=", "Dir::Cache::srcpkgcache="),
)
"""Options that make apt fetch only each repository's signed release file, and no package lists."""
HALF_INSTALLED = ("half-installed", "half-configured", "unpacked")
HOSTS_TEMPLATE = Path("/etc/cloud/templates/hosts.debian.tmpl")
COMMAND_SECONDS = 20
FETCH_SECONDS = 60
RELAY_SECONDS = 10
SMTPS_PORT = 465
"""On this port the TLS handshake precedes the SMTP greeting."""


def run_command(*words: str, seconds: int = COMMAND_SECONDS) -> tuple[int, str]:
    """Return a command's exit code and output. The code is 127 if it is not installed, and 124 on timeout."""
    try:
        completed = subprocess.run(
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
        return 124, f"timed out after {seconds} s"
    return completed.returncode, completed.stdout.decode(errors="replace").strip()


def read_text(path: Path) -> str:
    """Return a file's text, or "" if it cannot be read."""
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except OSError:
        return ""


def system_facts() -> dict[str, Any]:
    """Return the distribution, the memory size, and whether the machine runs systemd and is a container."""
    release = dict(re.findall(r'(?m)^(\w+)="?([^"\n]*)', Path("/etc/os-release").read_text(encoding="utf-8")))
    return {
        "system": f"{release.get('ID', '')} {release.get('VERSION_ID', '')}".strip(),
        "systemd": Path("/run/systemd/system").is_dir(),
        "container": run_command("systemd-detect-virt", "--quiet", "--container")[0] == 0,
        "memory_mib": int(re.findall(r"(?m)^MemTotal:\s*(\d+)", Path("/proc/meminfo").read_text())[0]) // 1024,
    }


def network_facts() -> dict[str, Any]:
    """Return the addresses (CIDR) by interface, and the interface of the default route."""
    addresses: dict[str, list[str]] = {}
    for line in run_command("ip", "-oneline", "address", "show")[1].splitlines():
        fields = line.split()
        addresses.setdefault(fields[1], []).append(fields[3])
    route = re.search(r" dev (\S+)", run_command("ip", "-4", "route", "show", "default")[1])
    return {"addresses": addresses, "default_interface": route.group(1) if route else None}


def responding_addresses(addresses: list[str]) -> list[str]:
    """Return the addresses that respond to ping."""
    return [address for address in addresses if run_command("ping", "-c", "1", "-W", "1", address)[0] == 0]


def check_relay(host: str, port: int) -> str:
    """Return why the mail relay is unusable from this machine, or "" if it sends an SMTP greeting."""
    try:
        with socket.create_connection((host, port), RELAY_SECONDS) as connection:
            greeting = b"220" if port == SMTPS_PORT else connection.recv(512)
    except OSError as error:
        return str(error)
    return "" if greeting.startswith(b"220") else f"unexpected greeting {greeting.decode(errors='replace').strip()!r}"


def storage_facts(brick: str) -> dict[str, Any]:
    """Return disk usage, whether /tmp is noexec, and whether the GlusterFS brick is on a separate file system."""
    path = Path(brick)
    while not path.exists():
        path = path.parent
    disk_space = {}
    for directory in ("/", "/var", "/tmp", "/srv"):
        usage = shutil.disk_usage(directory)
        disk_space[directory] = {
            "free_mib": usage.free // 2**20,
            "used_percent": round(100 * usage.used / usage.total, 1),
        }
    return {
        "rooms": disk_space,
        "tmp_noexec": bool(os.statvfs("/tmp").f_flag & os.ST_NOEXEC),
        "brick_is_mounted": path.stat().st_dev != Path("/").stat().st_dev,
    }


def package_facts(fetch: bool) -> dict[str, Any]:
    """Return held and half-installed packages, and apt errors.

    Args:
        fetch: Also check apt and its repositories, which takes seconds. Downloads go to a temporary directory.
    """
    dpkg_output = run_command(
        "dpkg-query", "--show", "--showformat", "${db:Status-Want} ${db:Status-Status} ${Package}\\n"
    )[1]
    states = [line.split() for line in dpkg_output.splitlines()]
    facts: dict[str, Any] = {
        "held": [name for want, _status, name in states if want == "hold"],
        "half_installed": [name for _want, status, name in states if status in HALF_INSTALLED],
        "apt_check": "",
        "repositories": "",
    }
    if not fetch:
        return facts
    code, output = run_command("apt-get", "check", seconds=FETCH_SECONDS)
    if code != 0 and "Could not get lock" not in output:
        facts["apt_check"] = first_apt_error(output)
    with tempfile.TemporaryDirectory() as directory:
        # apt downloads as an unprivileged user.
        Path(directory).chmod(0o755)
        Path(directory, "partial").mkdir()
        options = (f"Dir::State::Lists={directory}", *APT_RELEASE_ONLY_OPTIONS)
        arguments = [word for option in options for word in ("-o", option)]
        code, output = run_command("apt-get", "--error-on=any", *arguments, "update", seconds=FETCH_SECONDS)
        facts["repositories"] = first_apt_error(output) if code != 0 else ""
    return facts


def first_apt_error(output: str) -> str:
    """Return the first error line of apt's output, or else its last line."""
    lines = [line for line in output.splitlines() if line.strip()]
    return next((line for line in lines if line.startswith(("E:", "Err:"))), lines[-1] if lines else "no output")


def listeners() -> list[dict[str, Any]]:
    """Return the listening TCP ports, each with its process and systemd unit."""
    sockets = []
    for line in run_command("ss", "-Hltnp")[1].splitlines():
        port = line.split()[3].rpartition(":")[2]
        process = re.search(r'\(\("([^"]+)",pid=(\d+)', line)
        name, unit = (process.group(1), unit_of(process.group(2))) if process else ("an unknown process", "")
        sockets.append({"port": int(port), "process": name, "unit": unit})
    return sockets


def unit_of(pid: str) -> str:
    """Return the systemd service that a process belongs to, or ""."""
    match = re.search(r"([^/\n]+\.service)", read_text(Path("/proc", pid, "cgroup")))
    return match.group(1) if match else ""


def pending_update_facts() -> dict[str, Any]:
    """Return the running kernel, the newest installed kernel, and the services that still use replaced libraries."""
    running = os.uname().release
    # Compare kernels of the same flavour only: both a cloud and a generic kernel may be installed.
    flavour = re.search(r"-(?:[a-z]+-)*[a-z]\w*$", running)
    kernels = [path.name[len("vmlinuz-") :] for path in Path("/boot").glob("vmlinuz-*")]
    same_flavour = [
        name for name in kernels if flavour and re.search(rf"(?<![a-z]){re.escape(flavour.group())}$", name)
    ]
    services = set()
    for maps in Path("/proc").glob("[0-9]*/maps"):
        if re.search(r"(?m) /(?:usr/)?lib(?:64)?/\S+\.so[.\d]* \(deleted\)$", read_text(maps)):
            services.add(unit_of(maps.parent.name))
    return {
        "kernel": running,
        "newest_kernel": max(
            same_flavour, key=lambda name: [int(word) for word in re.findall(r"\d+", name)], default=None
        ),
        "reboot_required": Path("/run/reboot-required").exists(),
        "old_libraries_in": sorted(services - {""}),
    }


def configuration_facts(node_file: str) -> dict[str, Any]:
    """Return system-wide proxies, other firewalls, and SSH and cloud-init settings.

    Args:
        node_file: A file that exists only after a converge.
    """
    ssh = dict(re.findall(r"(?m)^(\S+) (.*)$", run_command("/usr/sbin/sshd", "-T")[1]))
    active = [name for name in OTHER_FIREWALLS if run_command("systemctl", "is-active", "--quiet", name)[0] == 0]
    # The ufw unit is active even if the firewall was never enabled.
    if "ufw" in active and "Status: active" not in run_command("ufw", "status")[1]:
        active.remove("ufw")
    return {
        "proxies": dict(PROXY.findall(read_text(Path("/etc/environment")))),
        "firewalls": active,
        "tcp_forwarding": ssh.get("allowtcpforwarding", "yes"),
        "client": client_address(),
        "is_set_up": Path(node_file).exists(),
        "cloud_init_resets_hosts": HOSTS_TEMPLATE.is_file() and b"trivet.commerce" not in HOSTS_TEMPLATE.read_bytes(),
    }


def client_address() -> str:
    """Return the SSH client's address. sudo removes SSH_CONNECTION, so read it from an ancestor process."""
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
    """Print all facts. ``free_addresses`` should be unused; ``relay`` is the host and port of the mail relay."""
    facts = {
        "at": time.time(),
        **system_facts(),
        **network_facts(),
        **storage_facts(brick),
        **configuration_facts(node_file),
    }
    facts["answering"] = responding_addresses(free_addresses) if not facts["is_set_up"] else []
    facts["relay"] = check_relay(*relay) if relay else ""
    print(json.dumps({**facts, **package_facts(fetch), **pending_update_facts(), "listeners": listeners()}))


if __name__ == "__main__":
    main(**json.loads(sys.argv[1]))
