# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the action plugins, using the local shell and Python as the node, and a fake systemctl."""

from __future__ import annotations

import grp
import importlib
import json
import os
import pwd
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unittest.mock import MagicMock

import pytest
import yaml
from ansible.errors import AnsibleActionFail, AnsibleError
from ansible.plugins.loader import init_plugin_loader

from trivet.paths import collections_path

# Each unit is a file that contains its state. An enabled unit also has a .enabled file.
# Each line of a .failures file makes one start fail, and is the unit's state afterwards.
SYSTEMCTL = """\
#!/bin/sh
echo "$*" >> "$UNITS/calls"
for unit; do :; done
case "$*" in
  *daemon-reload*) ;;
  show*) case "$unit" in missing*) echo not-found ;; *) echo loaded ;; esac ;;
  *is-active*) state=$(cat "$UNITS/$unit" 2>/dev/null || echo inactive)
    case "$*" in *--quiet*) ;; *) echo "$state" ;; esac
    [ "$state" = active ] ;;
  *is-enabled*) [ -e "$UNITS/$unit.enabled" ] ;;
  *enable*) touch "$UNITS/$unit.enabled" ;;
  *disable*) rm "$UNITS/$unit.enabled" ;;
  stop*) echo inactive > "$UNITS/$unit" ;;
  *) [ "$unit" != broken ] || { echo "Job for broken failed." >&2; exit 1; }
    if [ -s "$UNITS/$unit.failures" ]; then
      head -n 1 "$UNITS/$unit.failures" > "$UNITS/$unit"; sed -i 1d "$UNITS/$unit.failures"
      echo "Job for $unit failed." >&2; exit 1
    fi
    echo active > "$UNITS/$unit" ;;
esac
"""

Act = Callable[..., dict[str, Any]]


