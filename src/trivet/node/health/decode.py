# SPDX-License-Identifier: GPL-3.0-or-later
"""Decode JSON data into dataclasses, checking the field types."""

from __future__ import annotations

import types
import typing
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from functools import cache
from typing import Any, Union

_type_hints: Callable[[type], dict[str, Any]] = cache(typing.get_type_hints)


def decode(kind: Any, value: Any) -> Any:
    """Convert JSON data to ``kind``: a dataclass, tuple, dict, optional or scalar type.

    Raises:
        TypeError: A value has the wrong type, or a required key is missing.
    """
    origin = typing.get_origin(kind)
    if is_dataclass(kind) and isinstance(kind, type):
        data, hints = _check_type(dict, value), _type_hints(kind)
        known = {item.name for item in fields(kind) if item.init}
        return kind(**{name: decode(hints[name], data[name]) for name in known & data.keys()})
    if origin in (Union, types.UnionType):
        inner = [option for option in typing.get_args(kind) if option is not type(None)]
        return None if value is None else decode(inner[0], value)
    if origin is tuple:
        return _decode_tuple(typing.get_args(kind), value)
    if origin in (dict, Mapping):
        return {str(key): decode(typing.get_args(kind)[1], item) for key, item in _check_type(dict, value).items()}
    if kind is float:
        return float(_check_type((int, float), value))
    return _check_type(kind, value)


def _decode_tuple(arguments: tuple[Any, ...], value: Any) -> tuple[Any, ...]:
    items = _check_type((list, tuple), value)
    if len(arguments) == 2 and arguments[1] is Ellipsis:
        return tuple(decode(arguments[0], item) for item in items)
    if len(items) != len(arguments):
        raise TypeError(f"expected {len(arguments)} values, got {len(items)}")
    return tuple(decode(kind, item) for kind, item in zip(arguments, items, strict=True))


def _check_type(kind: Any, value: Any) -> Any:
    # bool is a subclass of int, but is never a valid number in facts.
    if not isinstance(value, kind) or (isinstance(value, bool) and kind is not bool):
        expected = kind.__name__ if isinstance(kind, type) else "/".join(option.__name__ for option in kind)
        raise TypeError(f"expected {expected}, got {type(value).__name__}")
    return value
