# SPDX-License-Identifier: GPL-3.0-or-later
"""Typer's command classes, adjusted."""

from __future__ import annotations

import re
from typing import Any

from typer.core import TyperCommand, TyperGroup


def _without_flag_types(parameters: list[Any]) -> list[Any]:
    """Help would show ``<bool>`` after a flag, which takes no value."""
    for parameter in parameters:
        if getattr(parameter, "is_flag", False):
            parameter.metavar = ""
    return parameters


class PlainCommand(TyperCommand):
    """A command whose flags have no type in help."""

    def get_params(self, ctx: Any) -> list[Any]:
        """With ``--help``."""
        return _without_flag_types(super().get_params(ctx))


class PlainGroup(TyperGroup):
    """A group whose flags have no type in help."""

    def get_params(self, ctx: Any) -> list[Any]:
        """With ``--help``."""
        return _without_flag_types(super().get_params(ctx))


class TakesNegativeNumbers(PlainCommand):
    """A command for which ``-1`` is an argument. All its options must be flags."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Move the arguments behind ``--``."""
        if "--" not in args:
            options = [word for word in args if re.match(r"-[^0-9.]", word)]
            args = [*options, "--", *(word for word in args if word not in options)]
        return super().parse_args(ctx, args)
