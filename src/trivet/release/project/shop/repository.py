# SPDX-License-Identifier: GPL-3.0-or-later
"""Add a repository's implicit requirements to its application, and check the repository's content."""

from __future__ import annotations

import json
from dataclasses import replace

from trivet.node.specs import debian, magento, php
from trivet.release.project import nodejs
from trivet.release.project.application import Application
from trivet.release.project.findings import Report, unknown
from trivet.release.project.shop.files import Files, as_dict
from trivet.release.project.shop.packages import LOCK, MANIFEST, Packages
from trivet.release.project.trivet_yaml import FILE as OWN_FILE
from trivet.release.project.trivet_yaml import TrivetSettings

NVMRC, PACKAGE_JSON = ".nvmrc", "package.json"
STAGES_FILE = ".magento.env.yaml"
ANY_NODEJS = "*"
PACKAGED, UNAVAILABLE = php.Availability.PACKAGED, php.Availability.UNAVAILABLE


def uses_recipe(application: Application) -> bool:
    """Return whether the deploy hook runs the built-in recipe."""
    return magento.hook_calls(application.hooks.get("deploy", ""), magento.DEPLOY)


def complete_application(
    application: Application, files: Files, packages: Packages, trivet_settings: TrivetSettings, report: Report
) -> Application:
    """Add the extensions of the lock file, the Node.js version, and the recipe's settings from ``.trivet.yaml``."""
    known = {php.normalize_extension(name) for name in (*application.extensions, *application.disabled_extensions)}
    known |= {*php.loaded_extensions(application.version, ()), *php.COMPILED_IN, *php.COMPILED_IN_SINCE}
    # Leave out extensions that Trivet cannot install; Composer rejects them unless the build hook overrides that.
    required = {
        php.normalize_extension(name) for name in packages.extensions if _availability(name, application) is PACKAGED
    }
    settings = _recipe_settings(application, trivet_settings, report)
    return replace(
        application,
        extensions=(*application.extensions, *sorted(required - known)),
        nodejs=_nodejs_requirement(application, files, trivet_settings, report),
        environment={**application.environment, **settings},
    )


def check_repository(application: Application, files: Files, packages: Packages, report: Report) -> None:
    """Report the problems that do not depend on the environment."""
    lock = files.name(LOCK if packages.has_lock else MANIFEST)
    if conflict := packages.conflict(application.version):
        report.warning(lock, 0, "", f"{conflict}, but the application runs on PHP {application.version}")
    elif (listed := packages.supported.php) and application.version not in listed:
        message = f"{packages.label} supports PHP {' and '.join(listed)}; it will run on PHP {application.version}"
        report.warning(lock, 0, "", f"{message}, which its packages allow")
    _check_extensions(application, packages, report)
    if packages.product:
        _check_shop(application, files, packages, report)


def _availability(name: str, application: Application) -> php.Availability:
    return php.availability(name, application.version, from_source=True)


def _check_extensions(application: Application, packages: Packages, report: Report) -> None:
    file, key = application.file, "runtime.extensions"
    for name in application.extensions:
        if _availability(name, application) is UNAVAILABLE:
            report.error(file, 0, key, unknown("extension", name, php.PACKAGE_OF))
        elif reason := php.UNSUPPORTED.get(php.normalize_extension(name)):
            report.warning(file, 0, key, f"`{name}` is not available ({reason}); the application runs without it")
    key = "runtime.disabled_extensions"
    required = {php.normalize_extension(name): owner for name, owner in packages.extensions.items()}
    reasons = php.not_disabled(application.version, application.extensions, application.disabled_extensions)
    for name in application.disabled_extensions:
        if _availability(name, application) not in (PACKAGED, php.Availability.BUILT_IN):
            report.warning(file, 0, key, f"`{name}` is not an extension that can be disabled here")
        elif name in reasons:
            report.warning(file, 0, key, f"`{name}` stays enabled: {reasons[name]}")
        elif owner := required.get(php.normalize_extension(name)):
            report.warning(file, 0, key, f"`{name}` is disabled, but {owner} requires it")


