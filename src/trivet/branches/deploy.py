# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploy a release to a branch environment, using the node agent in its application container."""

from __future__ import annotations

import base64
import json
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import trivet
from trivet.branches import packages, solr
from trivet.branches.containers import APPLICATION, Containers
from trivet.branches.images import DATABASE, IMAGES_BY_TYPE, REDIS, SOLR, USER, image_of
from trivet.branches.release_cache import ReleaseCache
from trivet.branches.state import ACTIVE, APPLICATION_NUMBER, CREATING, BranchEnvironment
from trivet.branches.versions import installable_php, inventory_variables, php_source_of, versions_for_new
from trivet.changes.deploy.compose import DeployConfiguration
from trivet.changes.deploy.database import accounts_script
from trivet.changes.deploy.preflight import require
from trivet.changes.deploy.source import CheckedProject, Source, release_store
from trivet.changes.deploy.steps import page_problem
from trivet.changes.rollout.agents import PRINT_AGENT_MAIN, expected_agent_main
from trivet.errors import ChangeHalted, GridError, InputError
from trivet.model import Environment, Node
from trivet.node.agent import archive
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import HOOKS, RELEASES
from trivet.node.specs.host import AGENT_ARCHIVE, AGENT_PROGRAM
from trivet.node.specs.redis import DATA_DIRECTORY as REDIS_DIRECTORY
from trivet.node.specs.registry import terms_of
from trivet.node.specs.solr import ENABLED as SOLR_ENABLED
from trivet.paths import collection_root
from trivet.release.build import BuildSettings, Release
from trivet.release.project.application import Relationship
from trivet.release.project.services import CONTAINER_ID, Service
from trivet.release.runtime.versions import check_versions

Log = Callable[[str], None]
HOOK_SECONDS = 3600.0
READY_SECONDS = 120.0
DISK_MIB = 1024
"""Disk quota of a container that has no ``disk`` setting."""
UNITS = ("trivet-shared.service", "trivet-release.service", "nginx.service")
"""Units of the application container. ``trivet-release`` reactivates the last active release."""
SERVICES_FILE = "/etc/trivet/services"
"""Lists each service's host and port. Cron jobs start once all of them respond."""
INTERNAL = "internal"
"""The DNS domain that an environment's containers use for each other, as on Adobe Commerce Cloud."""
RELEASE_DEVICE_PREFIX = "code-"
"""Name prefix of the Incus device that mounts a release."""
INSTALL_AGENT = """
base64 --decode >"$1.new"
chmod --reference="$1" "$1.new"
python3 -I -S "$1.new" compile
sync --file-system "$1.new"
mv "$1.new" "$1"
systemctl try-restart --no-block trivet-cron.service
"""
INSTALL_WRAPPER = 'cat >"$1.new"; chmod --reference="$1" "$1.new"; mv "$1.new" "$1"'


def as_environment(branch: BranchEnvironment) -> Environment:
    """Represent a branch as an ``Environment`` with a single node: the application container."""
    address, variables = branch.address(APPLICATION_NUMBER), inventory_variables(branch)
    return Environment(
        name=branch.branch,
        inventory=Path(branch.id),
        nodes=(Node(APPLICATION, APPLICATION_NUMBER, address),),
        gateways=(),
        size="6",
        domains=(branch.host,),
        variables={**variables, "trivet_secrets": dict(branch.secrets), "trivet_application": {"user": USER}},
        terms=terms_of({**variables, SOLR_ENABLED.name: True}),
    )


def open_project(source: Source, branch: BranchEnvironment, log: Log) -> AbstractContextManager[CheckedProject]:
    """Open a project for a branch environment.

    A branch never counts as production, whatever its name, so route domains become subdomains of its host name.
    """
    keeps_containers = branch.state == ACTIVE or bool(source.releases and branch.state == CREATING)
    return source.opened(
        replace(as_environment(branch), name=branch.id),
        log,
        active_php=partial(_active_php, branch),
        php_versions=installable_php(branch) if keeps_containers else versions_for_new(branch.inherited),
    )


def _active_php(branch: BranchEnvironment) -> str | None:
    return release_store().php_of(branch.release) if branch.release else None


def check_before_build(opened: CheckedProject, branch: BranchEnvironment, settings: BuildSettings, log: Log) -> None:
    """Check that a branch can run a project. Call this after selecting the branch's Debian release.

    Raises:
        InputError: Lists every incompatibility.
    """
    check_services(opened, branch)
    require(
        # A branch runs one application.
        replace(opened.project, applications=(opened.application,)),
        as_environment(branch),
        opened.tree.directory,
        log,
        is_built=bool(opened.built),
        active_php=partial(_active_php, branch),
        build_variables={**settings.variables, **settings.secrets},
    )


def service_host(service: str) -> str:
    return f"{service}.{INTERNAL}"


