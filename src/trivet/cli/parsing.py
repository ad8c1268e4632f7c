# SPDX-License-Identifier: GPL-3.0-or-later
"""Typer command classes with adjusted help and argument parsing."""

from __future__ import annotations

import copy
import re
from typing import Any

from typer.core import TyperCommand, TyperGroup

DEPRECATED_OPTIONS = {"--workload": "--contract", "--no-sanitize": "--uncleaned", "--pause-repairs": "--hands-off"}
"""The earlier name of each option. It still works, but the help does not list it."""


def _without_flag_types(parameters: list[Any]) -> list[Any]:
    """Remove the ``<bool>`` that the help would show after a flag."""
    for parameter in parameters:
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""
    return parameters


class PlainCommand(TyperCommand):
    """A command that accepts deprecated option names and shows no type for flags."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for parameter in list(self.params):
            if deprecated := DEPRECATED_OPTIONS.get(parameter.opts[0]):
                # The copy keeps the parameter's name, so both options set the same value.
                alias: Any = copy.copy(parameter)
                alias.opts, alias.hidden = [deprecated], True
                self.params.append(alias)

    def get_params(self, ctx: Any) -> list[Any]:
        """Return the parameters, including ``--help``."""
        return _without_flag_types(super().get_params(ctx))


class PlainGroup(TyperGroup):
    """A group whose flags have no type in help."""

    def get_params(self, ctx: Any) -> list[Any]:
        """Return the parameters, including ``--help``."""
        return _without_flag_types(super().get_params(ctx))


class NegativeNumberCommand(PlainCommand):
    """A command for which ``-1`` is an argument. All its options must be flags."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Move the arguments behind ``--``."""
        if "--" not in args:
            options = [word for word in args if re.match(r"-[^0-9.]", word)]
            args = [*options, "--", *(word for word in args if word not in options)]
        return super().parse_args(ctx, args)
