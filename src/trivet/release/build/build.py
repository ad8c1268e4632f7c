# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of a build, in the same order and with the same log lines as Magento Cloud."""

from __future__ import annotations

import hashlib
import json
import stat
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import cached_property
from pathlib import Path
from typing import Any

from trivet.containers.shell import remove_directory
from trivet.errors import BuildError, TrivetError
from trivet.node.services.application.segments import Member
from trivet.node.specs.application import HOME
from trivet.node.specs.php import loaded_extensions
from trivet.release.build import magento, steps, verbatim
from trivet.release.build.archive import ROOT, ArchiveRules, hidden_mounts, read_file, sha256_of
from trivet.release.build.builder import RUN_DIRECTORY, builder
from trivet.release.build.cache import locked_cache, workspace_directory
from trivet.release.build.context import ENVIRONMENT_SCRIPT, BuildContext
from trivet.release.build.credentials import check_credentials
from trivet.release.build.dependencies import install_dependencies, install_packages
from trivet.release.build.lfs import find_pointers, reject_pointers, warn_about_pointers
from trivet.release.build.log import Log
from trivet.release.build.nodejs import install_nodejs
from trivet.release.build.pack import pack
from trivet.release.build.recipe import BuilderSpec, builder_spec, extensions_of
from trivet.release.build.secrets import Secrets
from trivet.release.build.settings import BuildSettings
from trivet.release.build.splice import CannotSplice, splice
from trivet.release.build.store import ARCHIVE, FORMAT, ID_DIGITS, LOG, SBOM, Release, Store
from trivet.release.build.tree import Contents, Tree
from trivet.release.build.variables import build_environment, render_exports, render_ini
from trivet.release.build.workspace import Workspace, source_origins
from trivet.release.project.application import Application
from trivet.text import abbreviate

HOOK = f"{RUN_DIRECTORY}/build-hook"
EARLIER_ARCHIVES = 5
"""How many of an application's latest archives a new one may copy segments from."""


def release_name(tree_id: str, application: Application, settings: BuildSettings) -> str:
    """Return the release name: the application name plus a hash of all build inputs.

    Raises:
        BuildError: The application requires a runtime or extension that is not available.
    """
    needs = builder_spec(application, settings)
    parts = [
        tree_id,
        settings.project,
        application.to_dict(),
        f"{application.runtime}:{application.version}",
        needs.image.digest,
        dict(settings.variables),
        _hash_secrets(settings.secrets),
        *([needs.nodejs_archive.version] if needs.nodejs_archive else []),
        *magento.hash_inputs(application, settings),
    ]
    digest = hashlib.sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()
    return f"{application.name}-{digest[:ID_DIGITS]}"


def _hash_secrets(secrets: Mapping[str, str]) -> str:
    """Hash the secrets with scrypt: release names are public and must not allow cheap guessing of a secret."""
    if not secrets:
        return ""
    text = json.dumps(dict(secrets), sort_keys=True).encode()
    return hashlib.scrypt(text, salt=b"trivet release", n=2**14, r=8, p=1, dklen=16).hex()


def build(
    tree: Tree,
    application: Application,
    *,
    store: Store,
    settings: BuildSettings,
    output: Callable[[str], None],
) -> Release:
    """Build a release, or reuse an existing one with the same inputs.

    Args:
        output: Called with each log line as it is written.

    Raises:
        BuildError: The build failed. Existing releases are unchanged, and the log is saved under ``failed``.
        InputError: The tree does not contain the application's root directory.
        GridError: This machine cannot create containers.
    """
    contents = tree.contents(application.root)
    name = store.newest(release_name(contents.id, application, settings))

    def waiting() -> None:
        output(f"Waiting for another build of application '{application.name}' to finish.")

    with locked_cache(settings, application.name, waiting) as cache, store.staged(name) as folder:
        log = Log(folder / LOG, output, Secrets(settings.secrets))
        version = f"{application.runtime}:{application.version}"
        log.line(f"Building application '{application.name}' (runtime type: {version}, tree: {contents.id[:7]})")
        if contents.uncommitted:
            log.warning(f"The build includes uncommitted changes: {abbreviate(contents.uncommitted, limit=3)}")
        if store.has(name) and not settings.rebuild:
            try:
                existing = store.get(name)
            except BuildError as error:
                # A Git push has no way to request a rebuild.
                log.warning(f"{error.message}; rebuilding it")
            else:
                log.step("Reusing existing build for this tree ID")
                log.close()
                return existing
        job = _BuildJob(tree, contents, application, settings, name, folder, log, store)
        try:
            manifest = _create_release(job, cache)
        except BuildError as error:
            log.line(f"E: Error building project: {error.message}")
            log_path = store.keep_log(folder, name)
            raise BuildError(error.message, error.next_command or f"less {log_path}") from error
        except TrivetError as error:
            log.line(f"E: {error.message}")
            raise
        finally:
            log.close()
        release = store.publish(folder, manifest["release"], manifest)
        if release.name != name:
            store.supersede(name, release.name)
        return release


