# SPDX-License-Identifier: GPL-3.0-or-later
"""The role rabbitmq starts one broker while the others are running."""

from __future__ import annotations

import os

import yaml

from trivet.machines.ansible import run_playbook

AGENT = """#!/bin/sh
cd "$(dirname "$0")"
echo "$2" >>calls
case $2 in
  state) mkdir stopped 2>/dev/null && echo '{"settled": false}' || echo '{"settled": true}' ;;
  start) echo '{"outcome": "joined"}' ;;
esac
"""


def test_starts_only_the_stopped_broker(tmp_path, monkeypatch):
    for name, text in {"trivet-agent": AGENT, "systemctl": "#!/bin/sh\n"}.items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    hosts = {f"node-{number}": {"ansible_connection": "local"} for number in (1, 2, 3)}
    task = {"include_role": {"name": "trivet.commerce.rabbitmq", "tasks_from": "start"}}
    play = {"hosts": "all", "gather_facts": False, "vars": {"rabbitmq_enabled": True}, "tasks": [task]}
    (playbook := tmp_path / "start.yml").write_text(yaml.safe_dump([play]))
    run_playbook({"all": {"children": {"trivet_nodes": {"hosts": hosts}}}}, str(playbook))
    assert (tmp_path / "calls").read_text().split() == ["state", "state", "state", "start", "settle"]