def missing_extensions(application: Application, packages: Packages) -> dict[str, str]:
    """Return the required extensions that the builder will lack, each with a package that requires it."""
    loaded = php.loaded_extensions(application.version, application.extensions, application.disabled_extensions)
    return {
        name: owner
        for name, owner in packages.extensions.items()
        if php.normalize_extension(name) not in loaded
        and not php.is_compiled_in(php.normalize_extension(name), application.version)
    }


def _check_shop(application: Application, files: Files, packages: Packages, report: Report) -> None:
    has_recipe = uses_recipe(application)
    if not packages.has_lock:
        message = "is not committed, so each build may install other versions; run `composer update` and commit it"
        report.warning(files.name(LOCK), 0, "", message)
    if not files.has(magento.CONFIG_FILE):
        message = "is not committed, so every module is enabled; run `bin/magento module:enable --all` and commit it"
        report.warning(files.name(magento.CONFIG_FILE), 0, "", message)
    elif has_recipe and not magento.has_scopes(files.text(magento.CONFIG_FILE)):
        message = (
            "has no stores, so static content is generated during the deploy; to generate it in the build, run"
            " `bin/magento app:config:dump scopes themes`"
        )
        report.note(files.name(magento.CONFIG_FILE), 0, "", message)
    if has_recipe and files.has(STAGES_FILE):
        message = f"is ignored: only ece-tools reads it. Move its settings to `env` in {OWN_FILE}"
        report.warning(files.name(STAGES_FILE), 0, "", message)
    if files.has(magento.ENV_FILE):
        effect = "is ignored" if has_recipe else "becomes part of every release"
        message = f"is committed and {effect}; it holds secrets, so run `git rm --cached {magento.ENV_FILE}`"
        advice = "To keep its encryption key, run `trivet magento key ENV FILE`"
        report.warning(files.name(magento.ENV_FILE), 0, "", f"{message}. {advice}")


def _recipe_settings(application: Application, trivet_settings: TrivetSettings, report: Report) -> dict[str, str]:
    settings = {
        name: getattr(trivet_settings, name)
        for name in ("static", "env")
        if getattr(trivet_settings, name) != getattr(TrivetSettings(), name)
    }
    if uses_recipe(application):
        return {magento.SETTINGS_VARIABLE: json.dumps(settings)} if settings else {}
    for name in settings:
        message = f"has no effect: the deploy hook does not run `{magento.PROGRAM} {magento.DEPLOY}`"
        report.warning(OWN_FILE, 0, f"applications.{application.name}.{name}", message)
    return {}


def _nodejs_requirement(application: Application, files: Files, trivet_settings: TrivetSettings, report: Report) -> str:
    settings_key = f"applications.{application.name}.nodejs"
    if application.runtime == "nodejs":
        if trivet_settings.nodejs:
            report.warning(OWN_FILE, 0, settings_key, "has no effect: `type` sets the version of this application")
        return ""
    themes = []
    if magento.hook_calls(application.hooks.get("build", ""), magento.BUILD):
        themes = sorted(f"{path.parent.relative_to(files.folder)}/" for path in files.folder.glob(magento.TAILWIND))
    if trivet_settings.nodejs:
        file, key, requirement = OWN_FILE, settings_key, trivet_settings.nodejs
    elif themes or nodejs.uses_nodejs(application):
        file, key, requirement = _declared_nodejs(files, ["", *themes])
    else:
        return ""
    if not requirement:
        return ANY_NODEJS if themes else ""
    selection = nodejs.select(requirement, debian.DEFAULT)
    if selection.warning:
        add = report.error if trivet_settings.nodejs and not selection.supported else report.warning
        add(file, 0, key, selection.warning)
    return requirement


def _declared_nodejs(files: Files, folders: list[str]) -> tuple[str, str, str]:
    """Return the file, key and value of the first Node.js version declared in any of the directories."""
    for folder in folders:
        lines = (line.partition("#")[0].strip() for line in files.text(folder + NVMRC).splitlines())
        if version := next(filter(None, lines), ""):
            return files.name(folder + NVMRC), "", version
        if version := as_dict(files.document(folder + PACKAGE_JSON).get("engines")).get("node", ""):
            return files.name(folder + PACKAGE_JSON), "engines.node", str(version)
    return "", "", ""