def service_endpoint(item: Relationship, service: Service) -> tuple[str, int]:
    """Return the host and port of a relationship. Read-only relationships use the same container."""
    return service_host(service.id), IMAGES_BY_TYPE[service.type].port


def check_services(opened: CheckedProject, branch: BranchEnvironment) -> None:
    """Reject services with an unsupported type, version or name, and existing services that changed type."""
    for service in opened.project.services:
        image, previous_type = image_of(service), branch.services.get(service.id)
        if image is SOLR and previous_type is None:
            solr.archive()
        if not CONTAINER_ID.fullmatch(service.id):
            raise InputError(
                f"services.yaml: {service.id} is not a valid container name: use lower-case letters, digits "
                f"and dashes, and any name except {APPLICATION}"
            )
        if previous_type is not None and IMAGES_BY_TYPE[previous_type] is not image:
            raise InputError(
                f"services.yaml: changing {service.id} from {previous_type} to {service.type} would lose its data",
                "give the new service another name",
            )
    target = f"a branch environment with {opened.application.runtime}:{opened.application.version}"
    check_versions(opened.project.services, as_environment(branch).terms, target)


def disk_quotas(opened: CheckedProject) -> dict[str, int]:
    """Return each container's disk quota in MiB, from the ``disk`` settings of the application and its services."""
    services = {service.id: service.disk_mb or DISK_MIB for service in opened.project.services}
    return {APPLICATION: opened.application.disk_mb or DISK_MIB, **services}


def container_numbers(branch: BranchEnvironment) -> dict[str, int]:
    return {name: number for number, name in enumerate((APPLICATION, *branch.services), APPLICATION_NUMBER)}


def hosts_file(branch: BranchEnvironment) -> str:
    """Return ``/etc/hosts`` for all containers. Java needs to resolve its own container's name."""
    lines = [
        f"{branch.address(number)} {service_host(name)} {name}\n" for name, number in container_numbers(branch).items()
    ]
    return f"127.0.0.1 localhost\n{branch.address(APPLICATION_NUMBER)} {branch.host}\n" + "".join(lines)


def services_file(branch: BranchEnvironment) -> str:
    return "".join(f"{service_host(name)} {IMAGES_BY_TYPE[kind].port}\n" for name, kind in branch.services.items())


def write_host_files(branch: BranchEnvironment, outbound: bool, name: str) -> None:
    """Write a container's hosts file and resolver settings. It gets a name server only with outbound access."""
    containers = Containers(branch)
    containers.write(name, "/etc/hosts", hosts_file(branch))
    # Without a name server the resolver queries localhost, where nothing listens, so lookups fail immediately.
    containers.write(name, "/etc/resolv.conf", f"nameserver {branch.gateway}\n" if outbound else "")
    if name == APPLICATION:
        containers.write(name, SERVICES_FILE, services_file(branch))


def redis_settings(branch: BranchEnvironment, *, persistent: bool) -> str:
    """Return the Redis configuration: persistence for sessions, or LRU eviction for a cache."""
    storage = "save 300 1\nappendonly yes\n" if persistent else 'save ""\nmaxmemory-policy allkeys-lru\n'
    return (
        f"bind 0.0.0.0\nport {REDIS.port}\ndir {REDIS_DIRECTORY.default}\nmaxmemory 64mb\n{storage}"
        f"requirepass {branch.secrets['redis_password']}\n"
    )


def mounted_releases(containers: Containers) -> list[str]:
    return [
        device.removeprefix(RELEASE_DEVICE_PREFIX)
        for device in containers.devices(APPLICATION)
        if device.startswith(RELEASE_DEVICE_PREFIX)
    ]


def wait_for_services(containers: Containers, branch: BranchEnvironment) -> None:
    for name, kind in branch.services.items():
        if not containers.wait_until(name, IMAGES_BY_TYPE[kind].ready(branch.debian_release), READY_SECONDS):
            raise ChangeHalted(
                f"{branch.branch}: service {name} is not responding", f"trivet environment info {branch.branch}"
            )


def wait_for_system(branch: BranchEnvironment) -> None:
    """Wait until the application container has started its units, including any previously active release."""
    check = "; ".join(f"systemctl is-active --quiet {unit}" for unit in UNITS)
    if not Containers(branch).wait_until(APPLICATION, ["sh", "-ec", check], READY_SECONDS):
        raise ChangeHalted(f"{branch.branch}: timed out waiting for the application container to start")


