# SPDX-License-Identifier: GPL-3.0-or-later
"""Select the packages of a builder image: runtime, extensions and build tools."""

from __future__ import annotations

import re
from dataclasses import dataclass

from trivet.containers.image import Recipe
from trivet.errors import BuildError
from trivet.model.package_sources import php_versions
from trivet.node.specs import debian, magento
from trivet.node.specs import php as table
from trivet.node.specs.php import BY_KEY as BY_KEY
from trivet.node.specs.php import Availability
from trivet.release.build.settings import BuildSettings, PackageSource
from trivet.release.project import nodejs
from trivet.release.project.application import Application

USER = "app"
USER_ID = 1000
HOME = f"/home/{USER}"
TOOLS = (
    *("bzip2", "ca-certificates", "curl", "git", "iproute2", "netbase", "openssh-client", "patch", "procps", "rsync"),
    *("tini", "unzip", "xz-utils"),
)
USES_COMPOSER = re.compile(r"^[^#\n]*\bcomposer\b.*\b(install|update|require|create-project)\b", re.MULTILINE)


@dataclass(frozen=True)
class BuilderSpec:
    """The software that an application's builder needs.

    Attributes:
        php: PHP version; empty for other runtimes.
        warnings: Messages about requirements that cannot be met.
        nodejs_archive: Installed in the builder instead of Debian's Node.js.
    """

    image: Recipe
    php: str
    warnings: tuple[str, ...]
    nodejs_archive: nodejs.Archive | None = None


def uses_composer(application: Application) -> bool:
    """Return whether the build flavor or the build hook installs Composer packages."""
    by_flavor = application.runtime == "php" and application.flavor in ("composer", "default")
    return by_flavor or uses_recipe(application) or USES_COMPOSER.search(application.hooks.get("build", "")) is not None


def uses_recipe(application: Application) -> bool:
    """Return whether the build hook calls ``trivet-magento``."""
    return magento.hook_calls(application.hooks.get("build", ""), magento.BUILD)


def extensions_of(application: Application) -> tuple[str, ...]:
    """Return the PHP extensions that an application loads, both in the build and at runtime."""
    return table.loaded_extensions(application.version, application.extensions, application.disabled_extensions)


def builder_spec(application: Application, settings: BuildSettings) -> BuilderSpec:
    """Determine the builder image and software for an application.

    Raises:
        BuildError: The application requires a runtime or extension that is not available.
    """
    packages: list[str] = [*TOOLS]
    warnings: list[str] = []
    php = ""
    release = _debian_release(application, settings)
    sources: tuple[PackageSource, ...] = ()
    if application.runtime == "php":
        php = application.version
        source = _required_source(application, release, settings.php_source)
        sources = (source,) if source else ()
        warnings += _check_extensions(application, release, from_source=source is not None)
        # Install the default extensions even if they are disabled: Debian's Composer depends on some of them.
        extensions = (*table.loaded_extensions(php, ()), *extensions_of(application))
        packages += ["composer", f"php{php}-cli", *table.packages_of(php, extensions)]
    if uses_recipe(application):
        packages.append("python3")
    archive = None
    if nodejs.uses_nodejs(application):
        # A Node.js application's `type` already sets its version.
        selection = nodejs.select("" if application.runtime == "nodejs" else application.nodejs, release)
        archive = selection.archive
        warnings += [selection.warning] if selection.warning else []
        # The official builds link to libatomic from version 25 on.
        packages += ["libatomic1"] if archive else ["nodejs", "npm"]
    commands = (
        f"chroot $1 useradd --uid {USER_ID} --create-home --shell /bin/bash {USER}",
        f"chroot $1 install -d -o {USER} -g {USER} /app",
        ": > $1/etc/machine-id",
        # Composer runs the unversioned `php`, and its dependencies may also install Debian's PHP version.
        *([f"chroot $1 update-alternatives --set php /usr/bin/php{php}"] if sources else []),
    )
    parts = ["builder", release.name, *([f"php{php}"] if php else []), *(["nodejs"] if "npm" in packages else [])]
    image = Recipe(
        "-".join(parts), tuple(sorted(set(packages))), commands, release=release.name, package_sources=sources
    )
    return BuilderSpec(image, php, tuple(warnings), archive)


def _debian_release(application: Application, settings: BuildSettings) -> debian.Release:
    """Return the Debian release that provides the application's runtime, which is also the one that its nodes run."""
    runtime, version, source = application.runtime, application.version, settings.php_source
    if runtime == "php":
        if source is not None:
            if source.suite not in debian.RELEASES:
                raise BuildError(f"php_source: suite must be {' or '.join(debian.RELEASES)}, not {source.suite!r}")
            if version in php_versions(supplied := debian.RELEASES[source.suite], source):
                return supplied
        wanted, hint = version, ", or set `php_source` in the inventory to a source that has it"
    elif runtime == "nodejs":
        wanted, hint = version.split(".")[0], ""
    else:
        return debian.DEFAULT
    if found := debian.release_where(lambda release: getattr(release, runtime) == wanted):
        return found
    choices = " or ".join(f"`type: {runtime}:{getattr(release, runtime)}`" for release in debian.RELEASES.values())
    raise BuildError(
        f"{application.file}: type: `{runtime}:{version}` is not in any supported Debian release; write {choices}{hint}"
    )


def _required_source(
    application: Application, release: debian.Release, source: PackageSource | None
) -> PackageSource | None:
    """Return ``source`` if it provides a PHP version or extension that the application needs and Debian lacks."""
    version = application.version
    if source is None or version not in source.versions:
        return None
    in_debian = (table.availability(name, version, from_source=False) for name in extensions_of(application))
    if version == release.php and Availability.UNAVAILABLE not in in_debian:
        return None
    return source


def _check_extensions(application: Application, release: debian.Release, *, from_source: bool) -> list[str]:
    """Return warnings for extensions that cannot be provided or disabled; raise BuildError if one has no package."""
    version, warnings = application.version, []
    disabled = set(map(table.normalize_extension, application.disabled_extensions))
    for name in (name for name in application.extensions if table.normalize_extension(name) not in disabled):
        availability = table.availability(name, version, from_source=from_source)
        if availability is Availability.UNSERVED:
            warnings.append(
                f"{application.file}: runtime.extensions: `{name}` is not supported"
                f" ({table.UNSUPPORTED[table.normalize_extension(name)]}); the application is built and runs without it"
            )
        elif availability is Availability.UNAVAILABLE:
            in_source = table.availability(name, version, from_source=True) is Availability.PACKAGED
            raise BuildError(
                f"{application.file}: runtime.extensions: Debian {release.name} has no package for `{name}`;"
                f" remove it{', or set `php_source` in the inventory to a source that has it' if in_source else ''}"
            )
    for name, reason in table.not_disabled(version, application.extensions, application.disabled_extensions).items():
        warnings.append(f"{application.file}: runtime.disabled_extensions: `{name}` stays enabled: {reason}")
    return warnings
