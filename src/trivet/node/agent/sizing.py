# SPDX-License-Identifier: GPL-3.0-or-later
"""``sizing apply``: adapt the services' configuration to this machine's CPUs and memory, early in the boot.

A value is replaced only where the file has the one computed for the previous size, so values from elsewhere are kept.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import os
import re
import stat
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from trivet.node.agent import drift
from trivet.node.agent.sized_settings import UNITS, Setting, settings
from trivet.node.common.arguments import Config, Response, Subparsers, add_command, add_group
from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.health.config import NodeConfig
from trivet.node.specs import cache, search
from trivet.node.specs.host import SIZING_FILE
from trivet.node.specs.registry import enabled_services
from trivet.node.specs.service_spec import SettingValues
from trivet.node.specs.sizing import role_defaults, sizing

ROOT = Path("/")
RECORD = SIZING_FILE.default.relative_to("/")
RELOAD_SECONDS = 90.0


def add_commands(subparsers: Subparsers) -> None:
    commands = add_group(subparsers, "sizing", "configure the services for this machine's size")
    add_command(commands, "apply", run_apply, "rewrite size-dependent settings; services read them when they start")


def run_apply(_args: argparse.Namespace, config: Config) -> Response:
    if not _follows_formulas(_read_record()):
        return {"changed": []}
    texts = resized_files(NodeConfig.from_mapping(config).terms, machine_size())
    digests = {}
    for path, text in texts.items():
        status = path.stat()
        digests[str(path), _sha256(path.read_bytes())] = _sha256(text.encode())
        replace_file(path, text, stat.S_IMODE(status.st_mode), owner=(status.st_uid, status.st_gid))
    if texts:
        drift.accept_rewritten(digests)
    if any(path.is_relative_to(ROOT / UNITS) for path in texts):
        run_command(["systemctl", "daemon-reload"], RELOAD_SECONDS)
    return {"changed": list(map(str, texts))}


def check_sized() -> None:
    """Raise AgentError unless the services are configured for this machine, and a boot can adapt them to another."""
    record = _read_record()
    if not _follows_formulas(record):
        raise AgentError("the inventory has its own trivet_sizing")
    if any(record["sizing"][name] != value for name, value in machine_size().items()):
        raise AgentError("the services are configured for another size")


def machine_size() -> dict[str, int]:
    """Return the same numbers as the action ``node_facts``."""
    memory_kib = int(Path("/proc/meminfo").read_text(encoding="ascii").partition("MemTotal:")[2].split()[0])
    return {"cpus": len(os.sched_getaffinity(0)), "memory_mib": memory_kib // 1024}


def resized_files(terms: SettingValues, size: Mapping[str, int]) -> dict[Path, str]:
    """Return the new text of each file that differs at this size.

    The record comes last, so that the next boot completes an interrupted run.
    """
    record = _read_record()
    resized = {**record, "sizing": sizing({**record["sizing"], **size})}
    if resized == record:
        return {}
    texts: dict[Path, str] = {}
    for old, new in zip(_settings(record, terms), _settings(resized, terms), strict=True):
        pattern = re.compile(rf"({old.prefix}){re.escape(str(old.value))}(?!\d)", re.MULTILINE)
        for path in ROOT.glob(old.files):
            before = texts.get(path) or path.read_bytes().decode()
            if (after := pattern.sub(rf"\g<1>{new.value}", before)) != before:
                texts[path] = after
    return texts | {ROOT / RECORD: json.dumps(resized, indent=4, sort_keys=True) + "\n"}


def _read_record() -> Any:
    return formats.NODE_SETTINGS.checked(json.loads((ROOT / RECORD).read_bytes()))


def _follows_formulas(record: Mapping[str, Any]) -> bool:
    try:
        return bool(sizing(record["sizing"]) == record["sizing"])
    except ValueError:
        return False


def _settings(record: Mapping[str, Any], terms: SettingValues) -> list[Setting]:
    variables = role_defaults(record["sizing"]) | record["fixed"]
    return list(settings(variables, terms[search.ENGINE], cache.SPEC.service in enabled_services(terms)))


def _sha256(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()
