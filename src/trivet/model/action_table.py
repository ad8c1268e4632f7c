# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of ``trivet`` commands that are offered over SSH, in the console, and in the REST API."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from trivet.model.action import DEFAULT_PATTERN, FLAG, OUTPUT_OPTIONS, VALUE, Action, Argument, Form, Trait
from trivet.model.roles import ADMIN, CONTRIBUTOR, OPERATOR, VIEWER
from trivet.model.size import SIZES
from trivet.user_input import VARIABLE_NAME

BRANCH, MERGE, ROLLBACK, RECOVER = "branch", "environment merge", "rollback", "recover"
"""The keys of ``ACTIONS`` that other modules refer to."""
GUARD_PAGE = "guard"

_YES = ("--yes",)
_TO_STDOUT = ("--file", "-")
_LOG_OPTIONS = {
    **OUTPUT_OPTIONS,
    **dict.fromkeys(("--lines", "-n", "--since", "--grep"), VALUE),
    **dict.fromkeys(("--follow", "-f"), FLAG),
}
_RELATIONSHIP = {"--relationship": VALUE, "-r": VALUE}
_PATH = r"(?![-/])(?!(.*/)?\.\.(/|$))[^\x00-\x1f\x7f-\x9f]+"
"""Matches any relative path without ``..``, control characters or a leading dash."""
_VARIABLE = Argument("name", "Name", "NAME, env:NAME, php:NAME or build:NAME.", pattern=VARIABLE_NAME)
_NODE = Argument("node", "Node", "Leave empty for all nodes.", "--node", required=False, among="nodes")
_BACKUP = Argument("backup", "Backup", "Leave empty for the latest.", "--backup", required=False, among="backups")
_RESTORE_ARGUMENTS = (
    _BACKUP,
    Argument(
        "to",
        "Point in time",
        "In UTC, such as 2026-11-30 14:03:20; or latest.",
        "--to",
        required=False,
        pattern=r"[0-9A-Za-z][0-9A-Za-z :.+-]*",
    ),
    Argument("database", "Database", "The name of the database.", "--database", required=False),
    Argument("files", "Or shared files", "A path in the shared directory.", "--files", required=False, pattern=_PATH),
    Argument("everything", "Or everything", "After a total loss.", "--everything", required=False, flag=True),
    Argument("into", "Into", "A new database or path, to keep the live data.", "--into", required=False, pattern=_PATH),
)

_LINE = r"[^\x00-\x1f\x7f-\x9f]+"
"""Matches one line of text. The guard's commands validate it further."""
_NETWORKS_HELP = "Addresses or networks, separated by commas."
_NETWORKS = Argument("networks", "Networks", _NETWORKS_HELP, pattern=_LINE, longest=4000)
_ALLOW = replace(_NETWORKS, name="allow", label="Allowed networks", option="--allow")
_GUARDED_PATH = Argument("path", "Path", "Such as /rest/V1/customers. * stands for any text.", "--path", pattern=_LINE)
_RULE = Argument("rule", "Rule", "Its ID, such as block-4.")
_FOR = Argument("for", "Expire after", "Such as 2h or 7d.", "--for", required=False, pattern=_LINE)
_REASON = Argument("reason", "Reason", "A note for the list of rules.", "--reason", required=False, pattern=_LINE)
_WATCH = Argument("watch", "Only count the requests", "", "--watch", required=False, flag=True)
_ENFORCE = Argument("enforce", "Enforce", "Otherwise it only counts requests.", "--enforce", required=False, flag=True)
_FORCE = Argument("force", "Force", "Even if it blocks ordinary customers.", "--force", required=False, flag=True)


def _cluster_action(role: str, form: Form, added: tuple[str, ...] = _YES) -> Action:
    return Action(role, added=added, cluster=True, form=form)


def _rollout_action(slug: str, title: str, summary: str, precondition: Trait, *arguments: Argument) -> Action:
    return _cluster_action(OPERATOR, Form(slug, title, summary, precondition, arguments, "changes", planned=True))


