# SPDX-License-Identifier: GPL-3.0-or-later
"""Import the collection's lookup plugins outside Ansible."""

import importlib.util
from types import ModuleType

from ansible.plugins.loader import init_plugin_loader

from trivet.paths import collection_root, collections_path


def lookup(name: str) -> ModuleType:
    init_plugin_loader(collections_path().split(":"))
    spec = importlib.util.spec_from_file_location(name, collection_root() / f"plugins/lookup/{name}.py")
    assert spec and spec.loader
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
