# SPDX-License-Identifier: GPL-3.0-or-later
"""Run calls in parallel with a timeout, even if some of them hang."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Mapping
from typing import TypeVar

from trivet.node.health.external import NoAnswer, QueryTimeout

_Result = TypeVar("_Result")

ASSEMBLY_SECONDS = 0.3
"""The time that a collector reserves before the deadline to return partial results."""
STILL_HANGS = "the previous call still hangs"

_threads: dict[str, threading.Thread] = {}
"""The most recent thread for each call name."""


def run_parallel(calls: Mapping[str, Callable[[], _Result]], seconds: float) -> dict[str, _Result | NoAnswer]:
    """Run all calls in parallel, and wait for at most ``seconds``.

    The result of a call that raises or times out is a :class:`NoAnswer`. A call whose previous thread still hangs, as
    on a blocked mount, is not started again, so that threads do not accumulate.

    Args:
        calls: By name. A name must identify the same call throughout the process.
    """
    results: dict[str, _Result | NoAnswer] = {}
    deadline = time.monotonic() + seconds
    for name, call in calls.items():
        previous = _threads.get(name)
        if previous is not None and previous.is_alive():
            results[name] = QueryTimeout(STILL_HANGS)
            continue
        # Use daemon threads: the interpreter would wait for an executor's threads at exit.
        _threads[name] = threading.Thread(target=_run_call, args=(name, call, results), name=name, daemon=True)
        _threads[name].start()
    for name in calls.keys() - results.keys():
        _threads[name].join(max(0.0, deadline - time.monotonic()))
    return {name: results.get(name, QueryTimeout(f"no answer in {seconds:.1f} s")) for name in calls}


def _run_call(name: str, call: Callable[[], _Result], results: dict[str, _Result | NoAnswer]) -> None:
    try:
        results[name] = call()
    except NoAnswer as error:
        results[name] = error
    except Exception as error:
        # One unexpected error must not hide the other results.
        results[name] = NoAnswer(f"{type(error).__name__}: {error}")
