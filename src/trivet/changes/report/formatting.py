# SPDX-License-Identifier: GPL-3.0-or-later
"""Format the numbers, times and headline of a report."""

from __future__ import annotations

import math
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime

from trivet.changes.report.change import Attempt, Change, Ending, Outcome
from trivet.changes.report.measured import Measurement
from trivet.model.labels import label
from trivet.probe.report import Orders

UNKNOWN = "–"
_MAX_REASON_LENGTH = 200
_NUMBERS = ("no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten")

GOOD, WARNING, BAD = "good", "warning", "bad"

# Singular and plural verb phrase by kind of change. Other kinds are described by their summary.
_VERB_PHRASES: Mapping[str, tuple[str, str]] = {
    "resize": ("went", "went"),
    "restart": ("was restarted", "were restarted"),
    "patch": ("had its packages updated", "had their packages updated"),
    "upgrade": ("was upgraded to the next Debian release", "were upgraded to the next Debian release"),
    "replace": ("was replaced by a new machine", "were replaced by new machines"),
    "rollback": ("was rolled back", "were rolled back"),
    "grow": ("was added", "were added"),
    "scale-out": ("was added", "were added"),
    "scale-in": ("was removed", "were removed"),
}


@dataclass(frozen=True, slots=True)
class Headline:
    """The first line of a report; `tone` is good, warning or bad."""

    text: str
    tone: str


def count(number: float) -> str:
    return f"{number:,.0f}"


def duration(seconds: float | None) -> str:
    """Format a duration: "8.4 s", "5 min 12 s", "1 h 3 min"."""
    if seconds is None:
        return UNKNOWN
    if seconds < 9.95:
        return f"{seconds:.1f} s"
    whole = round(seconds)
    if whole < 60:
        return f"{whole} s"
    minutes, rest = divmod(whole, 60)
    if minutes < 60:
        return f"{minutes} min {rest} s" if rest else f"{minutes} min"
    hours, minutes = divmod(minutes, 60)
    return f"{hours} h {minutes} min" if minutes else f"{hours} h"


def in_seconds(value: float | None) -> str:
    """Format a duration in seconds only, for easy comparison: "1.6 s", "241 s"."""
    return UNKNOWN if value is None else f"{value:.1f} s" if value < 99.95 else f"{value:,.0f} s"


def percent(share: float) -> str:
    """Format a fraction without rounding it to 100 % or 0 %: "71 %", "below 1 %"."""
    return "below 1 %" if 0 < share < 0.01 else f"{math.floor(share * 100)} %"


def latency(milliseconds: float | None) -> str:
    """Format a latency: "8.4 ms", "412 ms", "1.3 s"."""
    if milliseconds is None:
        return UNKNOWN
    if milliseconds >= 999.5:
        return f"{milliseconds / 1000:.1f} s" if milliseconds < 9950 else f"{milliseconds / 1000:.0f} s"
    return f"{milliseconds:.1f} ms" if milliseconds < 9.95 else f"{milliseconds:.0f} ms"


def clock(at: float | None) -> str:
    return UNKNOWN if at is None else f"{datetime.fromtimestamp(at, UTC):%H:%M:%S}"


def date_and_time(at: float | None) -> str:
    return UNKNOWN if at is None else f"{datetime.fromtimestamp(at, UTC):%Y-%m-%d %H:%M:%S} UTC"


def nodes(number: int, kind: str = "") -> str:
    """Format a node count, with an optional kind: "one node", "three nodes", "12 web nodes"."""
    return f"{_in_words(number)} {kind}{' ' if kind else ''}{'node' if number == 1 else 'nodes'}"


def headline(change: Change, measured: Measurement | None) -> Headline:
    """Summarize the result of a change in one line."""
    if change.outcome is not Outcome.DONE:
        is_bad = change.outcome is Outcome.HALTED or _tone(measured) == BAD
        return Headline(f"{_unfinished_text(change)} {capital(_availability(measured))}.", BAD if is_bad else WARNING)
    text = _done_text(change, measured)
    if change.after and not change.after.healthy:
        state = change.after.state or "in an unknown state"
        return Headline(f"{text}, but {change.environment or 'the environment'} was {state} afterwards.", BAD)
    return Headline(f"{text}.", _tone(measured))


def _describe_change(change: Change) -> str:
    """Describe what happened: "three nodes went from size 6 to 12"."""
    number = len(change.node_names)
    if change.kind not in _VERB_PHRASES:
        return f"{nodes(number)} went through {change.summary or change.kind or 'a change'}"
    verb = _VERB_PHRASES[change.kind][number != 1]
    before, after = change.web_nodes_before, change.web_nodes_after
    counts = "" if before is None or after is None else f" ({before} before, {after} after)"
    return f"{nodes(number, _node_kind(change))} {verb}{_sizes(change)}{counts}"


