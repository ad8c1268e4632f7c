# SPDX-License-Identifier: GPL-3.0-or-later
"""What the names of an environment's variables say of them. Pure.

On the platform a variable is *visible during build* or not. Here one that builds see has ``build:`` before its name,
and the running application does not get it: a password for packages has nothing to do on the nodes.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

from trivet.user_input import VARIABLE_NAME

ENVIRONMENT, INI, BUILD = "env:", "php:", "build:"
"""A variable of every process, a setting of PHP, and one of builds alone."""
NAME = re.compile(VARIABLE_NAME)


def for_builds(variables: Mapping[str, str]) -> dict[str, str]:
    """Those of builds, as :class:`trivet.release.build.BuildSettings` has their names."""
    return _named(variables, BUILD)


def for_processes(variables: Mapping[str, str]) -> dict[str, str]:
    """Those of every process of the application, by their own names."""
    return _named(variables, ENVIRONMENT)


def for_php(variables: Mapping[str, str]) -> dict[str, str]:
    """Those that are settings of PHP, by their own names."""
    return _named(variables, INI)


def for_code(variables: Mapping[str, str]) -> dict[str, str]:
    """Those that stand in ``MAGENTO_CLOUD_VARIABLES`` alone."""
    return {name: value for name, value in variables.items() if not name.startswith((ENVIRONMENT, INI, BUILD))}


def _named(variables: Mapping[str, str], prefix: str) -> dict[str, str]:
    return {name.removeprefix(prefix): value for name, value in variables.items() if name.startswith(prefix)}
