# SPDX-License-Identifier: GPL-3.0-or-later
"""The capacity test and named request mixes."""

from __future__ import annotations

import asyncio

import pytest

from tests.unit.probe.shop_server import Fault
from tests.unit.probe.test_probe_background import shop_in_a_thread
from trivet.errors import InputError
from trivet.probe import Probe, ProbeReport, ProbeSettings
from trivet.probe.arguments import resolve_mix
from trivet.probe.capacity import Capacity, ramp_up

pytestmark = pytest.mark.slow


def test_stops_at_the_first_slow_step_and_reports_the_last_passing_one() -> None:
    with shop_in_a_thread() as shop:

        def run(settings: ProbeSettings) -> ProbeReport:
            shop.fault = lambda _request: Fault(delay=1.1 if settings.rate > 30 else 0.0)
            return asyncio.run(Probe(settings).run())

        settings = ProbeSettings(urls=(shop.url,), rate=20.0, duration=1.0, clients=2, weights={"cart": 1, "order": 1})
        found = Capacity(ramp_up(settings, run, lambda _step: None), cores=2)
    assert [(step.rate, step.passed, step.failures) for step in found.steps] == [
        (20, True, 0),
        (25, True, 0),
        (31.25, False, 0),
    ]
    said = found.to_json()
    assert (said["rate"], said["found_limit"]) == (25, True)
    assert said["orders_an_hour"] == 2 * said["orders_an_hour_and_core"] >= 3600


def test_interrupted_step_is_not_counted() -> None:
    found = Capacity(ramp_up(ProbeSettings(urls=("http://192.0.2.1",)), lambda _settings: None, lambda _step: None))
    assert (found.to_json()["rate"], found.found_limit) == (None, False)


def test_mix_is_a_workload_mix_name_or_explicit_weights() -> None:
    toolkit = ProbeSettings(urls=("http://192.0.2.1",), contract="magento", weights=resolve_mix("toolkit", "magento"))
    assert toolkit.mix["order"] / toolkit.mix["home"] == 0.08
    assert (resolve_mix("home=1,page=3", "pages"), resolve_mix("", "pages")) == ({"home": 1, "page": 3}, {})
    with pytest.raises(InputError, match="workload pages has no mix 'toolkit'"):
        resolve_mix("toolkit", "pages")