@dataclass(frozen=True)
class _BuildJob:
    """The inputs of one build. ``folder`` is the staging directory of the new release."""

    tree: Tree
    contents: Contents
    application: Application
    settings: BuildSettings
    name: str
    folder: Path
    log: Log
    store: Store

    @property
    def files(self) -> Path:
        return self.tree.folder(self.application.root)

    @cached_property
    def inputs_hash(self) -> str:
        """A hash of the inputs other than the files."""
        return release_name("", self.application, self.settings)

    @cached_property
    def sources(self) -> verbatim.Sources | None:
        return verbatim.collect_sources(self.contents, self.files, self.application, self.inputs_hash)

    @property
    def rules(self) -> ArchiveRules:
        mounts, settings = [mount.path for mount in self.application.mounts], self.settings
        return ArchiveRules(Secrets(settings.secrets), mounts, settings.largest_bytes, settings.largest_file_bytes)


def _create_release(job: _BuildJob, cache: Path) -> dict[str, Any]:
    """Create the release, by patching an earlier one if possible, and return its manifest."""
    if (sources := job.sources) is None:
        return _build_in_container(job, cache)
    sources.keep(job.folder)
    base = None if job.settings.rebuild else verbatim.find_base_release(sources, job.store)
    if base is not None and not find_pointers(job.files, base[1]):
        try:
            return _splice_release(job, *base)
        except CannotSplice as error:
            job.log.step(f"Not reusing {base[0].name}: {error}.")
    return _build_in_container(job, cache)


def _splice_release(job: _BuildJob, base: Release, changed: Mapping[str, str | None]) -> dict[str, Any]:
    """Create the release by replacing the ``changed`` files in ``base``, and return its manifest.

    Raises:
        CannotSplice: The build of ``base`` modified one of these files.
    """
    from trivet.release.build import sbom

    members = splice(base.archive, job.folder / ARCHIVE, job.files, changed, job.rules, verbatim.derived_paths(changed))
    job.log.step(f"Reusing the build of {base.name} with {abbreviate(sorted(changed), limit=3)}")
    manifest = _manifest(job, members, base.manifest["built_with"])
    sbom_json = sbom.copy_for_release(base.parts.read_text(encoding="utf-8"), manifest["release"], job.contents.id)
    (job.folder / SBOM).write_text(sbom_json, encoding="utf-8")
    return manifest


def _build_in_container(job: _BuildJob, cache: Path) -> dict[str, Any]:
    """Run the build in a builder container and return the manifest."""
    # Imported here because CycloneDX is slow to load and every command imports this module.
    from trivet.release.build import sbom

    application, settings = job.application, job.settings
    needs = builder_spec(application, settings)
    for warning in needs.warnings:
        job.log.warning(warning)
    directory = workspace_directory(settings.cache, settings.project, application.name)
    if settings.rebuild:
        remove_directory(directory)
    workspace = Workspace(directory, _hash_secrets(settings.secrets))
    debian_packages = _run_builder(job, needs, cache, workspace, sbom.DEBIAN_QUERY)
    members = _pack_application(job, workspace)
    job.log.step("Beaming package to its final destination.")
    manifest = _manifest(job, members, {"image": needs.image.alias, "packages": _tool_versions(debian_packages, needs)})
    files = {member.name.removeprefix(f"{ROOT}/") for member in members if stat.S_ISREG(member.mode)}
    lists = {path: (workspace.app / path).read_bytes() for path in sbom.PACKAGE_FILES if path in files}
    sbom_json = sbom.generate(manifest["release"], job.contents.id, lists, debian_packages)
    (job.folder / SBOM).write_text(sbom_json, encoding="utf-8")
    return manifest


