# SPDX-License-Identifier: GPL-3.0-or-later
"""The variables of a real inventory, through the Python API."""

from __future__ import annotations

import pytest

from trivet.api import load_environment
from trivet.errors import InputError
from trivet.machines.ansible.secrets import check_secrets, ensure_secrets, has_secrets
from trivet.operations.project_lab import BUILD_AUTH, lab_inventory
from trivet.operations.variables import variables_for


@pytest.mark.slow
def test_each_change_sees_the_changes_before_it(tmp_path):
    inventory = str(lab_inventory(tmp_path / "shop", {}).inventory)
    variables = variables_for(inventory)
    for name in ("FIRST", "SECOND"):
        assert variables.set(name, "1", sensitive=False)
    variables.delete("FIRST")
    for reader in (variables, variables_for(inventory)):
        assert list(reader.all()) == ["SECOND"]


@pytest.mark.slow
def test_a_sensitive_variable_can_be_set_before_the_first_converge(tmp_path):
    """Follows the order in the README: init, variable set, converge."""
    inventory = str(lab_inventory(tmp_path / "shop", {}).inventory)
    variables_for(inventory).set(BUILD_AUTH, "{}", sensitive=True)
    environment = load_environment(inventory)
    # A converge must still refuse nodes whose original vault is lost.
    assert not has_secrets(environment)
    with pytest.raises(InputError, match="has no trivet_secrets"):
        check_secrets(environment)
    assert ensure_secrets(environment)
    check_secrets(environment)
    assert variables_for(inventory).all()[BUILD_AUTH].value == "{}"
