# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin for ``trivet.commerce.node_facts``.

It avoids ``set_fact``, whose values carry origin metadata. Ansible reprocesses a host's facts for every task and every
access to ``hostvars``, and that metadata dominates the cost (docs/internals/ansible.md).
"""

from __future__ import annotations

import re
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible_collections.trivet.commerce.plugins.plugin_utils.on_node import ActionOnNode

OPTIONS = {"packages": {"type": "bool", "default": False}}
SCRIPT = r"""
. /etc/os-release
echo "system $ID ${VERSION_ID%%.*}"
echo "cores $(nproc)"
awk '/^MemTotal:/ {print "memory", int($2 / 1024)}' /proc/meminfo
ip -4 route show default | sed -n '1s/.* dev \([^ ]*\).*/interface \1/p'
"""
PACKAGES = r"""
dpkg-query --show --showformat='${db:Status-Status} package ${Package} ${Version}\n' | sed -n 's/^installed //p'
"""


class ActionModule(ActionOnNode):
    """Gather a node's facts with one shell script."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        result: dict[str, Any] = super().run(tmp, task_vars)
        _, arguments = self.validate_argument_spec(OPTIONS)
        script = SCRIPT + (PACKAGES if arguments["packages"] else "")
        self.add_drift_script(task_vars, script)
        process = self.run_script(script)
        output = str(process["stdout"])
        try:
            facts = _parse_facts(output)
        except MissingFact:
            raise AnsibleActionFail(f"cannot gather the node's facts: {process['stderr'].strip() or output}") from None
        if arguments["packages"]:
            facts["packages"] = dict(re.findall(r"(?m)^package (\S+) (\S+)\r?$", output))
        return {**result, "changed": False, "ansible_facts": facts}


class MissingFact(Exception):
    """The script's output lacks a required fact."""


def _match_line(pattern: str, output: str) -> re.Match[str]:
    """Return the match for a whole output line, or raise MissingFact."""
    if match := re.search(rf"(?m)^{pattern}\r?$", output):
        return match
    raise MissingFact(pattern)


def _parse_facts(output: str) -> dict[str, Any]:
    """Parse the script's output, raising MissingFact if a required fact is absent."""
    system = _match_line(r"system (\S+) (\S*)", output)
    cores = _match_line(r"cores (\d+)", output)
    memory = _match_line(r"memory (\d+)", output)
    interface = re.search(r"(?m)^interface (\S+)\r?$", output)
    return {
        "ansible_distribution": system.group(1).capitalize(),
        "ansible_distribution_major_version": system.group(2),
        "ansible_processor_nproc": int(cores.group(1)),
        "ansible_memtotal_mb": int(memory.group(1)),
        # Empty on a node without a default route.
        "ansible_default_ipv4": {"interface": interface.group(1)} if interface else {},
    }
