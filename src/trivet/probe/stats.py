# SPDX-License-Identifier: GPL-3.0-or-later
"""Compute percentiles and availability gaps in bounded memory."""

from __future__ import annotations

import math
from collections.abc import Sequence

from trivet.probe.report import Gap


def nearest_rank(ordered: Sequence[float], percent: float) -> float:
    """Return the nearest-rank percentile of sorted values; 0.0 if there are none."""
    return ordered[_rank(len(ordered), percent) - 1] if ordered else 0.0


def _rank(count: int, percent: float) -> int:
    # Integer arithmetic in tenths of a percent: 99 % of 100 must be rank 99, not 100 by rounding.
    return min(count, max(1, -(-round(percent * 10) * count // 1000)))


class LatencyHistogram:
    """A latency histogram with a resolution of 1/128 (0.8 %), starting at one microsecond.

    As in HdrHistogram, each power of two is split into equal buckets. Memory depends on the range of the values (about
    3,000 buckets from a microsecond to a minute), not on their number.
    """

    _BUCKET_BITS = 8

    def __init__(self) -> None:
        self._counts: dict[int, int] = {}
        self.count = 0
        self.maximum = 0.0

    def add(self, seconds: float) -> None:
        """Count one latency. Negative values count as zero."""
        bucket = self._bucket(max(0, math.ceil(seconds * 1e6)))
        self._counts[bucket] = self._counts.get(bucket, 0) + 1
        self.count += 1
        self.maximum = max(self.maximum, seconds)

    def percentile(self, percent: float) -> float:
        """Return the nearest-rank percentile in seconds, rounded up by at most 0.8 % + 1 us."""
        if not self.count:
            return 0.0
        rank = _rank(self.count, percent)
        for bucket in sorted(self._counts):
            rank -= self._counts[bucket]
            if rank <= 0:
                break
        return min(self.maximum, self._upper(bucket) / 1e6)

    @classmethod
    def _bucket(cls, microseconds: int) -> int:
        shift = max(0, microseconds.bit_length() - cls._BUCKET_BITS)
        return (shift << cls._BUCKET_BITS) + (microseconds >> shift)

    @classmethod
    def _upper(cls, bucket: int) -> int:
        shift = bucket >> cls._BUCKET_BITS
        mantissa = bucket & ((1 << cls._BUCKET_BITS) - 1)
        return ((mantissa + 1) << shift) - 1


class GapTracker:
    """Tracks the longest time without a success, including the start and the end of the run."""

    def __init__(self) -> None:
        self.longest = 0.0
        self.since = 0.0
        self._last = 0.0

    @property
    def longest_gap(self) -> Gap:
        return Gap(round(self.longest, 3), round(self.since, 3))

    def success(self, at: float) -> None:
        """Record a success `at` seconds after the start. Calls must be in chronological order."""
        if at - self._last > self.longest:
            self.longest, self.since = at - self._last, self._last
        self._last = max(self._last, at)

    def finish(self, at: float) -> None:
        """End the run. If the shop never recovered, the gap extends to this time."""
        self.success(at)
