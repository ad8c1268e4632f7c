# SPDX-License-Identifier: GPL-3.0-or-later
"""Split an environment's variables by their name prefix.

The platform marks a variable as *visible during build*; Trivet uses the prefix ``build:`` instead. Such variables are
not passed to the running application, so that package credentials never reach the nodes.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from trivet.user_input import VARIABLE_NAME

ENVIRONMENT, INI, BUILD = "env:", "php:", "build:"
"""Prefixes of process environment variables, PHP settings and build-only variables."""
PLATFORM_PREFIXES = ("MAGENTO_CLOUD_", "PLATFORM_")
NAME = re.compile(VARIABLE_NAME)


def for_builds(variables: Mapping[str, str]) -> dict[str, str]:
    """Return the build variables, named as :class:`trivet.release.build.BuildSettings` expects."""
    return _with_prefix(variables, BUILD)


def for_processes(variables: Mapping[str, str]) -> dict[str, str]:
    return _with_prefix(variables, ENVIRONMENT)


def for_php(variables: Mapping[str, str]) -> dict[str, str]:
    return _with_prefix(variables, INI)


def for_code(variables: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that appear only in ``MAGENTO_CLOUD_VARIABLES``."""
    return {name: value for name, value in variables.items() if not name.startswith((ENVIRONMENT, INI, BUILD))}


def _with_prefix(variables: Mapping[str, str], prefix: str) -> dict[str, str]:
    return {name.removeprefix(prefix): value for name, value in variables.items() if name.startswith(prefix)}
