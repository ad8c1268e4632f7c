# SPDX-License-Identifier: GPL-3.0-or-later
"""The Magento deploy hooks that can run in parts: ece-tools and the built-in recipe, behind one interface.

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
    """What runs in place of a hook.

    Attributes:
        files: Files of this node that it sees in place of the release's, by path.
    """

    text: str
    files: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Recipe(ABC):
    """The deploy hook of an instance."""

    instance: Instance

    @property
    def hook(self) -> str:
        """The hook as the project has it."""
        return self.instance.hooks["deploy"]

    @abstractmethod
    def is_whole_hook(self) -> bool:
        """Whether the hook does nothing else. Further commands may depend on the static content."""

    @abstractmethod
    def deploy(self, *, upgrade: bool, static: bool) -> Script:
        """The hook, with or without ``setup:upgrade`` and static content."""

    @abstractmethod
    def static(self) -> Script:
        """Only the generation of static content."""


class BuiltIn(Recipe):
    """``trivet-magento deploy``."""

    def is_whole_hook(self) -> bool:
        """Whether the hook does nothing else."""
        return hook_text.commands(self.hook) == [f"{magento.PROGRAM} {magento.DEPLOY}"]

    def deploy(self, *, upgrade: bool, static: bool) -> Script:
        """Name the steps to skip in a variable."""
        skipped = [step for step, runs in ((magento.SKIP_UPGRADE, upgrade), (magento.SKIP_STATIC, static)) if not runs]
        return Script(f"export {magento.SKIP_VARIABLE}={','.join(skipped)}; {self.hook}")

    def static(self) -> Script:
        """Call the command for it."""
        return Script(f"{magento.PROGRAM} {magento.STATIC}")


class EceTools(Recipe):
    """The deploy scenario of ece-tools. The hook sees a shorter copy; the release stays as it was built."""

    def is_whole_hook(self) -> bool:
        """Whether the hook does nothing else."""
        return ece_tools.is_scenario(self.hook)

    def deploy(self, *, upgrade: bool, static: bool) -> Script:
        """Remove the steps from the scenario."""
        if upgrade and static:
            return Script(self.hook)
        return self._with_scenario(ece_tools.shortened(_scenario(self.instance), upgrade=upgrade, static=static))

    def static(self) -> Script:
        """Remove all other steps from the scenario."""
        return self._with_scenario(ece_tools.static_alone(_scenario(self.instance)))

    def _with_scenario(self, scenario: str) -> Script:
        path = self.instance.directory / "scenario.xml"
        path.write_text(scenario, encoding="utf-8")
        path.chmod(0o644)
        return Script(self.hook, {f"{HOME}/{ece_tools.SCENARIO}": str(path)})


def of(instance: Instance) -> Recipe | None:
    """The recipe that the deploy hook runs; None for a hook that cannot run in parts."""
    hook = instance.hooks.get("deploy", "")
    if hook_text.upgrades(hook):
        return None
    if magento.runs(hook, magento.DEPLOY):
        return BuiltIn(instance)
    if ece_tools.runs_scenario(hook) and ece_tools.is_known(_scenario(instance)):
        return EceTools(instance)
    return None


def always_upgrades(hook: str) -> bool:
    """Whether a hook that cannot run in parts runs ``setup:upgrade`` at every deploy."""
    return magento.runs(hook, magento.DEPLOY) or ece_tools.always_upgrades(hook)


def only_builds(hook: str) -> bool:
    """Whether a build hook runs a recipe and nothing else, so that it reads no template, layout or web file."""
    return hook_text.commands(hook) == [f"{magento.PROGRAM} {magento.BUILD}"] or ece_tools.only_builds(hook)


def _scenario(instance: Instance) -> bytes:
    path = instance.code / ece_tools.SCENARIO
    return path.read_bytes() if path.is_file() else b""
