# SPDX-License-Identifier: GPL-3.0-or-later
"""A converge can skip a role only if it sees everything that the role manages."""

from __future__ import annotations

import yaml

from tests.unit.collection.tasks import flatten
from trivet.operations.drift import UNCHECKED_TAGS
from trivet.paths import collection_root

WITHOUT_EFFECT = {"assert", "debug", "fail", "import_role", "import_tasks", "include_role", "include_tasks", "set_fact"}
GUARDED = {
    ("base", "Copy the local package files"),
    ("files", "Create the brick directory"),
    ("files", "Create the peers directory"),
    ("files", "Write the UUID"),
    ("files", "Write the peer files"),
    ("haproxy", "Generate a self-signed certificate"),
    ("search", "Copy the package to the node"),
    ("search", "Read the fingerprint of the vendor's key"),
    ("solr", "Copy the Solr archive from the controller"),
    ("solr", "Download the Solr archive"),
}
"""Tasks that run only in a rollout, or after a checked task has found a difference."""


def test_modules_of_other_collections_are_used_only_behind_a_check():
    """They add no drift check. The list of installed packages covers apt."""
    found = {
        (file.parents[1].name, task["name"])
        for file in collection_root().glob("roles/*/tasks/*.yml")
        if file.parents[1].name not in UNCHECKED_TAGS
        for task in flatten(yaml.safe_load(file.read_text()))
        for key in task
        if "." in key and not key.startswith("trivet.") and key.rpartition(".")[2] not in {*WITHOUT_EFFECT, "apt"}
    }
    assert found == GUARDED
