# SPDX-License-Identifier: GPL-3.0-or-later
"""When a certificate is due for renewal, and how a failed renewal is reported."""

from __future__ import annotations

import pytest

from tests.unit.agent_views import CLOCK, healthy, view, with_services
from trivet.node.health.cluster import Cluster
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.services.acme.facts import AcmeFacts
from trivet.node.services.acme.renew import Record
from trivet.node.services.acme.repair import symptoms
from trivet.node.services.acme.rules import findings
from trivet.node.services.gateway.certificate import DAY_SECONDS, check_expiry
from trivet.node.services.proxy.facts import Certificate


def test_certificate_is_due_with_a_third_left_and_used_only_while_valid() -> None:
    record = Record(subject="a", begins=0, ends=90)
    assert [record.is_due(*args) for args in (("a", 59), ("a", 60), ("b", 1))] == [False, True, True]
    assert [record.is_good(*args) for args in (("a", 89), ("a", 90), ("b", 1))] == [True, False, False]


@pytest.mark.parametrize(
    ("facts", "count"),
    [(AcmeFacts(looked=CLOCK), 0), (AcmeFacts(looked=CLOCK, failure="no"), 1), (AcmeFacts(looked=CLOCK - 86400), 1)],
)
def test_failed_renewal_alerts_without_blocking_changes(facts: AcmeFacts, count: int) -> None:
    nodes = {name: with_services(node, facts) for name, node in healthy().items()}
    expected = DesiredState("test", tuple(ExpectedNode(name, node.address) for name, node in nodes.items()))
    assert [item.is_note for item in findings(Cluster(expected, nodes))] == [True] * count
    assert [item.remedy for item in symptoms(view(nodes, "n1"))] == [None] * count


def test_short_lived_certificate_is_not_reported_before_its_renewal() -> None:
    certificate = Certificate(ends=20 * DAY_SECONDS)
    assert check_expiry(certificate, 0, 30) and not check_expiry(certificate, 0, 30, by_acme=True)
    over = check_expiry(certificate, certificate.ends, 30, by_acme=True)
    assert over and over.over and "acme renew" in over.command
