# SPDX-License-Identifier: GPL-3.0-or-later
"""Run calls in parallel with a timeout, even if some of them hang."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping
from typing import TypeVar

from trivet.node.health.external import NoAnswer

_Answer = TypeVar("_Answer")

ASSEMBLY_SECONDS = 0.3
"""The time that a collector reserves before the deadline to return partial results."""

_asked: dict[str, threading.Thread] = {}
"""The most recent thread for each call name."""


def together(questions: Mapping[str, Callable[[], _Answer]], seconds: float) -> dict[str, _Answer | NoAnswer]:
    """Run all calls in parallel, and wait for at most ``seconds``.

    The result of a call that raises or times out is a :class:`NoAnswer`. A call whose previous thread still hangs, as
    on a blocked mount, is not started again, so that threads do not accumulate.

    Args:
        calls: By name. A name must identify the same call throughout the process.
    """
    results: dict[str, _Answer | NoAnswer] = {}
    deadline = time.monotonic() + seconds
    for name, call in questions.items():
        previous = _asked.get(name)
        if previous is not None and previous.is_alive():
            results[name] = NoAnswer("the previous call still hangs")
            continue
        # Use daemon threads: the interpreter would wait for an executor's threads at exit.
        _asked[name] = threading.Thread(target=_ask, args=(name, call, results), name=name, daemon=True)
        _asked[name].start()
    for name in questions.keys() - results.keys():
        _asked[name].join(max(0.0, deadline - time.monotonic()))
    return {name: results.get(name, NoAnswer(f"no answer in {seconds:.1f} s")) for name in questions}


def _ask(name: str, question: Callable[[], _Answer], answers: dict[str, _Answer | NoAnswer]) -> None:
    try:
        answers[name] = question()
    except NoAnswer as error:
        answers[name] = error
    except Exception as error:
        # One unexpected error must not hide the other results.
        answers[name] = NoAnswer(f"{type(error).__name__}: {error}")