@pytest.fixture(scope="module", autouse=True)
def _loader() -> None:
    init_plugin_loader(collections_path().split(":"))


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a directory that is first on PATH and holds the fake units."""
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("UNITS", str(tmp_path))
    program(tmp_path, "systemctl", SYSTEMCTL)
    return tmp_path


def program(folder: Path, name: str, text: str) -> None:
    path = folder / name
    path.write_text(text)
    path.chmod(0o755)


def act(action_name: str, /, check_mode: bool = False, **arguments: Any) -> dict[str, Any]:
    """Run an action plugin the way Ansible does."""
    module = importlib.import_module(f"ansible_collections.trivet.commerce.plugins.action.{action_name}")
    task = MagicMock(args=arguments, check_mode=check_mode, diff=False, async_val=0)
    action = module.ActionModule(task, MagicMock(), MagicMock(), MagicMock(), MagicMock(), MagicMock())

    def here(text: str, in_data: bytes) -> dict[str, Any]:
        # Simulate a login shell that prints a banner.
        login = f"echo Welcome; {text} && sleep 0"
        process = subprocess.run(["/bin/sh", "-c", login], input=in_data, capture_output=True, check=False)
        out, err = process.stdout.decode(), process.stderr.decode()
        return {
            "rc": process.returncode,
            "stdout": out,
            "stdout_lines": out.splitlines(),
            "stderr": err,
            "stderr_lines": err.splitlines(),
        }

    action._low_level_execute_command = here
    result: dict[str, Any] = action.run(task_vars={})
    return result


def calls(folder: Path) -> list[str]:
    """Return the systemctl calls that change state."""
    path = folder / "calls"
    lines = path.read_text().splitlines() if path.exists() else []
    return [line for line in lines if line.split()[0] not in ("is-active", "is-enabled", "show")]


# --------------------------------------------------------------------------------------------------------- command


def test_command_arguments_are_not_shell_expanded() -> None:
    result = act("command", cmd="printf '%s|' 'a b' $HOME ;")
    assert (result["stdout"], result["rc"], result["changed"]) == ("a b|$HOME|;|", 0, True)
    assert act("command", argv=["printf", "%s|", "$(date)"])["stdout_lines"] == ["$(date)|"]


def test_script_runs_in_a_shell() -> None:
    assert act("command", script="for n in 1 2; do echo $n; done")["stdout_lines"] == ["1", "2"]


def test_command_reads_only_the_given_stdin() -> None:
    assert act("command", cmd="cat", stdin="SELECT 1;\nSELECT 2;\n")["stdout"] == "SELECT 1;\nSELECT 2;"
    assert act("command", cmd="cat")["stdout"] == ""


def test_failed_command_reports_its_exit_code_and_output() -> None:
    result = act("command", script="echo why >&2; exit 3")
    assert (result["failed"], result["rc"], result["stderr"], result["msg"]) == (True, 3, "why", "exit code 3")
    assert act("command", script="echo why; exit 3")["msg"] == "exit code 3: why"


def test_exit_code_255_is_reported_as_254() -> None:
    assert act("command", script="exit 255")["rc"] == 254
    assert act("command", script="cat >/dev/null; exit 255", stdin="x")["rc"] == 254


def test_command_is_skipped_in_check_mode(tmp_path: Path) -> None:
    assert act("command", check_mode=True, argv=["touch", str(tmp_path / "x")])["skipped"]
    assert not (tmp_path / "x").exists()


@pytest.mark.parametrize("arguments", [{}, {"cmd": "a", "script": "b"}, {"cmd": "a", "chdir": "/"}])
def test_command_rejects_missing_conflicting_or_unknown_options(arguments: dict[str, str]) -> None:
    with pytest.raises(AnsibleError):
        act("command", **arguments)


# ------------------------------------------------------------------------------------------------------------ unit


def test_unit_applies_missing_changes_once_in_order(folder: Path) -> None:
    arguments = {"name": ["b", "a"], "state": "started", "enabled": True, "daemon_reload": True}
    first = act("unit", **arguments)
    assert (first["changed"], first["done"]) == (True, ["enable b", "start b", "enable a", "start a"])
    assert calls(folder) == [
        "daemon-reload",
        "enable --quiet -- b",
        "start -- b",
        "enable --quiet -- a",
        "start -- a",
    ]
    second = act("unit", **arguments)
    assert (second["changed"], second["done"], second.get("failed")) == (False, [], None)


def test_unit_check_mode_reports_without_changing(folder: Path) -> None:
    (folder / "up").write_text("active\n")
    (folder / "up.enabled").touch()
    result = act("unit", check_mode=True, name="up", state="stopped", enabled=False, daemon_reload=True)
    assert (result["changed"], result["done"]) == (True, ["disable up", "stop up"])
    assert calls(folder) == []


@pytest.mark.parametrize(
    ("before", "state", "done"),
    [
        ("active", "started", []),
        ("activating", "started", ["start u"]),
        ("deactivating", "started", ["start u"]),
        ("failed", "started", ["start u"]),
        ("active", "stopped", ["stop u"]),
        ("activating", "stopped", ["stop u"]),
        ("deactivating", "stopped", ["stop u"]),
        ("failed", "stopped", []),
        ("inactive", "stopped", []),
        ("active", "restarted", ["restart u"]),
        ("active", "reloaded", ["reload u"]),
        ("inactive", "reloaded", ["start u"]),
    ],
)
def test_unit_in_transition_is_neither_started_nor_stopped(
    before: str, state: str, done: list[str], folder: Path
) -> None:
    (folder / "u").write_text(f"{before}\n")
    assert act("unit", name="u", state=state)["done"] == done


@pytest.mark.parametrize("arguments", [{"state": "stopped"}, {"state": "started"}, {"enabled": False}])
def test_missing_unit_fails_except_in_check_mode(arguments: dict[str, Any], folder: Path) -> None:
    result = act("unit", name="missing.service", **arguments)
    assert (result["failed"], result["msg"]) == (True, "Unit missing.service could not be found.")
    assert "failed" not in act("unit", check_mode=True, name="missing.service", **arguments)
    assert calls(folder) == []


def test_no_block_starts_a_unit_without_waiting(folder: Path) -> None:
    act("unit", name="u", state="started", no_block=True)
    assert calls(folder) == ["start --no-block -- u"]


@pytest.mark.parametrize(
    ("before", "after_failures", "starts", "fails"),
    [
        pytest.param("activating", ["activating"], 2, False, id="systemd's next attempt succeeds"),
        pytest.param("activating", ["activating"] * 3, 2, True, id="the next attempt fails too"),
        pytest.param("activating", ["deactivating"], 1, True, id="a stop cancels the start"),
        pytest.param("activating", ["failed"], 1, True, id="systemd does not restart it"),
        pytest.param("inactive", ["activating"], 1, True, id="the start is the task's own"),
    ],
)
def test_unit_waits_for_one_restart_if_an_earlier_start_fails(
    folder: Path, before: str, after_failures: list[str], starts: int, fails: bool
) -> None:
    (folder / "u").write_text(before)
    (folder / "u.failures").write_text("".join(f"{state}\n" for state in after_failures))
    result = act("unit", name="u", state="started")
    assert calls(folder) == ["start -- u"] * starts
    assert (result.get("failed", False), result["done"]) == (fails, [] if fails else ["start u"])
    assert not fails or result["msg"] == "Job for u failed."


def test_first_failing_unit_stops_the_task_with_the_systemd_error(folder: Path) -> None:
    result = act("unit", name=["broken", "later"], state="started")
    assert (result["failed"], result["msg"]) == (True, "Job for broken failed.")
    assert not (folder / "later").exists()


# ----------------------------------------------------------------------------------------------------------- files


MINE = {"owner": pwd.getpwuid(os.geteuid()).pw_name, "group": grp.getgrgid(os.getegid()).gr_name}


def test_files_are_applied_with_the_node_python(tmp_path: Path) -> None:
    path = tmp_path / "secret"
    arguments = {
        "files": [{"dest": str(path), "content": "pässword\n", "mode": "0600", **MINE}],
        "links": [{"path": str(tmp_path / "link"), "target": "secret"}],
    }
    assert act("files", check_mode=True, **arguments)["changed"]
    assert not path.exists()
    first, second = act("files", **arguments), act("files", **arguments)
    assert (first["changed_files"], second["changed"]) == ([str(path), str(tmp_path / "link")], False)
    assert path.read_text() == "pässword\n"
    assert path.stat().st_mode & 0o777 == 0o600


def test_failed_validation_reports_its_output(tmp_path: Path) -> None:
    entry = {"dest": str(tmp_path / "a"), "content": "x", "validate": "sh -c 'echo line 7; exit 1' %s", **MINE}
    result = act("files", files=[entry])
    assert result["failed"] and "nothing was changed" in result["msg"]
    assert result["detail"] == "line 7"


@pytest.mark.parametrize("entry", [{"dest": "/a"}, {"content": "x"}, {"dest": "/a", "content": "x", "mood": "0644"}])
def test_files_rejects_invalid_arguments(entry: dict[str, str]) -> None:
    with pytest.raises(AnsibleError):
        act("files", files=[entry])


def test_broken_node_python_reports_its_output(folder: Path) -> None:
    program(folder, "python3", "#!/bin/sh\necho no such interpreter >&2\nexit 126\n")
    with pytest.raises(AnsibleActionFail, match="exit code 126: no such interpreter"):
        act("files", absent=["/nonexistent"])


# ---------------------------------------------------------------------------------------------------- galera_state


def agent(folder: Path, response: dict[str, Any]) -> None:
    program(
        folder, "trivet-agent", f"#!/bin/sh\necho \"$*\" > {folder}/asked\ncat <<'EOF'\n{json.dumps(response)}\nEOF\n"
    )


def test_galera_state_returns_the_agent_report(folder: Path) -> None:
    agent(folder, {"node": "n1", "unit": "active", "synced": True})
    result = act("galera_state")
    assert (result["changed"], result["unit"], result["synced"]) == (False, "active", True)
    assert (folder / "asked").read_text() == "database report\n"


def test_missing_agent_fails_except_in_check_mode(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "/usr/bin:/bin")
    with pytest.raises(AnsibleActionFail, match="not installed"):
        act("galera_state")
    assert act("galera_state", check_mode=True)["synced"] is False


@pytest.mark.parametrize("response", [{"error": "no such key"}, {}])
def test_invalid_agent_response_fails(response: dict[str, str], folder: Path) -> None:
    agent(folder, response)
    with pytest.raises(AnsibleActionFail, match="database report"):
        act("galera_state")


def test_unsafe_galera_start_fails_with_the_evidence(folder: Path) -> None:
    agent(folder, {"outcome": "refused", "formation": None, "evidence": "TABLE", "reason": "why"})
    with pytest.raises(AnsibleActionFail, match=r"(?s)TABLE.*trivet recover"):
        act("galera_state", members={"n1": {}})
    agent(folder, {"outcome": "join", "formation": "join"})
    assert act("galera_state", members={"n1": {}})["formation"] == "join"
    assert (folder / "asked").read_text() == 'database elect {"n1": {}}\n'


# ------------------------------------------------------------------------------------------------- gluster_cluster

WANTED = {
    "address": "192.0.2.11",
    "nodes": ["192.0.2.11", "192.0.2.12"],
    "volume": "shared",
    "brick": "/srv/brick",
    "options": {"network.ping-timeout": 5, "performance.quick-read": False},
}
PEERS = "<peer><connected>1</connected><state>3</state><hostname>192.0.2.12</hostname></peer>"
VOLUME = """<volInfo><volumes><volume><status>1</status>
<bricks><brick><name>192.0.2.11:/srv/brick</name></brick><brick><name>192.0.2.12:/srv/brick</name></brick></bricks>
<options><option><name>network.ping-timeout</name><value>{timeout}</value></option>
<option><name>performance.quick-read</name><value>off</value></option></options></volume></volumes></volInfo>"""


def gluster(folder: Path, peers: str, volume: str) -> None:
    """Install a fake gluster that reports these peers and this volume, and accepts every change."""
    responses = {name: f"<cliOutput><opRet>0</opRet>{body}</cliOutput>" for name, body in (("p", peers), ("v", volume))}
    text = f"""\
