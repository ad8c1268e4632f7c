# SPDX-License-Identifier: GPL-3.0-or-later
"""A node that sizes itself at boot ends with the files that the roles would write."""

from __future__ import annotations

import itertools
from pathlib import Path

import pytest
import yaml

from tests.templates.conftest import FACTS, ROLES, ROOT, Environment
from trivet.node.agent import sizing
from trivet.node.common.errors import AgentError
from trivet.node.specs.registry import terms_of
from trivet.node.specs.sizing import VARIABLES

SIZED_ROLES = ("agent", "cache", "database", "haproxy", "metrics", "php_fpm", "rabbitmq", "redis", "search")
SIZES = ((1, 1920), (16, 30011), (1, 9000), (2, 3790))
INVENTORIES = {
    "defaults": {},
    "optional-services": {
        "cache_enabled": True,
        "rabbitmq_enabled": True,
        "metrics_enabled": True,
        "php_fpm_process_manager": "dynamic",
        "search_engine": "elasticsearch",
    },
    # Each equals what the formulas give for one of the sizes.
    "fixed-values": {
        "search_heap_mib": 256,
        "php_fpm_max_children": 10,
        "redis_cache_maxmemory_mib": 80,
        "haproxy_maxconn": 2000,
        "php_fpm_ini": {"opcache.memory_consumption": 160},
    },
}


def rendered(folder: Path, size: tuple[int, int], variables: dict, roles=SIZED_ROLES) -> dict[str, str]:
    (folder / "host_vars").mkdir(parents=True)
    (folder / "host_vars" / "production-1.yml").write_text(yaml.safe_dump(variables))
    environment = Environment("production", folder, {**FACTS, "processor_nproc": size[0], "memtotal_mb": size[1]})
    files = {}
    for role in roles:
        files |= environment.render(role, "production-1")
    return {path: file.content for path, file in files.items()}


def install(root: Path, files: dict[str, str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sizing, "ROOT", root)
    for name, content in files.items():
        (path := root / name.lstrip("/")).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content)


@pytest.mark.parametrize("variables", INVENTORIES.values(), ids=INVENTORIES)
def test_resized_files_equal_those_of_the_roles(variables, tmp_path, monkeypatch) -> None:
    files = {size: rendered(tmp_path / str(size[1]), size, variables) for size in SIZES}
    for old, new in itertools.product(SIZES, SIZES):
        install(root := tmp_path / f"{old[1]}-{new[1]}", files[old], monkeypatch)
        texts = sizing.resized_files(terms_of(variables), {"cpus": new[0], "memory_mib": new[1]})
        changed = {f"/{path.relative_to(root)}": text for path, text in texts.items()}
        assert changed == {name: text for name, text in files[new].items() if text != files[old][name]}


def test_every_sized_role_and_variable_is_known(production) -> None:
    defaults = {role: yaml.safe_load((ROOT / "roles" / role / "defaults/main.yml").read_text()) or {} for role in ROLES}
    found = {name for values in defaults.values() for name, value in values.items() if "trivet_sizing" in str(value)}
    assert found == set(VARIABLES) == set(production.value("agent", production.nodes[0], "__agent_sized_variables"))
    using = {
        role
        for role in ROLES
        for path in (ROOT / "roles" / role).glob("*/*")
        if path.is_file() and any(name in path.read_text() for name in ("trivet_sizing", *VARIABLES))
    }
    assert using == set(SIZED_ROLES)


@pytest.mark.parametrize(
    "own",
    [
        "{{ {'cpus': 2, 'memory_mib': 3790} | trivet.commerce.sizing | combine({'search_heap_mib': 512}) }}",
        "{{ {'cpus': 2, 'memory_mib': 3000} | trivet.commerce.sizing }}",
    ],
)
def test_a_node_with_its_own_sizing_does_not_size_itself(own, tmp_path, monkeypatch) -> None:
    install(tmp_path / "root", rendered(tmp_path / "own", (2, 3790), {"trivet_sizing": own}, ["agent"]), monkeypatch)
    assert sizing.run_apply(None, {}) == {"changed": []}
    with pytest.raises(AgentError, match="its own trivet_sizing"):
        sizing.check_sized()