def describe_orders(result: Orders) -> tuple[str, str]:
    """Return a tone and a phrase that compare the workload's acknowledged orders with those found afterwards."""
    if not result.acknowledged:
        return WARNING, "none was acknowledged"
    if result.missing or result.duplicates:
        return BAD, f"{count(result.missing)} missing, {count(result.duplicates)} duplicated"
    if not result.verified:
        return WARNING, "not verified on every node"
    return GOOD, "acknowledged and found once on every node"


def coverage_warning(measured: Measurement) -> str | None:
    if measured.whole or measured.share is None:
        return None
    if not measured.share:
        return "The probe did not run during the change, so its results do not apply to it."
    return (
        f"The probe covered {percent(measured.share)} of the change, "
        f"from {clock(measured.began)} to {clock(measured.ended)} UTC: availability was not measured for the rest."
    )


def _done_text(change: Change, measured: Measurement | None) -> str:
    runs = f" and {_in_words(change.runs)} runs" if change.runs > 1 else ""
    happened = f"{_describe_change(change)} in {duration(change.seconds)}{runs}"
    if measured is None:
        return f"{capital(happened)}; availability was not measured"
    return f"{capital(_availability(measured))}{'' if measured.whole else ','} while {happened}"


def _unfinished_text(change: Change) -> str:
    after = f" after {duration(change.seconds)}" if change.seconds else ""
    total = len(change.node_names)
    finished = len(change.finished_nodes)
    of_all = f"{_in_words(finished) if finished else 'none'} of {nodes(total, _node_kind(change))}"
    done = f"{of_all} {'was' if finished < 2 else 'were'} done."
    if not total:
        done = "no node was changed."
    match change.outcome:
        case Outcome.HALTED:
            return f"Halted{after}{_reason(change)}; {done}"
        case Outcome.STOPPED:
            return f"Stopped on request{after}; {done}"
        case Outcome.ABORTED:
            return f"Aborted{after}; {done}"
        case Outcome.ROLLED_BACK:
            return f"Rolled back{after}: the change was reverted."
    if not change.events and not change.attempts and change.began is None:
        return "No information about this change: its journal is empty."
    interrupted = next((item for item in reversed(change.attempts) if item.ending is Ending.CUT_OFF), None)
    return f"Not finished: the journal ends{_location(change, interrupted)}{after}; {done}"


def _reason(change: Change) -> str:
    failed = next((item for item in reversed(change.attempts) if item.ending is Ending.FAILED), None)
    if failed is not None:
        return f"{_location(change, failed)}: {_first_line(failed.error or 'no reason recorded')}"
    halts = [event.text for event in change.events if event.kind == "halted" and event.text]
    return f": {_first_line(halts[-1])}" if halts else ""


def _location(change: Change, attempt: Attempt | None) -> str:
    if attempt is None:
        return " between two steps"
    together = [item.node for item in change.attempts if (item.step, item.began) == (attempt.step, attempt.began)]
    return f" at {', '.join(together)}, step {label(attempt.step)}"


def _availability(measured: Measurement | None) -> str:
    if measured is None:
        return "availability was not measured"
    during, order_result = measured.during, measured.report.orders
    if measured.share == 0:
        return "availability was not measured (the probe ran at another time)"
    parts = [f"{count(during.failures)} of {count(during.requests)} requests failed"]
    if not during.requests:
        parts = ["no request was sent"]
    if measured.failed_outside:
        parts.append(f"{count(measured.failed_outside)} more before or after it")
    if measured.report.unfinished:
        parts.append(f"{count(measured.report.unfinished)} were interrupted")
    if order_result and order_result.acknowledged and describe_orders(order_result)[0] != GOOD:
        parts.append(f"{measured.report.contract.orders}: {describe_orders(order_result)[1]}")
    text = parts[0] + (f" ({', '.join(parts[1:])})" if parts[1:] else "")
    if measured.whole or measured.share is None:
        return text
    return f"{text} in the {percent(measured.share)} of the time that the probe covered"


def _tone(measured: Measurement | None) -> str:
    if measured is None:
        return WARNING
    report = measured.report
    if report.total.failures or (report.orders and (report.orders.missing or report.orders.duplicates)):
        return BAD
    return GOOD if report.ok and measured.whole and measured.during.requests else WARNING


def _sizes(change: Change) -> str:
    before, after = change.size_before, change.size_after
    if after is None or (change.kind != "resize" and before == after):
        return ""
    return f" from size {before} to {after}" if before is not None else f" to size {after}"


def _node_kind(change: Change) -> str:
    return "" if change.web_nodes_after is None else "web"


def _first_line(text: str) -> str:
    line = next((line.strip() for line in text.splitlines() if line.strip()), "")
    return line if len(line) <= _MAX_REASON_LENGTH else line[:_MAX_REASON_LENGTH].rstrip() + " …"


def _in_words(number: int) -> str:
    return _NUMBERS[number] if number < len(_NUMBERS) else str(number)


def capital(text: str) -> str:
    """Capitalize the first letter, and leave the rest unchanged."""
    return text[:1].upper() + text[1:]
