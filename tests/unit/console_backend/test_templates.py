# SPDX-License-Identifier: GPL-3.0-or-later
"""Templates name their filters after Python functions, so renaming a function can break them."""

from jinja2.nodes import Filter

from trivet.console.rendering import templates


def test_templates_use_only_existing_filters():
    environment = templates()
    for name in environment.list_templates():
        source, _, _ = environment.loader.get_source(environment, name)
        assert {node.name for node in environment.parse(source).find_all(Filter)} <= environment.filters.keys(), name
