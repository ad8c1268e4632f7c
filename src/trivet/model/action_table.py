# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of ``trivet`` commands that are offered over SSH, in the console, and in the REST API."""

from __future__ import annotations

from collections.abc import Mapping

from trivet.model.action import FLAG, SHOWN, VALUE, Argument, Form, Trait, Verb
from trivet.model.roles import ADMIN, CONTRIBUTOR, OPERATOR, VIEWER
from trivet.model.size import SIZES
from trivet.user_input import VARIABLE_NAME

BRANCH, MERGE, ROLLBACK, RECOVER = "branch", "environment merge", "rollback", "recover"
"""Actions that other modules refer to."""

_YES = ("--yes",)
_LINES = {**SHOWN, "--lines": VALUE, "-n": VALUE, "--follow": FLAG, "-f": FLAG}
_RELATIONSHIP = {"--relationship": VALUE, "-r": VALUE}
_PATH = r"(?![-/])(?!(.*/)?\.\.(/|$))[^\x00-\x1f\x7f-\x9f]+"
"""Any relative path without ``..``, control characters or a leading dash."""
_VARIABLE = Argument("name", "Name", "NAME, env:NAME, php:NAME or build:NAME.", pattern=VARIABLE_NAME)
_NODE = Argument("node", "Node", "Leave empty for all nodes.", "--node", required=False, among="nodes")
_BACKUP = Argument("backup", "Backup", "Leave empty for the latest.", "--backup", required=False, among="backups")
_RESTORED = (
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


def _of_cluster(role: str, form: Form, added: tuple[str, ...] = _YES) -> Verb:
    return Verb(role, added=added, cluster=True, form=form)


def _rotation(slug: str, title: str, summary: str, takes: Trait, *arguments: Argument) -> Verb:
    return _of_cluster(OPERATOR, Form(slug, title, summary, takes, arguments, "changes", planned=True))


VERBS: Mapping[str, Verb] = {
    "environment list": Verb(VIEWER, branch=False),
    "environment info": Verb(VIEWER),
    "environment url": Verb(VIEWER, {}),
    "environment snapshot list": Verb(VIEWER),
    "activity list": Verb(VIEWER, {**SHOWN, "--limit": VALUE}),
    "activity log": Verb(VIEWER),
    BRANCH: Verb(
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
    "environment activate": Verb(
        CONTRIBUTOR,
        from_parent=True,
        form=Form("activate", "Activate", "Recreate its containers with its parent's data.", Trait.INACTIVE),
    ),
    MERGE: Verb(
        CONTRIBUTOR,
        form=Form(
            "merge",
            "Merge",
            "Merge its code into another branch, and deploy that branch.",
            Trait.GIT,
            (Argument("target", "Into", among="branches"),),
            planned=True,
        ),
    ),
    "environment redeploy": Verb(
        CONTRIBUTOR,
        form=Form("redeploy", "Redeploy", "Run its hooks again with the current variables.", Trait.ACTIVE),
    ),
    "environment sync": Verb(
        CONTRIBUTOR,
        added=_YES,
        from_parent=True,
        form=Form(
            "sync",
            "Sync",
            "Merge its parent's code, or replace all its data with its parent's.",
            Trait.CHILD,
            (Argument("what", "What", choices=("code", "data")),),
            typed=True,
        ),
    ),
    "environment snapshot create": Verb(
        CONTRIBUTOR,
        form=Form(
            "snapshot",
            "Take a snapshot",
            "Save all its current data under a name.",
            Trait.ACTIVE,
            (
                Argument(
                    "name", "Name", "Lower-case letters, digits, dashes.", pattern="[a-z0-9][a-z0-9-]*", longest=30
                ),
            ),
            "snapshots",
        ),
    ),
    "environment snapshot restore": Verb(
        CONTRIBUTOR,
        added=_YES,
        form=Form(
            "restore-snapshot",
            "Restore a snapshot",
            "Replace all its data with a snapshot.",
            Trait.ACTIVE,
            (Argument("name", "Snapshot", among="snapshots"),),
            "snapshots",
            typed=True,
        ),
    ),
    "environment sleep": Verb(
        CONTRIBUTOR, {}, form=Form("sleep", "Pause", "Stop its containers until the next request.", Trait.AWAKE)
    ),
    "environment wake": Verb(CONTRIBUTOR, form=Form("wake", "Resume", "Start its containers.", Trait.ASLEEP)),
    "ssh": Verb(CONTRIBUTOR, {}, rest=True),
    "logs": Verb(CONTRIBUTOR, _LINES),
    "relationships": Verb(CONTRIBUTOR),
    "db sql": Verb(CONTRIBUTOR, _RELATIONSHIP, rest=True),
    "db dump": Verb(CONTRIBUTOR, _RELATIONSHIP, added=("--file", "-")),
    "mount list": Verb(CONTRIBUTOR),
    "cron list": Verb(CONTRIBUTOR),
    "cron run": Verb(CONTRIBUTOR),
    "variable list": Verb(CONTRIBUTOR),
    "variable get": Verb(CONTRIBUTOR),
    "variable set": Verb(
        ADMIN,
        {**SHOWN, "--sensitive": FLAG},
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
    "variable delete": Verb(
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
    "environment deactivate": Verb(
        ADMIN,
        {},
        added=_YES,
        form=Form("deactivate", "Deactivate", "Remove its containers with all their data.", Trait.ACTIVE, typed=True),
    ),
    "environment delete": Verb(
        ADMIN,
        {},
        added=_YES,
        form=Form(
            "delete", "Delete", "Remove it with all its data. The branch stays in Git.", Trait.BRANCH, typed=True
        ),
    ),
    "redeploy": _of_cluster(
        CONTRIBUTOR,
        Form("redeploy", "Redeploy", "Deploy the active release again.", Trait.CLUSTER, planned=True),
    ),
    ROLLBACK: _of_cluster(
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
    "profile": _of_cluster(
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
    "backup create": _of_cluster(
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
    "backup verify": _of_cluster(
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
    "restore": _of_cluster(
        OPERATOR,
        Form(
            "restore",
            "Restore",
            "Restore a database, shared files or everything from a backup.",
            Trait.BACKUPS,
            _RESTORED,
            "backups",
            planned=True,
            typed=True,
        ),
    ),
    "upscale": _rotation(
        "upscale",
        "Upscale",
        "Resize the nodes one at a time.",
        Trait.MACHINES,
        Argument("size", "Size", "Total CPUs of the three nodes.", "--size", choices=tuple(SIZES)),
    ),
    "restart": _of_cluster(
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
    "patch": _rotation("patch", "Patch", "Upgrade packages, one node at a time.", Trait.MACHINES, _NODE),
    "rotation resume": _rotation("resume", "Resume", "Continue the unfinished rollout.", Trait.UNFINISHED),
    "rotation abort": _rotation("abort", "Abort", "End the unfinished rollout at a safe point.", Trait.UNFINISHED),
    "rotation rollback": _rotation("take-back", "Roll back resize", "Undo the unfinished resize.", Trait.UNFINISHED),
    RECOVER: _of_cluster(
        OPERATOR,
        Form(
            "recover",
            "Recover",
            "Run the agents' repairs now.",
            Trait.CLUSTER,
            page="changes",
            planned=True,
        ),
        added=(),
    ),
}
"""Actions by command name."""

FORMS: Mapping[str, Form] = {name: verb.form for name, verb in VERBS.items() if verb.form}