def _guard_action(verb: str, title: str, summary: str, *arguments: Argument, planned: bool = True) -> dict[str, Action]:
    """The role is admin, because an operator's action may have to wait for a second operator."""
    form = Form(f"guard-{verb}", title, summary, Trait.CLUSTER, arguments, GUARD_PAGE, planned)
    return {f"guard {verb}": _cluster_action(ADMIN, form, _YES if planned else ())}


ACTIONS: Mapping[str, Action] = {
    "environment list": Action(VIEWER, branch=False),
    "environment info": Action(VIEWER),
    "environment url": Action(VIEWER, {}),
    "environment snapshot list": Action(VIEWER),
    "environment preview list": Action(VIEWER, branch=False),
    "activity list": Action(VIEWER, {**OUTPUT_OPTIONS, "--limit": VALUE}),
    "activity log": Action(VIEWER),
    BRANCH: Action(
        CONTRIBUTOR,
        form=Form(
            "branch",
            "Branch",
            "Create a new environment with the code and data of this one.",
            Trait.ACTIVE,
            (
                Argument(
                    "name", "Name of the new branch", "A Git branch name, such as feature/checkout.", pattern=r"\S+"
                ),
            ),
        ),
    ),
    "environment activate": Action(
        CONTRIBUTOR,
        from_parent=True,
        form=Form("activate", "Activate", "Recreate the environment with its parent's data.", Trait.INACTIVE),
    ),
    MERGE: Action(
        CONTRIBUTOR,
        form=Form(
            "merge",
            "Merge",
            "Merge this branch into another one, and deploy the result.",
            Trait.GIT,
            (Argument("target", "Into", among="branches"),),
            planned=True,
        ),
    ),
    "environment redeploy": Action(
        CONTRIBUTOR,
        form=Form(
            "redeploy", "Redeploy", "Run the environment's hooks again with the current variables.", Trait.ACTIVE
        ),
    ),
    "environment sync": Action(
        CONTRIBUTOR,
        added=_YES,
        from_parent=True,
        form=Form(
            "sync",
            "Sync",
            "Merge the parent's code, or replace all of this environment's data with the parent's.",
            Trait.CHILD,
            (Argument("what", "What", choices=("code", "data")),),
            typed=True,
        ),
    ),
    "environment snapshot create": Action(
        CONTRIBUTOR,
        form=Form(
            "snapshot",
            "Take a snapshot",
            "Save all of the environment's data as a named snapshot.",
            Trait.ACTIVE,
            (
                Argument(
                    "name", "Name", "Lower-case letters, digits, dashes.", pattern="[a-z0-9][a-z0-9-]*", longest=30
                ),
            ),
            "snapshots",
        ),
    ),
    "environment snapshot restore": Action(
        CONTRIBUTOR,
        added=_YES,
        form=Form(
            "restore-snapshot",
            "Restore a snapshot",
            "Replace all of the environment's data with a snapshot.",
            Trait.ACTIVE,
            (Argument("name", "Snapshot", among="snapshots"),),
            "snapshots",
            typed=True,
        ),
    ),
    "environment sleep": Action(
        CONTRIBUTOR, {}, form=Form("sleep", "Pause", "Stop the environment until the next request.", Trait.AWAKE)
    ),
    "environment wake": Action(CONTRIBUTOR, form=Form("wake", "Resume", "Start the environment.", Trait.ASLEEP)),
    "ssh": Action(CONTRIBUTOR, {}, rest=True),
    "logs": Action(CONTRIBUTOR, _LOG_OPTIONS),
    "relationships": Action(CONTRIBUTOR),
    "tunnel": Action(
        CONTRIBUTOR, {"--write": FLAG, "--application": VALUE}, added=("--stdio",), admin_options=("--write",)
    ),
    "db sql": Action(CONTRIBUTOR, _RELATIONSHIP, rest=True),
    "db dump": Action(CONTRIBUTOR, _RELATIONSHIP, added=_TO_STDOUT),
    "export db": Action(CONTRIBUTOR, {}, added=_TO_STDOUT),
    "export media": Action(CONTRIBUTOR, {"--mount": VALUE}, added=_TO_STDOUT),
    "export refresh": Action(CONTRIBUTOR),
    "mount list": Action(CONTRIBUTOR),
    "cron list": Action(CONTRIBUTOR),
    "cron run": Action(CONTRIBUTOR),
    "variable list": Action(CONTRIBUTOR),
    "variable get": Action(CONTRIBUTOR),
    "variable set": Action(
        ADMIN,
        {**OUTPUT_OPTIONS, "--sensitive": FLAG},
        form=Form(
            "set-variable",
            "Set a variable",
            "Takes effect at the next deploy.",
            Trait.VARIABLES,
            (
                _VARIABLE,
                Argument("value", "Value", required=False, longest=32768, piped=True),
                Argument(
                    "sensitive", "Sensitive", "Never display the value.", "--sensitive", required=False, flag=True
                ),
            ),
            "variables",
        ),
    ),
    "variable delete": Action(
        ADMIN,
        form=Form(
            "delete-variable",
            "Delete a variable",
            "Takes effect at the next deploy.",
            Trait.VARIABLES,
            (_VARIABLE,),
            "variables",
        ),
    ),
    "environment preview approve": Action(ADMIN),
    "environment deactivate": Action(
        ADMIN,
        {},
        added=_YES,
        form=Form(
            "deactivate",
            "Deactivate",
            "Remove the environment's containers and all their data.",
            Trait.ACTIVE,
            typed=True,
        ),
    ),
    "environment delete": Action(
        ADMIN,
        {},
        added=_YES,
        form=Form(
            "delete",
            "Delete",
            "Remove the environment with all its data. The branch stays in Git.",
            Trait.BRANCH,
            typed=True,
        ),
    ),
    "redeploy": _cluster_action(
        CONTRIBUTOR,
        Form("redeploy", "Redeploy", "Deploy the active release again.", Trait.CLUSTER, planned=True),
    ),
    ROLLBACK: _cluster_action(
        CONTRIBUTOR,
        Form(
            "rollback",
            "Roll back",
            "Activate an earlier release. The database is not changed.",
            Trait.CLUSTER,
            (Argument("instance", "Release", among="instances"),),
            planned=True,
        ),
    ),
    "profile": _cluster_action(
        CONTRIBUTOR,
        Form(
            "profile",
            "Profile a page",
            "Request a page once as a guest, bypassing all caches, and see where PHP spends its time.",
            Trait.METRICS,
            (Argument("url", "Page", "A path, such as /sale.html.", pattern=r"(/|https?://)\S*", longest=2000),),
            "performance",
        ),
        added=(),
    ),
    "backup create": _cluster_action(
        ADMIN,
        Form(
            "backup",
            "Back up now",
            "Create a backup while the shop stays online.",
            Trait.BACKUPS,
            (Argument("keep", "Keep permanently as", "Such as before-the-sale.", "--keep", required=False),),
            "backups",
        ),
        added=(),
    ),
    "backup verify": _cluster_action(
        ADMIN,
        Form(
            "verify",
            "Verify latest backup",
            "Restore the latest backup in a container, and check it.",
            Trait.BACKUPS,
            page="backups",
        ),
        added=(),
    ),
    "restore": _cluster_action(
        OPERATOR,
        Form(
            "restore",
            "Restore",
            "Restore a database, shared files or everything from a backup.",
            Trait.BACKUPS,
            _RESTORE_ARGUMENTS,
            "backups",
            planned=True,
            typed=True,
        ),
    ),
    "upscale": _rollout_action(
        "upscale",
        "Upscale",
        "Resize the nodes one at a time.",
        Trait.MACHINES,
        Argument("size", "Size", "Total CPUs of the three nodes.", "--size", choices=tuple(SIZES)),
    ),
    "restart": _cluster_action(
        OPERATOR,
        Form(
            "restart",
            "Restart",
            "Restart all services, one node at a time.",
            Trait.MACHINES,
            (_NODE, Argument("reboot", "Also reboot the machines", "", "--reboot", required=False, flag=True)),
            "changes",
            planned=True,
        ),
        added=("--all", *_YES),
    ),
    "patch": _rollout_action("patch", "Patch", "Upgrade packages, one node at a time.", Trait.MACHINES, _NODE),
    "rotation resume": _rollout_action("resume", "Resume", "Continue the unfinished rollout.", Trait.UNFINISHED),
    "rotation abort": _rollout_action(
        "abort", "Abort", "End the unfinished rollout at a safe point.", Trait.UNFINISHED
    ),
    "rotation rollback": _rollout_action(
        "take-back", "Roll back resize", "Undo the unfinished resize.", Trait.UNFINISHED
    ),
    RECOVER: _cluster_action(
        OPERATOR,
        Form("recover", "Recover", "Run the agents' repairs now.", Trait.CLUSTER, page="changes", planned=True),
        added=(),
    ),
    **_guard_action(
        "block",
        "Block",
        "Answer 403 to networks, or to a user agent.",
        replace(_NETWORKS, required=False),
        Argument("agent", "User agent", "Any part of it.", "--agent", required=False, pattern=_LINE),
        *(_FOR, _REASON, _WATCH, _FORCE),
    ),
    **_guard_action(
        "trust",
        "Trust",
        "Exempt networks from blocks, limits and the password.",
        *(_NETWORKS, _FOR, _REASON),
        planned=False,
    ),
    **_guard_action(
        "deny",
        "Deny a path",
        "Answer 403 to everybody for a path and those below it.",
        _GUARDED_PATH,
        Argument("method", "Methods", "Such as POST,PUT. Empty for all.", "--method", required=False, pattern=_LINE),
        *(_FOR, _REASON, _WATCH, _FORCE),
    ),
    **_guard_action(
        "limit",
        "Set a limit",
        "Answer 429 to requests above a rate.",
        Argument("name", "Limit", choices=("payment", "login", "filter", "bots", "anonymous")),
        Argument("rate", "Rate", "Such as 10/10m. Leave empty to keep it.", required=False, pattern=_LINE),
        *(_FOR, _ENFORCE),
    ),
    **_guard_action("bots", "Limit bots", "Set the limits bots, filter and anonymous together.", _FOR, _ENFORCE),
    **_guard_action(
        "admin",
        "Restrict the admin panel",
        "Allow only these networks to the admin panel. This replaces the list.",
        _ALLOW,
        replace(_GUARDED_PATH, help="An admin path that env.php does not name.", required=False),
        *(_FOR, _WATCH, _FORCE),
    ),
    **_guard_action(
        "password",
        "Require a password",
        "Require a password for the whole site. This ends all earlier logins.",
        Argument("password", "Password", "One line.", piped=True),
        replace(_GUARDED_PATH, name="except", label="Except for the path", option="--except", required=False),
        *(_FOR, _WATCH),
    ),
    **_guard_action(
        "maintenance",
        "Show the maintenance page",
        "Answer 503 to everybody but the allowed networks, until the rule expires or is removed.",
        *(replace(_ALLOW, required=False), _FOR, _WATCH),
    ),
    **_guard_action(
        "enforce",
        "Enforce a rule",
        "Let a rule that only counts refuse requests.",
        replace(_RULE, help="The ID of a rule that only counts.", pattern=f"(?!(?i:trust)){DEFAULT_PATTERN}"),
        *(_FOR, _FORCE),
    ),
    **_guard_action(
        "remove", "Remove a rule", "A limit returns to its default, and only counts.", _RULE, planned=False
    ),
    **_guard_action("undo", "Undo", "Return to the rules before the last change.", planned=False),
}
"""Actions by command name."""

FORMS: Mapping[str, Form] = {name: verb.form for name, verb in ACTIONS.items() if verb.form}
