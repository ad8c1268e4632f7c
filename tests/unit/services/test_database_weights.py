# SPDX-License-Identifier: GPL-3.0-or-later
"""The watch during weight changes bootstraps only where no other component can be primary."""

from __future__ import annotations

import itertools

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.database import weights

PRIMARY, PAIR, ALONE = ("Primary", 3), ("non-Primary", 2), ("non-Primary", 1)


@pytest.fixture
def server(monkeypatch):
    """Fake a server that reports these states, and then the last one. Return the list of its SET statements."""

    def create(*states, has_variables=True):
        remaining, changes = itertools.chain(states, itertools.repeat(states[-1])), []

        def run_sql(statement, _deadline):
            if statement.startswith("SET"):
                changes.append(statement)
            elif "STATUS" in statement:
                return "wsrep_cluster_status\t{}\nwsrep_cluster_size\t{}\n".format(*next(remaining))
            return "name\t1\n" * has_variables

        monkeypatch.setattr(weights, "run_sql", run_sql)
        monkeypatch.setattr(weights, "POLL_SECONDS", 0.001)
        return changes

    return create


@pytest.mark.parametrize(
    ("has_variables", "statement"),
    [(True, "wsrep_provider_pc_bootstrap = 1"), (False, "wsrep_provider_options = 'pc.bootstrap=1'")],
)
def test_two_members_without_a_quorum_are_bootstrapped_until_they_have_one(server, has_variables, statement):
    changes = server(PRIMARY, PRIMARY, PAIR, PAIR, ("Primary", 2), PAIR, has_variables=has_variables)
    assert weights.keep_primary(30)
    assert changes == [f"SET GLOBAL {statement}"] * 2


def test_a_member_that_keeps_its_quorum_is_not_changed(server):
    changes = server(PRIMARY, ("Primary", 2))
    assert not weights.keep_primary(0.01) and not changes


@pytest.mark.parametrize("states", [(PRIMARY, ALONE, PAIR), (PAIR,)])
def test_a_member_that_may_have_been_alone_is_not_bootstrapped(server, states):
    changes = server(*states)
    with pytest.raises(AgentError):
        weights.keep_primary(30)
    assert not changes


def test_a_bootstrap_without_effect_is_an_error(server):
    server(PRIMARY, PAIR)
    with pytest.raises(AgentError, match="still not in a primary component"):
        weights.keep_primary(0.01)