def _run_builder(job: _BuildJob, needs: BuilderSpec, cache: Path, workspace: Workspace, query: Sequence[str]) -> str:
    """Build the application in the workspace, and return the output of ``query`` in the builder."""
    application, settings, contents, log = job.application, job.settings, job.contents, job.log
    origins, folders = source_origins(job.files, contents.blobs), {HOME: workspace.app}
    packages = None
    if job.sources is not None:
        folders[steps.COMPILED] = steps.compiled_directory(workspace, job.sources.rest)
        if key := steps.packages_key(application, job.files, contents.blobs, job.inputs_hash):
            packages = steps.Packages(workspace, key, origins)
    workspace.app.mkdir(parents=True, exist_ok=True)
    with builder(
        needs.image,
        label=f"{settings.project}/{application.name}",
        cache=cache,
        folders=folders,
        with_network=settings.network,
        memory_mib=settings.memory_mib,
        progress=log.step,
    ) as container:
        # Only now is the builder of a killed build gone, which could still write to the workspace.
        if not (has_packages := packages is not None and packages.restore()):
            workspace.restore(origins)
        work = BuildContext(container, application, settings, needs, contents, job.files, log)
        lfs_pointers = find_pointers(work.folder, contents.files)
        warn_about_pointers(work, lfs_pointers)
        environment = _configure(work)
        if not has_packages:
            check_credentials(work, environment)
        if needs.nodejs_archive:
            install_nodejs(work, needs.nodejs_archive)
        install_dependencies(work)
        if has_packages:
            log.step("Reusing the Composer packages of the last build.")
        elif packages is not None:
            packages.install(work)
        install_packages(work)
        if job.sources is not None:
            steps.wrap_php(work)
        magento.before_hook(work)
        _run_hook(work)
        magento.after_hook(work)
        reject_pointers(work, lfs_pointers)
        return container.check_output(query)


def _manifest(job: _BuildJob, members: Sequence[Member], built_with: Mapping[str, Any]) -> dict[str, Any]:
    application, contents, archive = job.application, job.contents, job.folder / ARCHIVE
    digest, is_php = sha256_of(archive), application.runtime == "php"
    return {
        "format": FORMAT,
        "release": job.store.name_for(job.name, digest),
        "application": application.name,
        "tree": contents.id,
        "commit": None if contents.uncommitted else job.tree.commit,
        "created": datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ"),
        "runtime": f"{application.runtime}:{application.version}",
        "php": application.version if is_php else None,
        "extensions": list(extensions_of(application)) if is_php else [],
        "built_with": built_with,
        "files": sum(not stat.S_ISDIR(member.mode) for member in members),
        "bytes": sum(member.size for member in members),
        "archive": {"sha256": digest, "bytes": archive.stat().st_size},
    }


def _configure(work: BuildContext) -> dict[str, str]:
    """Write the PHP and shell configuration into the builder, and return the build's environment variables."""
    work.log.step("Generating runtime configuration.")
    environment = build_environment(work.application, work.settings, work.contents.id)
    work.builder.write(ENVIRONMENT_SCRIPT, render_exports(environment))
    if work.needs.php:
        folder = f"/etc/php/{work.needs.php}/cli/conf.d"
        work.builder.write(f"{folder}/98-application.ini", work.read_source("php.ini"))
        work.builder.write(f"{folder}/99-build.ini", render_ini(work.application, work.settings))
        installed = loaded_extensions(work.needs.php, work.application.extensions)
        if disabled := sorted({*installed} - {*extensions_of(work.application)}):
            work.builder.check_output(["phpdismod", "-v", work.needs.php, "-s", "cli", *disabled], user=0)
    return environment


def _run_hook(work: BuildContext) -> None:
    """Run the build hook as a single script; the last command determines its exit code."""
    script = work.application.hooks.get("build", "")
    if not script:
        return
    work.log.step("Executing build hook...")
    work.builder.write(HOOK, script)
    if status := work.run(["sh", HOOK]):
        raise BuildError(f"The build hook failed with status code {status}. Aborted build.")


def _pack_application(job: _BuildJob, workspace: Workspace) -> list[Member]:
    job.log.step("Executing pre-flight checks...")
    members = workspace.members(job.rules)
    workspace.save()
    for mount in hidden_mounts(members, job.rules.mounts):
        job.log.warning(f"The mount '/{mount}' has a path that overlaps with a non-empty folder.")
        job.log.warning("Files that the repository or the build hook put there will be hidden at runtime.")
    job.log.step("Compressing application.")
    earlier = [release.archive for release in job.store.list() if release.application == job.application.name]
    pack(
        members,
        lambda member: read_file(f"{workspace.app}{member.name.removeprefix(ROOT)}"),
        job.folder / ARCHIVE,
        [] if job.settings.rebuild else earlier[:EARLIER_ARCHIVES],
    )
    return members


def _tool_versions(debian_packages: str, needs: BuilderSpec) -> dict[str, str]:
    reported = ("composer", "nodejs", "npm", f"php{needs.php}-cli")
    rows = (line.split() for line in debian_packages.splitlines())
    versions = {name: version for name, version, _architecture in rows if name in reported}
    return versions | ({"nodejs": needs.nodejs_archive.version} if needs.nodejs_archive else {})
