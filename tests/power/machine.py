# SPDX-License-Identifier: GPL-3.0-or-later
"""Machines whose power can be cut: local namespaces, each with a disk that loses unsynced writes.

The disk is ext4 in a file. A cut shuts the file system down without a flush, as the kernel's file system tests do.
Mounts, loop devices and networks belong to the namespaces and are removed with them.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import shutil
import signal
import struct
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from trivet.containers.shell import run

CHECKOUT = Path(__file__).resolve().parents[2]
SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2
"""EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH."""
BOOT = """
set -e
mount -t overlay overlay -o "lowerdir=files:$DEBIAN,upperdir=memory/upper,workdir=memory/work" root
cd root
mkdir -p checkout outside srv/shared
touch usr/bin/restic
mount --bind "$RESTIC" usr/bin/restic
mount --bind -o ro "$CHECKOUT" checkout
mount --bind ../../outside outside
mount --bind ../../shared srv/shared
mount --rbind /dev dev
mount -t proc proc proc
mount -o loop ../disk var/lib/mysql
chroot . env -i PATH=/usr/sbin:/usr/bin PYTHONPATH=/checkout/src PYTHONPYCACHEPREFIX=/outside/compiled \
  python3 /checkout/tests/power/member.py
"""


class Refused(Exception):
    """A call on a machine failed."""


@contextlib.contextmanager
def network() -> Iterator[int]:
    """Create an isolated network namespace and yield the PID that holds it."""
    argv = ["unshare", "--net", "sh", "-c", "ip link set lo up; echo; exec cat"]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        yield holder.pid


def within(holder: int, script: str) -> list[str]:
    """Return the command that runs a script in a network namespace."""
    return ["nsenter", f"--target={holder}", "--net", "sh", "-ec", script]


class Machine:
    """A machine that runs ``member.py``. Only its disk survives a cut.

    Args:
        folder: Its directory. The siblings ``outside`` and ``shared`` are common to all machines and survive cuts.
        debian: A root file system with the packages.
        files: Additional files, by path.
        holder: The PID that holds its network namespace.
    """

    def __init__(self, folder: Path, debian: Path, files: Mapping[str, str], holder: int) -> None:
        self.name = folder.name
        self._folder, self._debian, self._holder = folder, debian, holder
        self._process: subprocess.Popen[str] | None = None
        for path in (folder / "root", folder / "memory", folder.parent / "outside", folder.parent / "shared"):
            path.mkdir(parents=True, exist_ok=True)
        for name, text in files.items():
            path = folder / "files" / name.lstrip("/")
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        if not (folder / "disk").exists():
            run(["mkfs.ext4", "-q", str(folder / "disk"), "2G"])

    def power_on(self) -> None:
        """Boot the machine with empty memory."""
        restic = shutil.which("restic")
        assert restic, "apt-get install restic (bin/test does it)"
        boot = f"mount -t tmpfs tmpfs memory && mkdir memory/upper memory/work {BOOT}"
        self._process = subprocess.Popen(
            within(self._holder, 'exec unshare --mount --pid --fork --kill-child sh -c "$BOOT"'),
            env={**os.environ, "BOOT": boot, "DEBIAN": str(self._debian), "RESTIC": restic, "CHECKOUT": str(CHECKOUT)},
            cwd=self._folder,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            start_new_session=True,
        )

    def ask(self, function: str, *arguments: object) -> Any:
        """Call a function of ``member.py`` on the machine and return its result."""
        assert self._process and self._process.stdin and self._process.stdout
        print(json.dumps([function, *arguments]), file=self._process.stdin, flush=True)
        answer = json.loads(self._process.stdout.readline())
        if "error" in answer:
            raise Refused(f"{self.name}: {answer['error']}")
        return answer["result"]

    def freeze(self) -> None:
        """Suspend all its processes."""
        if self._process:
            os.killpg(self._process.pid, signal.SIGSTOP)

    def forget(self) -> None:
        """Shut down its file system without a flush."""
        if self._process:
            disk = os.open(f"/proc/{self._process.pid}/root{self._folder}/root/var/lib/mysql", os.O_RDONLY)
            try:
                # Never shut down a file system of the host.
                number = os.fstat(disk).st_dev
                behind = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/loop/backing_file").read_text()
                assert behind.strip() == str(self._folder / "disk")
                fcntl.ioctl(disk, SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
            finally:
                os.close(disk)

    def end(self) -> None:
        """Kill its processes and wait until its disk is detached."""
        process, self._process = self._process, None
        if process:
            os.killpg(process.pid, signal.SIGKILL)
            process.communicate()
            free = 'while losetup --associated "$0" | grep -q .; do sleep 0.05; done'
            run(["sh", "-c", free, str(self._folder / "disk")], timeout=120)


def cut(machines: Sequence[Machine]) -> None:
    """Cut the power of all machines at once, so that none sees another one or its own disk fail."""
    for step in (Machine.freeze, Machine.forget, Machine.end):
        for machine in machines:
            step(machine)
