# SPDX-License-Identifier: GPL-3.0-or-later
"""Arguments and options that several commands share."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from trivet.api import known_environments

ENV_HELP = "Inventory directory or lab."

Env = Annotated[str, typer.Argument(metavar="ENV", help=ENV_HELP, autocompletion=known_environments)]
DefaultEnv = Annotated[
    str, typer.Argument(metavar="ENV", help=ENV_HELP, envvar="TRIVET_ENV", autocompletion=known_environments)
]
"""For a command without other arguments: defaults to $TRIVET_ENV."""
ENV_OR_BRANCH_HELP = "Inventory directory, lab or PROJECT:BRANCH."
EnvOrBranch = Annotated[str, typer.Argument(metavar="ENV", help=ENV_OR_BRANCH_HELP, autocompletion=known_environments)]
"""For a command that also works on a branch environment."""
DefaultEnvOrBranch = Annotated[
    str, typer.Argument(metavar="ENV", help=ENV_OR_BRANCH_HELP, envvar="TRIVET_ENV", autocompletion=known_environments)
]
Json = Annotated[bool, typer.Option("--json", help="Print JSON.")]
Yes = Annotated[bool, typer.Option("--yes", "-y", help="Do not prompt.")]
PlanOnly = Annotated[bool, typer.Option("--plan", help="Only show the plan.")]
ApplicationName = Annotated[
    str, typer.Option("--application", metavar="NAME", help="Application, if there are several.")
]
NodeName = Annotated[str, typer.Option("--node", metavar="NODE", help="Default: the first reachable node.")]
Relationship = Annotated[str, typer.Option("--relationship", "-r", metavar="NAME", help="Database relationship.")]
Repository = Annotated[Path, typer.Argument(metavar="DIR", help="Repository root.")]
Limit = Annotated[int, typer.Option(min=1, help="Maximum number to list.")]
PageUrl = Annotated[str, typer.Argument(metavar="URL", help="URL, or path on the main domain.")]
