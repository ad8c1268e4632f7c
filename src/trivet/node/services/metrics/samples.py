# SPDX-License-Identifier: GPL-3.0-or-later
"""Samples, and Prometheus's text for them. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

PREFIX = "trivet_"


class Sample(NamedTuple):
    """The value of one series."""

    name: str
    """Without :data:`PREFIX`."""
    value: float
    labels: str = ""
    """As :func:`labelled` writes them."""


def quoted(value: str) -> str:
    """The value of a label, in a sample and in a query alike."""
    return '"' + value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n") + '"'


def labelled(**labels: str) -> str:
    """Labels, each after a comma."""
    return "".join(f",{name}={quoted(value)}" for name, value in labels.items())


def text_of(samples: Iterable[Sample], common: Mapping[str, str], moment: float) -> str:
    """The lines of samples that were taken at a moment (epoch seconds), each with the common labels."""
    first, stamp = labelled(**common)[1:], round(moment * 1000)
    return "".join(f"{PREFIX}{name}{{{first}{labels}}} {round(value, 4)} {stamp}\n" for name, value, labels in samples)
