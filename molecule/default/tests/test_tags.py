# SPDX-License-Identifier: GPL-3.0-or-later
"""Converge a single role."""

from __future__ import annotations

from testinfra.host import Host

from tests.failures.commands import trivet
from trivet.machines.lab import LabState

FILES = {"haproxy": "/etc/haproxy/haproxy.cfg", "nginx": "/etc/nginx/nginx.conf"}


def test_converge_with_a_tag_repairs_only_that_role(lab: LabState, nodes: list[Host]) -> None:
    for path in FILES.values():
        nodes[0].check_output(f"echo '# by hand' >>{path}")
    for tag, left in (("haproxy", ["nginx"]), ("nginx", [])):
        trivet("converge", lab.name, "--tags", tag)
        assert [role for role, path in FILES.items() if nodes[0].file(path).contains("^# by hand")] == left
