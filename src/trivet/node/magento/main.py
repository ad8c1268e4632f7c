# SPDX-License-Identifier: GPL-3.0-or-later
"""The command line of ``trivet-magento``."""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Sequence

from trivet.node.common.errors import AgentError
from trivet.node.magento import build, deploy
from trivet.node.magento.inputs import Inputs
from trivet.node.specs import magento as magento_spec

COMMANDS = {
    magento_spec.BUILD: build.build,
    magento_spec.PACKAGE: build.package,
    magento_spec.DEPLOY: deploy.deploy,
    magento_spec.STATIC: deploy.static,
}


def main(argv: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(prog=magento_spec.PROGRAM, description="The hooks of Trivet's Magento recipe.")
    parser.add_argument("command", choices=COMMANDS)
    command = parser.parse_args(argv).command
    try:
        COMMANDS[command](Inputs(os.environ))
    except (AgentError, OSError) as error:
        print(f"{magento_spec.PROGRAM} {command}: {error}", file=sys.stderr)
        return 1
    return 0
