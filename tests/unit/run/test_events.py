# SPDX-License-Identifier: GPL-3.0-or-later
"""Every kind of event has a JSON form and a human-readable line."""

from __future__ import annotations

import json
from dataclasses import fields
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trivet.changes.run import events
from trivet.changes.run.events import Event, RunStarted, StepEnded, StepStarted
from trivet.cli.progress import format_event

KINDS = [kind for kind in vars(events).values() if isinstance(kind, type) and issubclass(kind, Event) and kind != Event]
VALUES: dict[str, st.SearchStrategy[Any]] = {
    "str": st.text(min_size=12),
    "str | None": st.none() | st.text(),
    "int": st.integers(0, 10**9),
    "float": st.floats(0, 1e6),
    "tuple[str, ...]": st.lists(st.text()).map(tuple),
    "Mapping[str, Any]": st.dictionaries(st.sampled_from(["kind", "nodes", "steps"]), st.text()),
}


def some(kind: type[Event]) -> st.SearchStrategy[Event]:
    return st.builds(kind, **{item.name: VALUES[str(item.type)] for item in fields(kind)})


@given(st.sampled_from(KINDS).flatmap(some))
def test_event_serializes_its_kind_and_set_fields(event: Event) -> None:
    data = json.loads(json.dumps(event.to_dict()))
    assert data["event"] == event.kind
    assert None not in data.values()
    if not isinstance(event, RunStarted):
        given_fields = {item.name for item in fields(event) if getattr(event, item.name) is not None}
        assert set(data) == {"event", *given_fields}


@given(st.sampled_from(KINDS).flatmap(some))
def test_every_event_has_a_formatted_line(event: Event) -> None:
    # A line equal to the kind means that the event has no formatter; no generated text is that short.
    assert format_event(event) != event.kind


def test_event_kinds_are_unique() -> None:
    assert len({kind.kind for kind in KINDS}) == len(KINDS) == 12


@pytest.mark.parametrize(
    ("event", "data", "line"),
    [
        (
            RunStarted("20301201-one", "resize to size 12", {"environment": "shop", "refusals": []}),
            {"event": "plan", "environment": "shop", "refusals": [], "journal": "20301201-one"},
            "resize to size 12; journal 20301201-one",
        ),
        (StepStarted("stop", "n1"), {"event": "step begins", "step": "stop", "node": "n1"}, "n1: stop …"),
        (StepStarted("admit"), {"event": "step begins", "step": "admit"}, "grant access …"),
        (StepEnded("stop", 4.21), {"event": "step ends", "step": "stop", "seconds": 4.21}, "stop done in 4.2 s"),
    ],
)
def test_json_and_text_forms(event: Event, data: dict[str, Any], line: str) -> None:
    assert (event.to_dict(), format_event(event)) == (data, line)
