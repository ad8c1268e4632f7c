# SPDX-License-Identifier: GPL-3.0-or-later
"""Fingerprint the inputs of each role: Trivet's own files, and the inventory variables that the role can read.

The analysis is textual, and errs towards running a role. A variable is private to the roles that mention it only if a
role declares it and no plugin reads it. Every other variable is an input of all roles.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from importlib import metadata
from pathlib import Path
from typing import Any

import yaml

from trivet.errors import InputError
from trivet.machines.ansible.inventory import inventory_listing
from trivet.model import Environment, package_sources
from trivet.node.specs import sizing
from trivet.node.specs.registry import SETTINGS
from trivet.paths import collection_root

APPLICATION = "application"
COLLECTION = "trivet.commerce."
CONTROLLER_PATHS = ("store_source",)
"""Variables that name files which a role reads from the controller in every run."""
_WORD = re.compile(r"\w+")
_INCLUDED_ROLE = re.compile(r"name: \"?trivet\.commerce\.(\w+)")
_SIZED = re.compile("|".join(("trivet_sizing", "memtotal_mb", "processor_nproc", *sizing.VARIABLES)))
_VOLATILE = re.compile(r"\b(?:(?:lookup|query|q|now)\s*\((?!\W*trivet\.commerce\.contract)|random\b|vars\s*[\[.])")
"""Template expressions whose result can change while the inventory does not, or that compute a variable's name."""


def role_fingerprints(environment: Environment, tags: Iterable[str]) -> dict[str, str | None]:
    """Return a fingerprint for each tag of ``site.yml``, or None if its inputs cannot be known without running it."""
    listing = inventory_listing(environment.inventory)
    hosts: dict[str, dict[str, Any]] = listing.pop("_meta")["hostvars"]
    values: dict[str, dict[str, Any]] = defaultdict(dict)
    for host, variables in hosts.items():
        for name, value in variables.items():
            values[name][host] = value
    texts = {name: " ".join(_strings(value)) for name, value in values.items()}
    roles = _Roles(collection_root() / "roles")
    mentions = {name: set(_WORD.findall(texts.get(name, "") + roles.definitions.get(name, ""))) for name in texts}
    mentions |= {name: set(_WORD.findall(text)) for name, text in roles.definitions.items() if name not in texts}
    private = roles.definitions.keys() - {*SETTINGS, *package_sources.SETTINGS}
    # Roles read a node's real size, not the inventory's.
    shared = texts.keys() - private - {"trivet_size"}
    common = [_product_digest(), metadata.version("ansible-core"), listing]

    def fingerprint(tag: str) -> str | None:
        role = _application_role(environment) if tag == APPLICATION else tag
        keys = _signing_keys(environment, hosts.values()) if tag == "base" else []
        if role is None or keys is None:
            return None
        words = shared | roles.words(role) | (_playbook_words() if tag == "base" else set())
        inputs = {name: values[name] for name in _reachable(words, mentions) if name in texts}
        if any(name in CONTROLLER_PATHS or ("{" in texts[name] and _VOLATILE.search(texts[name])) for name in inputs):
            return None
        return hashlib.sha256(json.dumps([common, keys, inputs], sort_keys=True).encode()).hexdigest()

    return {tag: fingerprint(tag) for tag in tags}


def size_expressions(environment: Environment) -> list[str]:
    """Return the inventory's variables that are computed from a node's size. Only Ansible can evaluate them."""
    hosts = inventory_listing(environment.inventory)["_meta"]["hostvars"].values()
    return sorted(
        {
            name
            for variables in hosts
            for name, value in variables.items()
            if name != "trivet_sizing" and any("{" in text and _SIZED.search(text) for text in _strings(value))
        }
    )


def _strings(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict | list):
        for item in [*value, *value.values()] if isinstance(value, dict) else value:
            yield from _strings(item)


def _playbook_words() -> set[str]:
    """Return the words of the playbooks, which make ``base`` install the packages of every role."""
    paths = (collection_root() / "playbooks" / name for name in ("site.yml", "web/configure.yml"))
    return {word for path in paths for word in _WORD.findall(path.read_text(encoding="utf-8"))}


def _signing_keys(environment: Environment, hosts: Iterable[Mapping[str, Any]]) -> list[str] | None:
    """Return the package sources' keys, which are files on the controller, or None if only Ansible can tell."""
    try:
        sources = (package_sources.configured_sources(variables, environment.inventory) for variables in hosts)
        return sorted(source.public_key().hex() for source in set[package_sources.PackageSource]().union(*sources))
    except InputError:
        return None


def _application_role(environment: Environment) -> str | None:
    """Return the name of the application's role in this collection: "" if it has no role, None if it is the user's."""
    role = str((environment.variables.get("trivet_application") or {}).get("role", COLLECTION))
    return role.removeprefix(COLLECTION) if role.startswith(COLLECTION) else None


class _Roles:
    """The text of the collection's roles.

    Attributes:
        definitions: The values in ``defaults`` and ``vars``, as text, by variable.
    """

    def __init__(self, directory: Path) -> None:
        self.definitions: dict[str, str] = defaultdict(str)
        self._texts: dict[str, str] = defaultdict(str)
        for path in _files(directory):
            role, kind, *_ = path.relative_to(directory).parts
            text = path.read_text(encoding="utf-8", errors="replace")
            self._texts[role] += text
            if kind in ("defaults", "vars"):
                for name, value in (yaml.load(text, Loader=yaml.CSafeLoader) or {}).items():
                    self.definitions[name] += " ".join(["", *_strings(value)])

    def words(self, role: str) -> set[str]:
        """Return the words in a role and in the roles that it includes."""
        included = {name: set(_INCLUDED_ROLE.findall(text)) for name, text in self._texts.items()}
        return {word for name in _reachable({role}, included) for word in _WORD.findall(self._texts.get(name, ""))}


def _reachable(start: set[str], edges: Mapping[str, set[str]]) -> set[str]:
    found, pending = set(start), list(start)
    while pending:
        new = edges.get(pending.pop(), set()) - found
        found |= new
        pending += new
    return found


def _product_digest() -> str:
    """Hash the files that a role can run or copy."""
    package = Path(package_sources.__file__).parents[1]
    directories = [collection_root() / name for name in ("demo", "playbooks", "plugins", "roles")]
    digest = hashlib.sha256()
    for directory in (*directories, package / "model", package / "node"):
        for path in _files(directory):
            digest.update(os.fsencode(path.relative_to(directory)) + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()


def _files(top: Path) -> Iterator[Path]:
    for directory, subdirectories, files in os.walk(top):
        subdirectories[:] = sorted(name for name in subdirectories if name != "__pycache__")
        yield from (Path(directory, name) for name in sorted(files))
