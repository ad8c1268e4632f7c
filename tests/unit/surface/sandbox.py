# SPDX-License-Identifier: GPL-3.0-or-later
"""Isolate this process from the host, so that any command of Trivet can run in it.

The fakes sit at the operating system's interfaces (paths, programs, sockets, the clock), so they do not depend on the
names of Trivet's modules. The changes are permanent: call `enter` in a process of its own, before Trivet is imported.
"""

from __future__ import annotations

import importlib.machinery
import ipaddress
import itertools
import os
import pwd
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import types
from dataclasses import dataclass
from pathlib import Path

RELOCATED = ("/etc/", "/run/", "/srv/", "/sys/", "/var/", "/proc/sys")
REAL_PROGRAMS = ("cat", "git", "ssh-keygen", "tar", "true", "zstd")
WRAPPERS = ("env", "setpriv")
"""These are the only programs on the PATH. A child process is not sandboxed, but it finds neither ssh nor incus."""
FILE_CHANGES = {"os.mkdir": 0, "os.remove": 0, "os.rmdir": 0, "os.chmod": 0, "os.rename": 1, "os.symlink": 1}
"""Audit events, and which of their arguments is the changed path."""
SHORTEST_SKIPPED_SECONDS = 0.2
"""A shorter sleep polls a real process or thread."""

_skipped_seconds = 0.0
own_ports = set()
"""Ports of servers that this process started. Any other connection goes to the fake server."""


@dataclass
class Reply:
    """The result of a fake program."""

    out: str = ""
    err: str = ""
    code: int = 0


def enter(root, programs, server_port):
    """`programs(argv, stdin, env)` returns a `Reply`, or the argv of a real program to run instead."""
    _set_environment(root)
    _relocate_paths(root)
    _fake_programs(root, programs)
    _redirect_sockets(server_port)
    _skip_sleeps()
    account = pwd.getpwuid(os.getuid())
    pwd.getpwnam = lambda name: account
    os.geteuid = lambda: 0
    os.chown = os.fsync = lambda *arguments, **options: None
    os.path.ismount = lambda path: True
    sys.addaudithook(_refuse_escapes)


def is_real(argv):
    """Return whether a command, or the one it wraps, runs for real: a listed program, Python or Ansible."""
    if argv[0] in WRAPPERS:
        return is_real(list(itertools.dropwhile(lambda word: re.match(r"-|\w+=|TERM$", word), argv[1:])))
    return argv[0] in (*REAL_PROGRAMS, sys.executable) or Path(argv[0]).name == "ansible-vault"


def _set_environment(root):
    for folder in ("bin", "home", "tmp", "work"):
        (root / folder).mkdir()
    for name in (*REAL_PROGRAMS, *WRAPPERS):
        (root / "bin" / name).symlink_to(shutil.which(name) or sys.exit(f"{name} is not installed"))
    source = os.environ["PYTHONPATH"]
    os.environ.clear()
    os.environ.update(PATH=f"{root}/bin", HOME=f"{root}/home", TMPDIR=f"{root}/tmp", PYTHONPATH=source, LANG="C.UTF-8")
    os.environ.update(TRIVET_LABS=f"{root}/labs", TRIVET_ENVIRONMENTS=f"{root}/environments", HCLOUD_ENDPOINT="nowhere")
    tempfile.tempdir = None
    os.chdir(root / "work")


def _relocate_paths(root):
    """Prefix the system paths among the constants of each module of Trivet, as it is imported."""

    def relocated(value):
        if isinstance(value, types.CodeType):
            return value.replace(co_consts=relocated(value.co_consts))
        if isinstance(value, tuple):
            return tuple(map(relocated, value))
        if isinstance(value, str) and (value == "/run" or value.startswith(RELOCATED)):
            return f"{root}{value}"
        return value

    def get_code(loader, name):
        code = real(loader, name)
        return relocated(code) if name.startswith("trivet.") else code

    real = importlib.machinery.SourceFileLoader.get_code
    importlib.machinery.SourceFileLoader.get_code = get_code


