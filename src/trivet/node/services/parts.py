# SPDX-License-Identifier: GPL-3.0-or-later
"""Load one kind of part, such as the health rules, from every service.

Parts are found by package and module name, so only the requested modules are imported. This keeps the agent fast.
"""

from __future__ import annotations

import importlib
import importlib.util
from typing import TypeVar

from trivet.node.specs.registry import SERVICES

PACKAGES = ("proxy", *SERVICES)
"""In dependency order."""
MODULE_TEMPLATE = "trivet.node.services.{folder}.{module}"

_Part = TypeVar("_Part")


def parts(module: str, kind: type[_Part], template: str = MODULE_TEMPLATE) -> dict[str, _Part]:
    """Return the part of each service that has one, by package name.

    Args:
        module: The module name, such as ``rules``. The part has the same name in upper case.
        kind: The type that each part must have. Otherwise ``TypeError`` is raised.
        template: The module path template, for parts that belong to the controller.
    """
    loaded = {}
    for package in PACKAGES:
        name = template.format(folder=package, module=module)
        if not importlib.util.find_spec(name):
            continue
        part = getattr(importlib.import_module(name), module.upper())
        if not isinstance(part, kind):
            raise TypeError(f"{module.upper()} of {package} is not a {kind.__name__}")
        loaded[package] = part
    return loaded
