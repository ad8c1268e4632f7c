# SPDX-License-Identifier: GPL-3.0-or-later
"""``units …``: temporarily disable services at boot, and enable them again.

The flag is written before a unit is disabled, and removed after it is enabled. So after a crash, every disabled unit
still has a flag whose expiry enables it.
"""

from __future__ import annotations

import argparse
import re
import subprocess
from dataclasses import asdict

from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_flag_options, add_group
from trivet.node.common.errors import AgentError
from trivet.node.common.flag_files import FlagFiles
from trivet.node.health.config import DISABLED_UNITS_DIRECTORY

SYSTEMD_SECONDS = 60.0


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "units", "enable or disable services at boot")
    disable = add_command(commands, "disable", run_disable, "temporarily disable services at boot")
    disable.add_argument("unit", nargs="+", type=service_name)
    add_flag_options(disable, "who disables them", "time until they are enabled")
    enable = add_command(commands, "enable", run_enable, "enable services at boot again")
    enable.add_argument("unit", nargs="+", type=service_name)


def service_name(text: str) -> str:
    name = text.removesuffix(".service")
    if not re.fullmatch(r"[A-Za-z0-9@_-]+", name):
        raise argparse.ArgumentTypeError(f"{text!r} is not a valid service name")
    return name


def run_disable(args: argparse.Namespace, _config: Config) -> Response:
    """Disable units and record the owner. Running units are not stopped."""
    if args.expires <= 0:
        raise AgentError("--expires needs a positive number of seconds")
    flags = FlagFiles(DISABLED_UNITS_DIRECTORY)
    changed = any(flags.get(unit) is None for unit in args.unit)
    disabled = {unit: asdict(flags.set(unit, args.owner, args.expires)) for unit in args.unit}
    systemctl("disable", *args.unit)
    return {"disabled": disabled, "changed": changed}


def run_enable(args: argparse.Namespace, _config: Config) -> Response:
    """Enable units and remove their flags. No unit is started."""
    had_flag = {unit: enable(unit) for unit in args.unit}
    return {"enabled": list(had_flag), "changed": any(had_flag.values())}


def enable(unit: str) -> bool:
    """Enable a service, and return whether it had a flag. On failure the flag is kept."""
    systemctl("enable", unit)
    return FlagFiles(DISABLED_UNITS_DIRECTORY).clear(unit)


def systemctl(action: str, *units: str) -> None:
    """Run ``systemctl enable`` or ``disable``. Raise ``AgentError`` on failure."""
    # Only the next boot reads the links. A daemon reload and the SysV sync would take a second each.
    argv = ["systemctl", action, "--no-reload", *(f"{unit}.service" for unit in units)]
    environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL": "C", "SYSTEMCTL_SKIP_SYSV": "1"}
    try:
        result = subprocess.run(
            argv, capture_output=True, text=True, env=environment, timeout=SYSTEMD_SECONDS, check=False
        )
    except subprocess.TimeoutExpired as error:
        raise AgentError(f"{' '.join(argv)} did not finish within {SYSTEMD_SECONDS:.0f} s") from error
    if result.returncode != 0:
        raise AgentError(f"{' '.join(argv)}: {result.stderr.strip() or result.returncode}")
