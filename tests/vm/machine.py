# SPDX-License-Identifier: GPL-3.0-or-later
"""A virtual machine under QEMU's software emulation, on a network that reaches only this host.

Emulated Python is about fifty times slower, so the health checks alone would overload a machine with a real-time clock.
This machine's clock counts instructions instead: it appears as a slow computer, and falls behind while it is busy.
"""

from __future__ import annotations

import fcntl
import json
import shlex
import struct
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from tests.vm.image import ENABLE_UNITS, ensure_image
from trivet.containers.shell import run, run_unchecked
from trivet.errors import GridError
from trivet.machines.lab import package_cache
from trivet.model import Size

NAME, LOGIN, TAP = "vm-1", "admin", "vm-test"
HOST, ADDRESS, GATEWAY = "10.85.0.1", "10.85.0.11", "10.85.0.21"
VOLUME = "/srv/glusterfs"
TIMEOUT_SECONDS = 1800
KERNEL_OPTIONS = (
    "root=/dev/vda console=ttyS0"
    # Page table isolation makes every emulated system call flush the TLB.
    " mitigations=off"
    # A power cut loses whatever no program has synced, however long ago it was written.
    " sysctl.vm.dirty_expire_centisecs=8640000"
)
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000


def wait_until(
    condition: Callable[[], object], description: str, seconds: float = TIMEOUT_SECONDS, pause_seconds: float = 5
) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {description}"
        time.sleep(pause_seconds)


@contextmanager
def network() -> Iterator[int]:
    """Yield the descriptor of a TAP device with a package cache. The kernel removes the device when it is closed."""
    with Path("/dev/net/tun").open("r+b", buffering=0) as tap:
        fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH", TAP.encode(), IFF_TAP | IFF_NO_PI))
        run(["sysctl", "--ignore", f"net.ipv4.conf.{TAP}.forwarding=0", f"net.ipv6.conf.{TAP}.disable_ipv6=1"])
        run(["ip", "address", "add", f"{HOST}/24", "dev", TAP])
        run(["ip", "link", "set", TAP, "up"])
        package_cache.start(HOST)
        try:
            yield tap.fileno()
        finally:
            package_cache.stop(HOST)


