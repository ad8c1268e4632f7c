# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin for ``trivet.commerce.unit``."""

from __future__ import annotations

import shlex
from typing import Any

from ansible_collections.trivet.commerce.plugins.plugin_utils.on_node import ActionOnNode

STATES = ["started", "stopped", "restarted", "reloaded"]
OPTIONS = {
    "name": {"type": "list", "elements": "str", "default": []},
    "state": {"type": "str", "choices": STATES},
    "enabled": {"type": "bool"},
    "daemon_reload": {"type": "bool", "default": False},
    "no_block": {"type": "bool", "default": False},
}
# Each function acts only if needed and prints what it did. A unit in transition is neither up nor down.
SHELL_FUNCTIONS = """\
set -e
act() {
    verb=$1 unit=$2
    shift 2
    case $verb in
        start|restart|reload)
            # An earlier run may have changed the unit's files and failed before reloading systemd.
            changed=$(systemctl show --property NeedDaemonReload --value -- "$unit")
            [ "$changed" != yes ] || $dry_run systemctl daemon-reload ;;
    esac
    if [ "$verb" = start ] && is_starting "$unit"; then
        join_start "$unit" "$@"
    else
        $dry_run systemctl "$verb" "$@" -- "$unit"
    fi
    echo "$verb $unit"
}
# A start in progress can fail for a cause that has been fixed since, such as a full disk. If systemd then restarts
# the unit, wait for that attempt. After a stop has cancelled the start, the unit must stay down.
join_start() {
    unit=$1
    shift
    if error=$($dry_run systemctl start "$@" -- "$unit" 2>&1); then return; fi
    is_starting "$unit" || { echo "$error" >&2; return 1; }
    systemctl start "$@" -- "$unit"
}
require_unit() {
    [ "$(systemctl show --property LoadState --value -- "$1")" != not-found ] || {
        echo "Unit $1 could not be found." >&2
        return 5
    }
}
is_up() { systemctl is-active --quiet -- "$1"; }
is_starting() { [ "$(systemctl is-active -- "$1")" = activating ]; }
is_down() { case $(systemctl is-active -- "$1") in inactive|failed|unknown) ;; *) false ;; esac; }
is_enabled() { systemctl is-enabled --quiet -- "$1" 2>/dev/null; }
enabled() { is_enabled "$1" || act enable "$1" --quiet; }
disabled() { if is_enabled "$1"; then act disable "$1" --quiet; fi; }
started() { is_up "$1" || act start "$@"; }
stopped() { is_down "$1" || act stop "$@"; }
restarted() { act restart "$@"; }
reloaded() { if is_up "$1"; then act reload "$@"; else act start "$@"; fi; }
"""


def build_script(arguments: dict[str, Any], check_mode: bool) -> str:
    """Return a shell script that prints one line per change that it makes, or would make in check mode."""
    calls: list[list[str]] = []
    if arguments["daemon_reload"] and not check_mode:
        calls.append(["systemctl", "daemon-reload"])
    options = ["--no-block"] if arguments["no_block"] else []
    for name in arguments["name"]:
        # In check mode, the unit's package may not be installed yet.
        if not check_mode:
            calls.append(["require_unit", name])
        if arguments["enabled"] is not None:
            calls.append(["enabled" if arguments["enabled"] else "disabled", name])
        if arguments["state"] is not None:
            calls.append([arguments["state"], name, *options])
    return "\n".join([f"dry_run={':' if check_mode else ''}", SHELL_FUNCTIONS, *map(shlex.join, calls)])


class ActionModule(ActionOnNode):
    """Manage systemd units with one shell script on the node."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        result: dict[str, Any] = super().run(tmp, task_vars)
        _, arguments = self.validate_argument_spec(OPTIONS)
        kinds = [] if arguments["state"] is None else ["inactive" if arguments["state"] == "stopped" else "active"]
        kinds += [] if arguments["enabled"] is None else ["enabled" if arguments["enabled"] else "disabled"]
        self.add_drift_checks(task_vars, [{"kind": kind, "name": name} for name in arguments["name"] for kind in kinds])
        process = self.run_script(build_script(arguments, self._task.check_mode))
        result.update(changed=bool(process["stdout_lines"]), done=process["stdout_lines"])
        if process["rc"] != 0:
            message = process["stderr"].strip() or f"systemctl failed with exit code {process['rc']}"
            result.update(failed=True, msg=message)
        return result