class BranchDeployer:
    def __init__(self, branch: BranchEnvironment, code: ReleaseCache, log: Log) -> None:
        self._branch = branch
        self._containers = Containers(branch)
        self._code = code
        self._log = log

    def apply(self, release: Release, config: DeployConfiguration) -> None:
        """Prepare a release alongside the active one, then activate it.

        Raises:
            ChangeHalted: A step failed. If that was before activation, the previous release stays active.
        """
        instance = config.instance
        name = instance.name
        try:
            self._prepare(release, config)
            self._run_hook(instance, HOOKS[0])
            self._check_pages(self._call_agent("warm", name), instance.health_page)
            self._call_agent("record", name)
            self._log(f"Opening application {instance.application} and its relationships")
            self._call_agent("serve", name)
        except (GridError, ChangeHalted, InputError) as error:
            self._containers.try_command(APPLICATION, ["trivet-agent", "release", "discard", name], seconds=120)
            if self._branch.release != release.name:
                self._unmount(release.name)
            raise ChangeHalted(error.message, f"trivet environment push DIR {self._branch.branch}") from error
        try:
            self._run_hook(instance, HOOKS[1])
        finally:
            self._call_agent("work")
            self._call_agent("retire", name)
        for mounted in mounted_releases(self._containers):
            if mounted != release.name:
                self._unmount(mounted)

    def _prepare(self, release: Release, config: DeployConfiguration) -> None:
        containers, description = self._containers, json.dumps(config.instance.to_dict())
        self._log("Preparing deployment")
        self._update_agent()
        self._install_php(description)
        code = self._code.unpack(release, config.instance, self._branch.member)
        containers.mount_directory(
            APPLICATION, f"{RELEASE_DEVICE_PREFIX}{release.name}", str(code), str(RELEASES.default / release.name)
        )
        self._call_agent("mounts", stdin=description)
        wait_for_services(containers, self._branch)
        database = next(
            (name for name, kind in self._branch.services.items() if IMAGES_BY_TYPE[kind] is DATABASE), None
        )
        if config.accounts and database is not None:
            containers.run_command(
                database, ["mariadb", "--batch", "--delimiter=//"], stdin=accounts_script(config.accounts)
            )
        for name, cores in config.cores.items():
            solr.configure(containers, name, cores)
        self._check_pages(self._call_agent("prepare", stdin=description), health_page=None)

    def _update_agent(self) -> None:
        """Replace an outdated agent, which converge does not manage here.

        It may come from an earlier Trivet version, a snapshot or a parent environment.
        """
        run = partial(self._containers.run_command, APPLICATION)
        if run(["python3", "-I", "-S", "-c", PRINT_AGENT_MAIN]).strip() == expected_agent_main():
            return
        self._log("  updating the agent")
        # Install the wrapper first, because the archive's version decides whether the update runs again.
        wrapper = (collection_root() / "roles" / "agent" / "templates" / "trivet-agent.j2").read_text(encoding="utf-8")
        run(["sh", "-ec", INSTALL_WRAPPER, "sh", str(AGENT_PROGRAM.default)], stdin=wrapper)
        encoded_archive = base64.b64encode(archive.build(Path(trivet.__file__).parent)).decode()
        run(["sh", "-ec", INSTALL_AGENT, "sh", str(AGENT_ARCHIVE.default)], stdin=encoded_archive)

    def _install_php(self, description: str) -> None:
        """Install the PHP version and extensions that an instance needs and the container lacks."""
        missing = self._call_agent("runtime", "--check", stdin=description)["missing"]
        if not missing:
            return
        self._log(f"  installing {', '.join(missing)}")
        release, source = self._branch.debian_release, php_source_of(self._branch)
        with packages.staged_packages(self._containers, missing, release, source) as directory:
            self._call_agent("runtime", "--packages", directory, stdin=description)

    def _run_hook(self, instance: Instance, hook: str) -> None:
        if hook not in instance.hooks:
            return
        self._log(f"Executing {hook.replace('_', '-')} hook for application {instance.application}")
        arguments = ("hook", instance.name, hook, "--timeout", str(HOOK_SECONDS))
        self._call_agent(*arguments, on_stderr=lambda line: self._log(f"  {line}"))

    def _check_pages(self, response: Mapping[str, Any], health_page: str | None) -> None:
        for page in response["warmed"]:
            if (problem := page_problem(page, health_page)) is not None:
                raise ChangeHalted(f"{page['path']} of the new release {problem}")

    def _call_agent(self, *words: str, stdin: str = "", on_stderr: Log = lambda line: None) -> dict[str, Any]:
        """Run ``trivet-agent release`` in the container, and return its JSON response."""
        command = ["trivet-agent", "release", *words]
        code, output = self._containers.stream_command(APPLICATION, command, on_stderr, stdin=stdin)
        try:
            response: dict[str, Any] = json.loads(output)
        except ValueError:
            response = {"error": output.strip()}
        if code != 0:
            raise ChangeHalted(
                f"{self._branch.branch}: {response.get('error') or f'{words[0]} exited with code {code}'}"
            )
        return response

    def _unmount(self, release: str) -> None:
        self._containers.unmount_directory(APPLICATION, f"{RELEASE_DEVICE_PREFIX}{release}")
