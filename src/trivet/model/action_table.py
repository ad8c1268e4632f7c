# SPDX-License-Identifier: GPL-3.0-or-later
"""The one table of verbs: commands of ``trivet`` as SSH, buttons, REST and OpenAPI offer them. Pure."""

from __future__ import annotations

from collections.abc import Mapping

from trivet.model.action import FLAG, SHOWN, VALUE, Argument, Form, Trait, Verb
from trivet.model.roles import ADMIN, CONTRIBUTOR, OPERATOR, VIEWER
from trivet.model.size import SIZES
from trivet.user_input import VARIABLE_NAME

BRANCH, MERGE, ROLLBACK, RECOVER = "branch", "environment merge", "rollback", "recover"
"""Verbs that other modules name."""

_YES = ("--yes",)
_LINES = {**SHOWN, "--lines": VALUE, "-n": VALUE, "--follow": FLAG, "-f": FLAG}
_RELATIONSHIP = {"--relationship": VALUE, "-r": VALUE}
_PATH = r"(?![-/])(?!(.*/)?\.\.(/|$))[^\x00-\x1f\x7f-\x9f]+"
"""Any relative path without ``..``, control characters or a leading dash."""
_VARIABLE = Argument("name", "Name", "NAME, env:NAME, php:NAME or build:NAME.", pattern=VARIABLE_NAME)
_NODE = Argument("node", "Node", "Leave it empty for all.", "--node", required=False, among="nodes")
_BACKUP = Argument("backup", "Backup", "Leave it empty for the last.", "--backup", required=False, among="backups")
_RESTORED = (
    _BACKUP,
    Argument(
        "to",
        "Up to a moment",
        "In UTC, such as 2026-11-30 14:03:20; or latest.",
        "--to",
        required=False,
        pattern=r"[0-9A-Za-z][0-9A-Za-z :.+-]*",
    ),
    Argument("database", "A database", "Its name.", "--database", required=False),
    Argument("files", "Or shared files", "A path below the shared folder.", "--files", required=False, pattern=_PATH),
    Argument("everything", "Or everything", "After a total loss.", "--everything", required=False, flag=True),
    Argument("into", "Into", "A new database or path, beside what is live.", "--into", required=False, pattern=_PATH),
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
            "Make a new environment with the code and the data of this one.",
            Trait.ACTIVE,
            (Argument("name", "Name of the new branch", "As Git takes it, such as feature/checkout.", pattern=r"\S+"),),
        ),
    ),
    "environment activate": Verb(
        CONTRIBUTOR,
        from_parent=True,
        form=Form("activate", "Activate", "Make its containers anew, with the data of its parent.", Trait.INACTIVE),
    ),
    MERGE: Verb(
        CONTRIBUTOR,
        form=Form(
            "merge",
            "Merge",
            "Merge its code into another branch, which is deployed as by a push.",
            Trait.GIT,
            (Argument("target", "Into", among="branches"),),
            planned=True,
        ),
    ),
    "environment redeploy": Verb(
        CONTRIBUTOR,
        form=Form("redeploy", "Redeploy", "Run its hooks again, with the variables as they are now.", Trait.ACTIVE),
    ),
    "environment sync": Verb(
        CONTRIBUTOR,
        added=_YES,
        from_parent=True,
        form=Form(
            "sync",
            "Sync",
            "Merge the code of its parent, or replace all its data by those of its parent.",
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
            "Keep all its data of this moment under a name.",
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
            "Replace all its data by those of a snapshot.",
            Trait.ACTIVE,
            (Argument("name", "Snapshot", among="snapshots"),),
            "snapshots",
            typed=True,
        ),
    ),
    "environment sleep": Verb(
        CONTRIBUTOR, {}, form=Form("sleep", "Sleep", "Stop its containers until the next request.", Trait.AWAKE)
    ),
    "environment wake": Verb(CONTRIBUTOR, form=Form("wake", "Wake", "Start its containers.", Trait.ASLEEP)),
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
            "The application gets it by its next deploy.",
            Trait.VARIABLES,
            (
                _VARIABLE,
                Argument("value", "Value", required=False, longest=32768, piped=True),
                Argument("sensitive", "Sensitive", "Show it nowhere.", "--sensitive", required=False, flag=True),
            ),
            "variables",
        ),
    ),
    "variable delete": Verb(
        ADMIN,
        form=Form(
            "delete-variable",
            "Delete a variable",
            "The application loses it by its next deploy.",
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
        Form("redeploy", "Redeploy", "Deploy the release that serves once more.", Trait.CLUSTER, planned=True),
    ),
    ROLLBACK: _of_cluster(
        CONTRIBUTOR,
        Form(
            "rollback",
            "Roll back",
            "Serve an earlier release. The database stays as it is.",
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
            "Request a page once as a guest, past every cache, and see where PHP spends its time.",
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
            "Make a backup while customers go on.",
            Trait.BACKUPS,
            (Argument("keep", "Keep it for good as", "Such as before-the-sale.", "--keep", required=False),),
            "backups",
        ),
        added=(),
    ),
    "backup verify": _of_cluster(
        ADMIN,
        Form(
            "verify",
            "Prove the last",
            "Restore the last backup in a container, and check it.",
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
            "Have a database, shared files or everything back.",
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
        "Resize the nodes one after the other.",
        Trait.MACHINES,
        Argument("size", "Size", "CPUs of the three nodes together.", "--size", choices=tuple(SIZES)),
    ),
    "restart": _of_cluster(
        OPERATOR,
        Form(
            "restart",
            "Restart",
            "Restart the services of the nodes, one node after the other.",
            Trait.MACHINES,
            (_NODE, Argument("reboot", "Restart the machines too", "", "--reboot", required=False, flag=True)),
            "changes",
            planned=True,
        ),
        added=("--all", *_YES),
    ),
    "patch": _rotation("patch", "Patch", "Upgrade packages, one node after the other.", Trait.MACHINES, _NODE),
    "rotation resume": _rotation("resume", "Resume", "Continue the unfinished rotation.", Trait.UNFINISHED),
    "rotation abort": _rotation("abort", "Abort", "End the unfinished rotation where it is safe.", Trait.UNFINISHED),
    "rotation rollback": _rotation("take-back", "Take back", "Undo the unfinished resize.", Trait.UNFINISHED),
    RECOVER: _of_cluster(
        OPERATOR,
        Form(
            "recover",
            "Recover",
            "Repair now what the agents would repair.",
            Trait.CLUSTER,
            page="changes",
            planned=True,
        ),
        added=(),
    ),
}
"""By the words of their commands."""

FORMS: Mapping[str, Form] = {name: verb.form for name, verb in VERBS.items() if verb.form}
