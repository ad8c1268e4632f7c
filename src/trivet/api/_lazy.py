# SPDX-License-Identifier: GPL-3.0-or-later
"""Import a package's names on first use, so that a command loads only the modules that it needs."""

from __future__ import annotations

import ast
import importlib
from functools import cache
from pathlib import Path
from types import ModuleType


class LazyModule(ModuleType):
    """A module that imports each name in ``__all__`` on first use, as listed in its ``if TYPE_CHECKING`` block."""

    __all__: list[str]

    def __getattr__(self, name: str) -> object:
        if name not in self.__all__:
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        module, own_name = _origins(str(self.__file__))[name]
        value = getattr(importlib.import_module(module), own_name)
        setattr(self, name, value)
        return value

    def __setattr__(self, name: str, value: object) -> None:
        # Importing a submodule sets it as an attribute. Do not let the module `clean` replace the function `clean`.
        if not (isinstance(value, ModuleType) and name in self.__all__):
            super().__setattr__(name, value)

    def __dir__(self) -> list[str]:
        return sorted({*super().__dir__(), *self.__all__})


@cache
def _origins(file: str) -> dict[str, tuple[str, str]]:
    """Map each name that a file imports with ``from`` to the source module and the original name."""
    imports = (node for node in ast.walk(ast.parse(Path(file).read_bytes())) if isinstance(node, ast.ImportFrom))
    return {item.asname or item.name: (str(node.module), item.name) for node in imports for item in node.names}
