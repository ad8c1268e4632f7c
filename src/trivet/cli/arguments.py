# SPDX-License-Identifier: GPL-3.0-or-later
"""Arguments and options that several commands share."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import known_environments

WHAT = "Inventory directory or lab."

Env = Annotated[str, typer.Argument(metavar="ENV", help=WHAT, autocompletion=known_environments)]
OnlyEnv = Annotated[
    str, typer.Argument(metavar="ENV", help=WHAT, envvar="TRIVET_ENV", autocompletion=known_environments)
]
"""For a command without other arguments: defaults to $TRIVET_ENV."""
WHAT_INSIDE = "Inventory directory, lab or PROJECT:BRANCH."
Inner = Annotated[str, typer.Argument(metavar="ENV", help=WHAT_INSIDE, autocompletion=known_environments)]
"""For a command that also works on a branch environment."""
OnlyInner = Annotated[
    str, typer.Argument(metavar="ENV", help=WHAT_INSIDE, envvar="TRIVET_ENV", autocompletion=known_environments)
]
Json = Annotated[bool, typer.Option("--json", help="Print JSON.")]
Yes = Annotated[bool, typer.Option("--yes", "-y", help="Do not prompt.")]
