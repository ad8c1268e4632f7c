# SPDX-License-Identifier: GPL-3.0-or-later
"""A health check and a rolling change can query the same broker at once."""

import shlex

import pytest

from trivet.node.services.rabbitmq.broker import Broker

# The first query ends only after the second has run.
SCRIPT = """
export HOME=$(mktemp -d)
cd "$HOME"
trap 'rm -rf "$HOME"' EXIT
erl {kind} {node} -noshell -eval 'file:write_file("up", "")' </dev/null >&2 &
until test -e up; do sleep 0.1; done
echo 'register(first, self()), file:delete("up"), receive go -> io:put_chars("first") end.' | {call} &
while test -e up; do sleep 0.1; done
echo 'first ! go.' | {call} && wait $!
"""


@pytest.mark.parametrize("root", ["daemons", "daemons_of_trixie"])
@pytest.mark.parametrize("node", ["rabbit@localhost", "rabbit@127.0.0.1"])
def test_two_queries_overlap(request: pytest.FixtureRequest, root: str, node: str) -> None:
    daemons, command = request.getfixturevalue(root), Broker(node).command
    with daemons.locked():
        result = daemons.check(SCRIPT.format(kind=command[1], node=node, call=shlex.join(command)), "192.0.2.1")
    assert (result.returncode, result.stdout) == (0, "first"), result.stderr
