# SPDX-License-Identifier: GPL-3.0-or-later
"""Install the application's build tools and its Composer or npm packages."""

from __future__ import annotations

from typing import Any

from trivet.errors import BuildError
from trivet.release.build.context import BuildContext
from trivet.release.project.application import Application

COMPOSER = "composer/composer"
COMPOSER_INSTALL = (
    *("composer", "--no-ansi", "--no-interaction", "install", "--no-progress", "--prefer-dist"),
    "--optimize-autoloader",
)
SATISFIES = (
    'require "/usr/share/php/Composer/Semver/autoload.php";'
    "exit(Composer\\Semver\\Semver::satisfies($argv[1], $argv[2]) ? 0 : 1);"
)
"""PHP snippet that checks a version constraint with the semver library of Debian's Composer."""


def install_dependencies(work: BuildContext) -> None:
    """Install the tools listed under ``dependencies`` in the build user's home directory."""
    by_language = {language: _constraints(tools) for language, tools in work.application.dependencies.items() if tools}
    if not by_language:
        return
    work.log.step("Installing build dependencies...")
    for language, tools in by_language.items():
        if language == "php":
            _install_php_tools(work, tools)
        elif language == "nodejs":
            packages = [f"{name}@{version}" for name, version in tools.items()]
            command = ["npm", "install", "--global", "--no-audit", "--no-fund", "--no-progress", *packages]
            install(work, command, f"dependencies.nodejs: installing {', '.join(packages)}")
        else:
            work.log.warning(f"dependencies.{language} is not supported; continuing without it")


def flavor_command(application: Application) -> list[str]:
    """Return the Composer command that the application's ``build.flavor`` runs; empty if there is none."""
    is_composer = application.runtime == "php" and application.flavor in ("composer", "default")
    return list(COMPOSER_INSTALL) if is_composer else []


def install_packages(work: BuildContext) -> None:
    """Install the application's packages according to its ``build.flavor``."""
    application = work.application
    if command := flavor_command(application):
        if "composer.json" in work.contents.files:
            work.log.step("Found a `composer.json`, installing dependencies.")
            install(work, command, "Installing Composer packages")
        elif application.flavor == "composer":
            work.log.warning("build.flavor has no effect: the application has no composer.json")
    elif application.runtime == "nodejs" and application.flavor == "default" and "package.json" in work.contents.files:
        work.log.step("Found a `package.json`, installing dependencies.")
        install(work, ["npm", "install", "--no-audit", "--no-fund"], "Installing npm packages")


def _constraints(tools: Any) -> dict[str, str]:
    """Return version constraints by package name. For ``php`` they may be nested under ``require``."""
    table = (tools.get("require", tools) if isinstance(tools, dict) else None) or {}
    return {str(name): str(version) for name, version in table.items()}


def _install_php_tools(work: BuildContext, tools: dict[str, str]) -> None:
    constraint = tools.pop(COMPOSER, None)
    if constraint is not None and not _has_composer(work, constraint):
        tools[COMPOSER] = constraint
    if tools:
        packages = [f"{name}:{version}" for name, version in tools.items()]
        command = ["composer", "--no-ansi", "--no-interaction", "global", "require", "--no-progress", *packages]
        install(work, command, f"dependencies.php: installing {', '.join(packages)}")


def _has_composer(work: BuildContext, constraint: str) -> bool:
    """Return whether Debian's Composer satisfies the version constraint."""
    words = work.capture(["composer", "--no-ansi", "--version"]).stdout.split()
    version = next((word for word in words if word[:1].isdigit()), "0")
    if work.capture(["php", "-r", SATISFIES, "--", version, constraint]).returncode != 0:
        return False
    work.log.stdout(f"{COMPOSER} {version} is already installed and satisfies {constraint}")
    return True


def install(work: BuildContext, command: list[str], description: str) -> None:
    if status := work.run(command):
        offline = "" if work.settings.network else " (the build setting `network` is off)"
        raise BuildError(f"{description} failed with status code {status}{offline}. Aborted build.")
