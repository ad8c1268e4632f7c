# SPDX-License-Identifier: GPL-3.0-or-later
"""Arguments that many commands have, so that sister commands take them alike."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import known_environments

WHAT = "An inventory folder, here or in inventories/, or the name of a lab."

Env = Annotated[str, typer.Argument(metavar="ENV", help=WHAT, autocompletion=known_environments)]
OnlyEnv = Annotated[
    str, typer.Argument(metavar="ENV", help=WHAT, envvar="TRIVET_ENV", autocompletion=known_environments)
]
"""Of a command that takes nothing else beside its options: $TRIVET_ENV says it where it is not given."""
WHAT_INSIDE = "An inventory folder, here or in inventories/, the name of a lab, or PROJECT:BRANCH for a branch."
Inner = Annotated[str, typer.Argument(metavar="ENV", help=WHAT_INSIDE, autocompletion=known_environments)]
"""Of a command for the inside of an application, which a branch has as well."""
OnlyInner = Annotated[
    str, typer.Argument(metavar="ENV", help=WHAT_INSIDE, envvar="TRIVET_ENV", autocompletion=known_environments)
]
Json = Annotated[bool, typer.Option("--json", help="JSON lines instead of text.")]
Yes = Annotated[bool, typer.Option("--yes", "-y", help="Do not ask.")]
