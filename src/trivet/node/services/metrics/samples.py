# SPDX-License-Identifier: GPL-3.0-or-later
"""Samples and the Prometheus text format."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

PREFIX = "trivet_"


class Sample(NamedTuple):
    name: str
    """Without :data:`PREFIX`."""
    value: float
    labels: str = ""
    """In the format of :func:`format_labels`."""


def quoted(value: str) -> str:
    """Quote a label value for a sample or a query."""
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def format_labels(**labels: str) -> str:
    """Format labels, each preceded by a comma."""
    return "".join(f",{name}={quoted(value)}" for name, value in labels.items())


def format_samples(samples: Iterable[Sample], common: Mapping[str, str], timestamp: float) -> str:
    common_labels, milliseconds = format_labels(**common)[1:], round(timestamp * 1000)
    return "".join(
        f"{PREFIX}{name}{{{common_labels}{labels}}} {round(value, 4)} {milliseconds}\n"
        for name, value, labels in samples
    )