def _fake_programs(root, programs):
    real = subprocess.Popen

    def decide(argv, options):
        stdin = options.get("input") or b""
        if hasattr(options.get("stdin"), "seekable") and options["stdin"].seekable():
            stdin = os.pread(options["stdin"].fileno(), 2**24, 0)
        stdin = stdin.encode() if isinstance(stdin, str) else stdin
        result = programs([str(word) for word in argv], stdin, options.get("env") or {})
        if not (isinstance(result, Reply) or is_real(result)):
            raise PermissionError(f"{result[0]} would run outside the sandbox")
        return result

    class Decided(list):
        """An argv that was already passed to `programs`."""

    def playing(reply):
        """Return the argv of a process that prints a reply, so that pipes and `wait` work as usual."""
        folder = Path(tempfile.mkdtemp())
        (folder / "out").write_text(reply.out)
        (folder / "err").write_text(reply.err)
        script = (
            f'PATH={root}/bin; cat "$0/out"; [ -s "$0/err" ] && cat "$0/err" >&2; cat >/dev/null; exit {reply.code}'
        )
        return ["/bin/sh", "-c", script, str(folder)]

    class Popen(real):
        def __init__(self, argv, **options):
            result = argv if isinstance(argv, Decided) else decide(argv, options)
            super().__init__(playing(result) if isinstance(result, Reply) else result, **options)

    def run(argv, **options):
        result = decide(argv, options)
        if isinstance(result, Reply) and options.get("capture_output") and not options.get("check"):
            output = (text if options.get("text") else text.encode() for text in (result.out, result.err))
            return subprocess.CompletedProcess(argv, result.code, *output)
        return real_run(Decided(playing(result) if isinstance(result, Reply) else result), **options)

    real_run = subprocess.run
    subprocess.Popen, subprocess.run = Popen, run
    os.execvp = lambda _program, argv: sys.exit(Popen(argv, stdin=subprocess.DEVNULL, stdout=sys.stdout).wait())


def _redirect_sockets(server_port):
    connect = socket.socket.connect

    def listen(self, *arguments):
        if self.family == socket.AF_INET:
            own_ports.add(self.getsockname()[1])
        super(socket.socket, self).listen(*arguments)

    def redirected(self, address):
        if isinstance(address, str) and Path(address).match("trivet-app/*.sock"):
            # The fake server speaks HTTP, so it would never answer a request for PHP-FPM.
            raise ConnectionRefusedError(address)
        if Path(address).is_socket() if isinstance(address, str) else address[1] in own_ports:
            return connect(self, address if isinstance(address, str) else ("127.0.0.1", address[1]))
        with socket.socket() as other:
            connect(other, ("127.0.0.1", server_port))
            other.settimeout(self.gettimeout())
            os.dup2(other.fileno(), self.fileno(), inheritable=False)
        return None

    socket.socket.listen, socket.socket.connect = listen, redirected
    socket.socket.connect_ex = lambda self, address: redirected(self, address) or 0


def skip(seconds):
    """Advance the clocks."""
    global _skipped_seconds
    _skipped_seconds += seconds


def _skip_sleeps():
    """Shorten the sleeps of Trivet. Those of the main thread advance the clocks."""
    sleep, now, monotonic, gmtime = time.sleep, time.time, time.monotonic, time.gmtime

    def skipping(seconds):
        is_trivet = sys._getframe(1).f_globals["__name__"].startswith(("trivet.", "hcloud."))
        if is_trivet and seconds >= SHORTEST_SKIPPED_SECONDS:
            is_main = threading.current_thread() is threading.main_thread()
            skip(seconds * is_main)
            seconds = 0.01 if is_main else SHORTEST_SKIPPED_SECONDS
        sleep(seconds)

    time.sleep = skipping
    time.gmtime = lambda seconds=None: gmtime(time.time() if seconds is None else seconds)
    time.time = lambda: now() + _skipped_seconds
    time.monotonic = lambda: monotonic() + _skipped_seconds


def _refuse_escapes(event, arguments):
    """Fail on a name lookup, or on a write to a system path that was not relocated."""
    if event == "socket.getaddrinfo":
        ipaddress.ip_address(arguments[0])
        return
    if event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR):
        path = arguments[0]
    elif event in FILE_CHANGES:
        path = arguments[FILE_CHANGES[event]]
    else:
        return
    if str(path).startswith((*RELOCATED, "/opt/", "/usr/")) and not str(path).startswith(str(Path.home().parent)):
        raise PermissionError(f"{path} is outside the sandbox")