#!/bin/sh
case "$*" in
  *"peer status"*) echo '{responses["p"]}' ;;
  *"volume info"*) echo '{responses["v"]}' ;;
  *) echo "$*" >> {folder}/changes; echo '<cliOutput><opRet>0</opRet></cliOutput>' ;;
esac
"""
    program(folder, "gluster", text)


def test_converged_gluster_cluster_is_unchanged(folder: Path) -> None:
    gluster(folder, PEERS, VOLUME.format(timeout=5))
    result = act("gluster_cluster", **WANTED)
    assert (result["changed"], result["actions"], result.get("failed")) == (False, [], None)
    assert not (folder / "changes").exists()


def test_gluster_drift_check_ignores_a_restart_of_glusterd(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    scripts = []
    module = importlib.import_module("ansible_collections.trivet.commerce.plugins.action.gluster_cluster")
    monkeypatch.setattr(module.ActionModule, "add_drift_script", lambda _self, _vars, text: scripts.append(text))
    gluster(folder, PEERS, VOLUME.format(timeout=5))
    act("gluster_cluster", **WANTED)

    def check(body: str) -> tuple[int, str]:
        program(folder, "gluster", f"#!/bin/sh\n{body}")
        process = subprocess.run(["/bin/sh", "-c", *scripts], capture_output=True, text=True, check=False)
        return process.returncode, process.stdout

    assert check("echo a: 1; echo b: 2") == check("echo b: 2; echo a: 1") != check("echo a: 1; echo b: 3")
    assert check("echo a: 1; echo nfs.disable: on") == check("echo a: 1") == (0, "a: 1\na: 1\n")
    assert check("echo a: 1; exit 1") == (1, "")


def test_only_changed_volume_options_are_set(folder: Path) -> None:
    gluster(folder, PEERS, VOLUME.format(timeout=42))
    assert act("gluster_cluster", check_mode=True, **WANTED)["changed"]
    assert not (folder / "changes").exists()
    assert act("gluster_cluster", **WANTED)["actions"] == ["volume set shared network.ping-timeout 5"]
    assert "volume set shared network.ping-timeout 5" in (folder / "changes").read_text()


def test_mismatched_bricks_fail(folder: Path) -> None:
    gluster(folder, PEERS, VOLUME.format(timeout=5).replace("192.0.2.12:", "192.0.2.13:"))
    result = act("gluster_cluster", **WANTED)
    assert result["failed"] and "a converge does not" in result["msg"]


ONE_BRICK = VOLUME.format(timeout=5).replace("<brick><name>192.0.2.12:/srv/brick</name></brick>", "")
GROWN = {**WANTED, "nodes": ["192.0.2.11", "192.0.2.12", "192.0.2.13"], "add_bricks": True, "force": True}


def test_bricks_are_added_together_and_only_on_request(folder: Path) -> None:
    gluster(folder, PEERS + PEERS.replace(".12", ".13"), ONE_BRICK)
    assert "a converge does not" in act("gluster_cluster", **{**GROWN, "add_bricks": False})["msg"]
    assert not (folder / "changes").exists()
    assert act("gluster_cluster", **GROWN)["actions"][-1:] == [
        "volume add-brick shared replica 3 192.0.2.12:/srv/brick 192.0.2.13:/srv/brick force"
    ]


def test_bricks_are_not_added_twice(folder: Path) -> None:
    gluster(folder, PEERS, VOLUME.format(timeout=5))
    result = act("gluster_cluster", **WANTED, add_bricks=True)
    assert (result["actions"], result.get("failed")) == ([], None)


def test_bricks_are_not_added_while_a_peer_is_disconnected(folder: Path) -> None:
    gluster(folder, PEERS + PEERS.replace(".12", ".13").replace("connected>1", "connected>0"), ONE_BRICK)
    result = act("gluster_cluster", **GROWN, timeout_seconds=0)
    assert result["msg"].endswith("members of the cluster: 192.0.2.13") and result["actions"] == []


def test_bricks_are_not_added_to_the_brick_of_another_node(folder: Path) -> None:
    gluster(folder, PEERS + PEERS.replace(".12", ".13"), ONE_BRICK.replace(".11:", ".12:"))
    result = act("gluster_cluster", **GROWN)
    assert result["failed"] and result["actions"] == []


def test_check_mode_plans_a_new_cluster_without_gluster_installed(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    for name in ("python3", "sh"):
        (tmp_path / name).symlink_to(f"/usr/bin/{name}")
    monkeypatch.setenv("PATH", str(tmp_path))
    assert act("gluster_cluster", check_mode=True, **WANTED)["actions"] == [
        "peer probe 192.0.2.12",
        "volume create shared replica 2 192.0.2.11:/srv/brick 192.0.2.12:/srv/brick",
        "volume set shared network.ping-timeout 5 performance.quick-read off",
        "volume start shared",
    ]
    assert act("gluster_cluster", **WANTED)["msg"] == "gluster is not installed"


# ------------------------------------------------------------------------------------------------------ node_facts


def test_node_facts_gathers_cores_memory_interface_and_packages(folder: Path) -> None:
    program(folder, "ip", "#!/bin/sh\necho 'default via 192.0.2.1 dev enp1s0 proto dhcp'\n")
    program(folder, "nproc", "#!/bin/sh\necho 6\n")
    listing = "installed package curl 7.88.1-10\ndeinstall package nano 7.2\n"
    program(folder, "dpkg-query", f"#!/bin/sh\nprintf '%b' {listing!r}\n")
    facts = act("node_facts", check_mode=True, packages=True)["ansible_facts"]
    assert facts["ansible_processor_nproc"] == 6
    assert facts["ansible_memtotal_mb"] > 0
    assert facts["ansible_default_ipv4"] == {"interface": "enp1s0"}
    assert facts["packages"] == {"curl": "7.88.1-10"}
    assert "packages" not in act("node_facts")["ansible_facts"]


def test_node_facts_fails_when_a_fact_is_missing(folder: Path) -> None:
    program(folder, "nproc", "#!/bin/sh\necho no cores here >&2\nexit 1\n")
    with pytest.raises(AnsibleActionFail, match=r"cannot gather the node's facts: .*no cores here"):
        act("node_facts")


# --------------------------------------------------------------------------------------------------- documentation


def documented(options: dict[str, Any]) -> dict[str, Any]:
    """Convert documented options to the shape of an argument spec."""
    shape = {}
    for name, option in options.items():
        attributes = {
            key: option[key] for key in ("type", "elements", "default", "required", "choices") if key in option
        }
        if "suboptions" in option:
            attributes["options"] = documented(option["suboptions"])
        shape[name] = attributes
    return shape


def validated(options: dict[str, Any]) -> dict[str, Any]:
    """Return an argument spec without the keys that are not documented."""
    shape = {name: {key: value for key, value in option.items() if key != "no_log"} for name, option in options.items()}
    for option in shape.values():
        if "options" in option:
            option["options"] = validated(option["options"])
    return shape


@pytest.mark.parametrize("name", ["command", "files", "galera_state", "gluster_cluster", "node_facts", "unit"])
def test_documented_options_match_the_argument_spec(name: str) -> None:
    plugins = "ansible_collections.trivet.commerce.plugins"
    documentation = importlib.import_module(f"{plugins}.modules.{name}").DOCUMENTATION
    action = importlib.import_module(f"{plugins}.action.{name}")
    assert documented(yaml.safe_load(documentation)["options"]) == validated(action.OPTIONS)
