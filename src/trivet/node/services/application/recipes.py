# SPDX-License-Identifier: GPL-3.0-or-later
"""A common interface to the Magento deploy hooks whose steps can run separately: ece-tools and the built-in recipe.

With either, a deploy skips ``setup:upgrade`` and static content when they are not needed.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field

from trivet.node.services.application import ece_tools, hook_text
from trivet.node.services.application.instance import Instance
from trivet.node.specs import magento
from trivet.node.specs.application import HOME


@dataclass(frozen=True)
class Script:
    """A script that runs in place of a hook.

    Attributes:
        files: Node files to mount over the release's files, by target path.
    """

    text: str
    files: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Recipe(ABC):
    instance: Instance

    @property
    def hook(self) -> str:
        return self.instance.hooks["deploy"]

    @abstractmethod
    def is_whole_hook(self) -> bool:
        """Return whether the hook runs only this recipe. Other commands might depend on the static content."""

    @abstractmethod
    def deploy(self, *, upgrade: bool, static: bool) -> Script:
        """Return the hook, with or without ``setup:upgrade`` and static content."""

    @abstractmethod
    def static(self) -> Script:
        """Return a script that only generates static content."""


class BuiltIn(Recipe):
    """``trivet-magento deploy``."""

    def is_whole_hook(self) -> bool:
        return hook_text.commands(self.hook) == [f"{magento.PROGRAM} {magento.DEPLOY}"]

    def deploy(self, *, upgrade: bool, static: bool) -> Script:
        skipped = [step for step, runs in ((magento.SKIP_UPGRADE, upgrade), (magento.SKIP_STATIC, static)) if not runs]
        return Script(f"export {magento.SKIP_VARIABLE}={','.join(skipped)}; {self.hook}")

    def static(self) -> Script:
        return Script(f"{magento.PROGRAM} {magento.STATIC}")


class EceTools(Recipe):
    """The ece-tools deploy scenario. A reduced copy is mounted for the hook; the release itself is not modified."""

    def is_whole_hook(self) -> bool:
        return ece_tools.is_scenario(self.hook)

    def deploy(self, *, upgrade: bool, static: bool) -> Script:
        if upgrade and static:
            return Script(self.hook)
        return self._with_scenario(ece_tools.reduce_scenario(_scenario(self.instance), upgrade=upgrade, static=static))

    def static(self) -> Script:
        return self._with_scenario(ece_tools.static_only_scenario(_scenario(self.instance)))

    def _with_scenario(self, scenario: str) -> Script:
        path = self.instance.directory / "scenario.xml"
        path.write_text(scenario, encoding="utf-8")
        path.chmod(0o644)
        return Script(self.hook, {f"{HOME}/{ece_tools.SCENARIO}": str(path)})


def of(instance: Instance) -> Recipe | None:
    """Return the recipe that the deploy hook runs, or None if its steps cannot run separately."""
    hook = instance.hooks.get("deploy", "")
    if hook_text.calls_upgrade(hook):
        return None
    if magento.hook_calls(hook, magento.DEPLOY):
        return BuiltIn(instance)
    if ece_tools.runs_scenario(hook) and ece_tools.is_known(_scenario(instance)):
        return EceTools(instance)
    return None


def always_upgrades(hook: str) -> bool:
    """Return whether a hook without a usable recipe runs ``setup:upgrade`` at every deploy."""
    return magento.hook_calls(hook, magento.DEPLOY) or ece_tools.always_upgrades(hook)


def only_builds(hook: str) -> bool:
    """Return whether a build hook runs only a recipe, and therefore reads no template, layout or web file."""
    return hook_text.commands(hook) == [f"{magento.PROGRAM} {magento.BUILD}"] or ece_tools.only_builds(hook)


def install_command(hook: str) -> str:
    """Return the ``composer install`` with which a recipe's build hook starts; empty if there is none."""
    first = next(iter(hook_text.commands(hook)), "")
    if first == f"{magento.PROGRAM} {magento.BUILD}":
        return " ".join(magento.COMPOSER_INSTALL)
    return first if ece_tools.INSTALL.fullmatch(first) else ""


def _scenario(instance: Instance) -> bytes:
    path = instance.code / ece_tools.SCENARIO
    return path.read_bytes() if path.is_file() else b""