class Machine:
    """The machine whose disks and keys are in a directory. They are created unless the directory has them."""

    def __init__(self, directory: Path, tap: int) -> None:
        self.directory = directory
        self.ssh_config = directory / "ssh_config"
        self._tap = tap
        self._image = ensure_image()
        self._qemu: subprocess.Popen[bytes] | None = None
        if not (directory / "seed").exists():
            self._create()

    def _create(self) -> None:
        directory = self.directory
        run(["qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", f"{self._image}/disk", f"{directory}/root"])
        run(["qemu-img", "create", "-f", "qcow2", f"{directory}/volume", "10G"])
        run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{directory}/key"])
        self.ssh_config.write_text(
            f"IdentityFile {directory}/key\nUserKnownHostsFile {directory}/known_hosts\n"
            "StrictHostKeyChecking accept-new\nBatchMode yes\n"
            # The default key exchange is slow under emulation.
            "KexAlgorithms curve25519-sha256\n"
        )
        user = {
            "name": LOGIN,
            "shell": "/bin/bash",
            "sudo": "ALL=(ALL) NOPASSWD:ALL",
            "ssh_authorized_keys": [(directory / "key.pub").read_text().strip()],
        }
        user_data = {
            "users": [user],
            "ssh_genkeytypes": ["ed25519"],
            "manage_etc_hosts": True,
            "apt": {"preserve_sources_list": True},
            "write_files": [{"path": path, "content": text} for path, text in package_cache.client_files(HOST).items()],
            "fs_setup": [{"device": "/dev/vdb", "filesystem": "ext4"}],
            "mounts": [["/dev/vdb", VOLUME, "ext4", "defaults,nofail", "0", "2"]],
            "runcmd": [ENABLE_UNITS],
        }
        interface = {"addresses": [f"{ADDRESS}/24"], "routes": [{"to": "0.0.0.0/0", "via": HOST}]}
        (directory / "user-data").write_text(f"#cloud-config\n{json.dumps(user_data)}\n")
        (directory / "network").write_text(json.dumps({"version": 2, "ethernets": {"ens3": interface}}))
        options = [f"--hostname={NAME}", f"--network-config={directory}/network"]
        run(["cloud-localds", *options, f"{directory}/seed", f"{directory}/user-data"])

    def start(self, size: Size) -> None:
        """Power on, and wait until the boot has finished."""
        directory, image = self.directory, self._image
        # With cache=unsafe the host never syncs. Killing QEMU still loses whatever the guest has not flushed.
        command = f"""
            setpriv --pdeathsig KILL qemu-system-x86_64 -nodefaults -display none
            -accel tcg,thread=single -icount shift=0 -cpu Nehalem -smp {size.cpus} -m {size.memory_mib}
            -kernel {image}/vmlinuz -initrd {image}/initrd.img -append '{KERNEL_OPTIONS}'
            -chardev file,id=console,path={directory}/console.log,append=on -serial chardev:console
            -netdev tap,id=tap,fd={self._tap} -device virtio-net-pci,netdev=tap,addr=3,romfile= -device virtio-rng-pci
            -drive file={directory}/root,format=qcow2,if=virtio,cache=unsafe
            -drive file={directory}/volume,format=qcow2,if=virtio,cache=unsafe
            -drive file={directory}/seed,format=raw,if=virtio,readonly=on
        """
        # In a process group of its own it survives Ctrl-C until its logs are saved.
        self._qemu = subprocess.Popen(
            shlex.split(command), stdin=subprocess.DEVNULL, pass_fds=[self._tap], process_group=0
        )
        self._wait_for_boot()

    def _wait_for_boot(self, previous_id: str = "") -> None:
        def has_booted() -> bool:
            assert self._qemu and self._qemu.poll() is None, "QEMU has exited"
            result = self.attempt("systemctl is-system-running --wait >/dev/null; cat /proc/sys/kernel/random/boot_id")
            return result.returncode == 0 and result.stdout.strip() != previous_id

        wait_until(has_booted, "the machine has booted")

    def reboot(self) -> None:
        boot_id = self.run("cat /proc/sys/kernel/random/boot_id")
        self.run("systemctl reboot --when=+3s")
        self._wait_for_boot(boot_id)

    def shut_down(self) -> None:
        assert self._qemu
        self.run("systemctl poweroff --when=+3s")
        assert self._qemu.wait(TIMEOUT_SECONDS) == 0

    def set_clock(self) -> None:
        self.run(f"date --set=@{time.time():.0f}")

    def cut_power(self) -> None:
        if self._qemu:
            self._qemu.kill()
            self._qemu.wait()

    def attempt(self, script: str, timeout: float = TIMEOUT_SECONDS) -> subprocess.CompletedProcess[str]:
        """Run a shell script as root."""
        options = ["-F", str(self.ssh_config), "-o", "ConnectTimeout=120", "-o", "ServerAliveInterval=60"]
        return run_unchecked(
            ["ssh", *options, f"{LOGIN}@{ADDRESS}", "sudo sh -c", shlex.quote(script)], timeout=timeout
        )

    def run(self, script: str) -> str:
        """Run a shell script as root, require success, and return its output."""
        result = self.attempt(script)
        assert result.returncode == 0, f"{script}: {result.stdout}{result.stderr}"
        return result.stdout.strip()

    def save_logs(self, destination: Path) -> None:
        """Save the console log, and the journal of all boots if the machine responds."""
        destination.mkdir(parents=True, exist_ok=True)
        (destination / "console.log").write_bytes((self.directory / "console.log").read_bytes())
        with suppress(GridError):
            result = self.attempt("journalctl --no-pager --output=short-iso", timeout=300)
            (destination / "journal.log").write_text(result.stdout + result.stderr)
