# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the steps of a build, in the same order and with the same log lines as Magento Cloud."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from trivet.errors import BuildError, TrivetError
from trivet.node.specs.php import loaded_extensions
from trivet.release.build import magento, verbatim
from trivet.release.build.archive import ArchiveRules, ArchiveSummary, check_size, pack, sha256_of
from trivet.release.build.builder import RUN_DIRECTORY, builder
from trivet.release.build.cache import locked_cache
from trivet.release.build.context import ENVIRONMENT_SCRIPT, BuildContext
from trivet.release.build.credentials import check_credentials
from trivet.release.build.dependencies import install_dependencies, install_packages
from trivet.release.build.lfs import find_pointers, reject_pointers, warn_about_pointers
from trivet.release.build.log import Log
from trivet.release.build.nodejs import install_nodejs
from trivet.release.build.recipe import BuilderSpec, builder_spec, extensions_of
from trivet.release.build.secrets import Secrets
from trivet.release.build.settings import BuildSettings
from trivet.release.build.splice import CannotSplice, splice
from trivet.release.build.store import ARCHIVE, FORMAT, ID_DIGITS, LOG, SBOM, Release, Store
from trivet.release.build.tree import Contents, Tree
from trivet.release.build.variables import build_environment, render_exports, render_ini
from trivet.release.project.application import Application
from trivet.text import abbreviate

HOOK = f"{RUN_DIRECTORY}/build-hook"
FIND_LARGE_FILE = "find /app -xdev -type f -size +{bytes}c -printf '%s %P\\n' | head -n 1"
MEASURE_TOTAL_SIZE = "du --summarize --apparent-size --block-size=1 /app | cut -f 1"
FIND_FIRST_ENTRY = 'find "/app/$(cat)" -mindepth 1 -maxdepth 1 -print -quit 2>/dev/null'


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


def _create_release(job: _BuildJob, cache: Path) -> dict[str, Any]:
    """Create the release, by patching an earlier one if possible, and return its manifest."""
    inputs_hash = release_name("", job.application, job.settings)
    sources = verbatim.collect_sources(job.contents, job.files, job.application, inputs_hash)
    if sources is None:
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

    rules = _archive_rules(job)
    packed = splice(base.archive, job.folder / ARCHIVE, job.files, changed, rules, verbatim.derived_paths(changed))
    job.log.step(f"Reusing the build of {base.name} with {abbreviate(sorted(changed), limit=3)}")
    manifest = _manifest(job, packed, base.manifest["built_with"])
    sbom_json = sbom.copy_for_release(base.parts.read_text(encoding="utf-8"), manifest["release"], job.contents.id)
    (job.folder / SBOM).write_text(sbom_json, encoding="utf-8")
    return manifest


def _build_in_container(job: _BuildJob, cache: Path) -> dict[str, Any]:
    """Run a full build in a builder container and return the manifest."""
    # Imported here because CycloneDX is slow to load and every command imports this module.
    from trivet.release.build import sbom

    application, settings, contents, log = job.application, job.settings, job.contents, job.log
    needs = builder_spec(application, settings)
    for warning in needs.warnings:
        log.warning(warning)
    with builder(
        needs.image,
        label=f"{settings.project}/{application.name}",
        cache=cache,
        with_network=settings.network,
        memory_mib=settings.memory_mib,
        progress=log.step,
    ) as container:
        work = BuildContext(container, application, settings, needs, contents, job.files, log)
        lfs_pointers = find_pointers(work.folder, contents.files)
        warn_about_pointers(work, lfs_pointers)
        container.copy_files(work.folder, contents.files)
        environment = _configure(work)
        check_credentials(work, environment)
        if needs.nodejs_archive:
            install_nodejs(work, needs.nodejs_archive)
        install_dependencies(work)
        install_packages(work)
        magento.before_hook(work)
        _run_hook(work)
        magento.after_hook(work)
        reject_pointers(work, lfs_pointers)
        packed = _pack_application(work, job.folder / ARCHIVE, _archive_rules(job, sbom.PACKAGE_FILES))
        debian_packages = container.check_output(sbom.DEBIAN_QUERY)
    log.step("Beaming package to its final destination.")
    manifest = _manifest(job, packed, {"image": needs.image.alias, "packages": _tool_versions(debian_packages, needs)})
    sbom_json = sbom.generate(manifest["release"], contents.id, packed.kept, debian_packages)
    (job.folder / SBOM).write_text(sbom_json, encoding="utf-8")
    return manifest


def _manifest(job: _BuildJob, packed: ArchiveSummary, built_with: Mapping[str, Any]) -> dict[str, Any]:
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
        "files": packed.files,
        "bytes": packed.size_bytes,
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


def _archive_rules(job: _BuildJob, keep: Sequence[str] = ()) -> ArchiveRules:
    return ArchiveRules(
        secrets=Secrets(job.settings.secrets),
        mounts=[mount.path for mount in job.application.mounts],
        largest_bytes=job.settings.largest_bytes,
        largest_file_bytes=job.settings.largest_file_bytes,
        keep=keep,
    )


def _pack_application(work: BuildContext, archive: Path, rules: ArchiveRules) -> ArchiveSummary:
    # Background processes started by a hook could still be writing files.
    work.builder.kill_processes()
    check_result(work, rules)
    work.log.step("Compressing application.")
    with work.builder.export_application() as stream:
        return pack(stream, archive, rules)


def _tool_versions(debian_packages: str, needs: BuilderSpec) -> dict[str, str]:
    reported = ("composer", "nodejs", "npm", f"php{needs.php}-cli")
    rows = (line.split() for line in debian_packages.splitlines())
    versions = {name: version for name, version, _architecture in rows if name in reported}
    return versions | ({"nodejs": needs.nodejs_archive.version} if needs.nodejs_archive else {})


def check_result(work: BuildContext, rules: ArchiveRules) -> None:
    """Enforce the size limits, and warn about files that a mount will hide."""
    work.log.step("Executing pre-flight checks...")
    large = work.builder.run_script(FIND_LARGE_FILE.format(bytes=rules.largest_file_bytes), "", user=0).stdout.strip()
    if large:
        size, _, name = large.partition(" ")
        check_size(f"app/{name}", int(size), 0, rules)
    total = work.builder.run_script(MEASURE_TOTAL_SIZE, "", user=0).stdout.strip()
    check_size("app", 0, int(total), rules)
    for mount in work.application.mounts:
        if work.builder.run_script(FIND_FIRST_ENTRY, mount.path, user=0).stdout.strip():
            work.log.warning(f"The mount '/{mount.path}' has a path that overlaps with a non-empty folder.")
            work.log.warning("Files that the repository or the build hook put there will be hidden at runtime.")
