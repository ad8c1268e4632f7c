# SPDX-License-Identifier: GPL-3.0-or-later
"""Earlier spellings of commands. They still work, but the help does not list them."""

DEPRECATED_COMMANDS = {
    "autoscale": "web autoscale",
    "branch": "environment create",
    "build": "release build",
    "chaos": "test chaos",
    "clean": "lock clean",
    "environment sleep": "environment pause",
    "environment wake": "environment resume",
    "errors": "debug errors",
    "events": "activity events",
    "exclusive": "lock run",
    "patch": "node patch",
    "probe": "test probe",
    "profile": "debug profile",
    "releases": "release list",
    "replace": "node replace",
    "restart": "node restart",
    "rotation": "rollout",
    "runs": "activity runs",
    "scale-in": "web scale-in",
    "scale-out": "web scale-out",
    "trace": "debug trace",
    "upgrade": "node upgrade",
    "alert test": "test alert",
    "mail test": "test mail",
}
"""Maps each deprecated command to its current spelling."""


def current_spelling(command: str) -> str:
    """Replace a deprecated command with its current spelling, in a command line without the leading ``trivet``."""
    for deprecated, current in DEPRECATED_COMMANDS.items():
        if f"{command} ".startswith(f"{deprecated} "):
            return current + command.removeprefix(deprecated)
    return command
