# SPDX-License-Identifier: GPL-3.0-or-later
"""Imports a name of a package when it is first used, so that a command does not load the modules of all others."""

from __future__ import annotations

import ast
import importlib
from functools import cache
from pathlib import Path
from types import ModuleType


class LazyModule(ModuleType):
    """A package whose ``__init__.py`` imports its ``__all__`` under ``if TYPE_CHECKING``."""

    __all__: list[str]

    def __getattr__(self, name: str) -> object:
        if name not in self.__all__:
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        module, own_name = _origins(str(self.__file__))[name]
        value = getattr(importlib.import_module(module), own_name)
        setattr(self, name, value)
        return value

    def __setattr__(self, name: str, value: object) -> None:
        # Python names a module in its package once it is imported. The function `clean` goes before the module.
        if not (isinstance(value, ModuleType) and name in self.__all__):
            super().__setattr__(name, value)

    def __dir__(self) -> list[str]:
        return sorted({*super().__dir__(), *self.__all__})


@cache
def _origins(file: str) -> dict[str, tuple[str, str]]:
    """For each name that a file imports from a module: that module, and the name there."""
    found = (node for node in ast.walk(ast.parse(Path(file).read_bytes())) if isinstance(node, ast.ImportFrom))
    return {item.asname or item.name: (str(node.module), item.name) for node in found for item in node.names}
