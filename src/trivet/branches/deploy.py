# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings a release live in a branch environment: by the agent of a node, in the container of the application."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

from trivet.branches import packages, solr
from trivet.branches.agent import update_agent
from trivet.branches.containers import APPLICATION, Containers
from trivet.branches.images import DATABASE, KINDS, REDIS, SOLR, USER, image_of
from trivet.branches.release_cache import Code
from trivet.branches.state import ACTIVE, APPLICATION_NUMBER, MAKING, BranchEnvironment
from trivet.branches.versions import installable_php, inventory_variables, php_source_of, versions_for_new
from trivet.changes.deploy.compose import Composed, compose
from trivet.changes.deploy.database import accounts_script
from trivet.changes.deploy.preflight import require
from trivet.changes.deploy.source import CheckedProject, Source, release_store
from trivet.changes.deploy.steps import complaint
from trivet.errors import ChangeHalted, GridError, InputError
from trivet.model import Environment, Node
from trivet.node.services.application.instance import Instance
from trivet.node.specs.application import HOOKS, RELEASES
from trivet.node.specs.redis import DATA_DIRECTORY as REDIS_DIRECTORY
from trivet.node.specs.registry import terms_of
from trivet.node.specs.solr import ENABLED as SOLR_ENABLED
from trivet.release.build import BuildSettings, Release
from trivet.release.project.application import Relationship
from trivet.release.project.services import CONTAINER_ID, Service
from trivet.release.runtime.versions import check_versions

Say = Callable[[str], None]
"""Takes a line of the log."""
HOOK_SECONDS = 3600.0
READY_SECONDS = 120.0
DISK_MIB = 1024
"""Of a container whose files name no ``disk``."""
UNITS = ("trivet-shared.service", "trivet-release.service", "nginx.service")
"""Of the application's container: the second has it serve the release that it served last."""
SERVICES_FILE = "/etc/trivet/services"
"""Host and port of each service: crons begin when all of them answer."""
INTERNAL = "internal"
"""The domain of the containers of an environment among themselves, as the platform's."""


def as_environment(branch: BranchEnvironment) -> Environment:
    """The environment as the rest of Trivet knows environments: one node, which is the application's container."""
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


def opened_project(source: Source, branch: BranchEnvironment, say: Say) -> AbstractContextManager[CheckedProject]:
    """A project for a branch environment. None is production, whatever its branch is called: the hosts of customers
    become hosts below its own.
    """
    keeps_containers = branch.state == ACTIVE or bool(source.releases and branch.state == MAKING)
    return source.opened(
        replace(as_environment(branch), name=branch.id),
        say,
        active_php=partial(_active_php, branch),
        php_versions=installable_php(branch) if keeps_containers else versions_for_new(branch.inherited),
    )


def _active_php(branch: BranchEnvironment) -> str | None:
    return release_store().php_of(branch.release) if branch.release else None


def check_before_build(opened: CheckedProject, branch: BranchEnvironment, settings: BuildSettings, say: Say) -> None:
    """Compare a project with a branch, once the branch's Debian release is selected.

    Raises:
        InputError: With every reason why the branch cannot run it.
    """
    check_services(opened, branch)
    require(
        # A branch runs one application.
        replace(opened.project, applications=(opened.application,)),
        as_environment(branch),
        opened.tree.directory,
        say,
        is_built=bool(opened.built),
        active_php=partial(_active_php, branch),
        build_variables={**settings.variables, **settings.secrets},
    )


def service_host(service: str) -> str:
    """The host name of a service within its environment."""
    return f"{service}.{INTERNAL}"


def reach(item: Relationship, service: Service) -> tuple[str, int]:
    """Where an application finds a service: in its own container. One that only reads asks the same one."""
    del item
    return service_host(service.id), KINDS[service.type].port


def check_services(opened: CheckedProject, branch: BranchEnvironment) -> None:
    """Refuse services that Integration does not have, or not so new, and a service that has become another.

    Raises:
        InputError: naming the first.
    """
    there = branch.services
    for service in opened.project.services:
        image = image_of(service)
        if image is SOLR and service.id not in there:
            solr.archive()
        if not CONTAINER_ID.fullmatch(service.id):
            raise InputError(
                f"services.yaml: {service.id} cannot name a container of Integration: use lower-case letters, digits "
                f"and dashes, and not {APPLICATION}"
            )
        if service.id in there and KINDS[there[service.id]] is not image:
            was = there[service.id]
            raise InputError(
                f"services.yaml: {service.id} was {was} and is {service.type} now: its data would be lost",
                "give the new service another name",
            )
    where = f"a branch environment with {opened.application.runtime}:{opened.application.version}"
    check_versions(opened.project.services, as_environment(branch).terms, where)


def disks_of(opened: CheckedProject) -> dict[str, int]:
    """How many MiB each container may write: ``disk`` of the application and of its services."""
    services = {service.id: service.disk_mb or DISK_MIB for service in opened.project.services}
    return {APPLICATION: opened.application.disk_mb or DISK_MIB, **services}


def composed(
    branch: BranchEnvironment, opened: CheckedProject, release: Release, custom: Mapping[str, str]
) -> Composed:
    """What a release runs with in a branch environment.

    Args:
        custom: variables of the environment, by names as the platform has them.

    Raises:
        InputError: the application asks for what is not there.
    """
    environment = as_environment(branch)
    return compose(environment, opened.project, opened.application, release, opened.tree.directory, custom, reach)


def hosts_file(branch: BranchEnvironment) -> str:
    """Names and addresses of the containers of an environment; Java asks for the name of its own."""
    lines = ["127.0.0.1 localhost", f"{branch.address(APPLICATION_NUMBER)} {branch.host}"]
    named = enumerate((APPLICATION, *branch.services), start=APPLICATION_NUMBER)
    return (
        "\n".join([*lines, *(f"{branch.address(number)} {service_host(name)} {name}" for number, name in named)]) + "\n"
    )


def services_file(branch: BranchEnvironment) -> str:
    """Where the application's container finds its services, one a line."""
    return "".join(f"{service_host(name)} {KINDS[kind].port}\n" for name, kind in branch.services.items())


def name_names(containers: Containers, branch: BranchEnvironment, *, outbound: bool) -> None:
    """Have every container know the names of the others."""
    containers.each((APPLICATION, *branch.services), lambda name: write_names(containers, branch, name, outbound))


def write_names(containers: Containers, branch: BranchEnvironment, name: str, outbound: bool) -> None:
    """Have a container know the names of the others, and whom to ask for those of the world if it may go there."""
    containers.write(name, "/etc/hosts", hosts_file(branch))
    # Without a server the library asks this very container, where nobody listens: the answer is no, at once.
    containers.write(name, "/etc/resolv.conf", f"nameserver {branch.gateway}\n" if outbound else "")
    if name == APPLICATION:
        containers.write(name, SERVICES_FILE, services_file(branch))


def redis_settings(branch: BranchEnvironment, *, lasting: bool) -> str:
    """The configuration of a Redis: whole data sets are kept for sessions, a cache forgets what is old."""
    kept = "save 300 1\nappendonly yes\n" if lasting else 'save ""\nmaxmemory-policy allkeys-lru\n'
    return (
        f"bind 0.0.0.0\nport {REDIS.port}\ndir {REDIS_DIRECTORY.default}\nmaxmemory 64mb\n{kept}"
        f"requirepass {branch.secrets['redis_password']}\n"
    )


CODE = "code-"
"""Begins the name of the device by which a container sees a release."""


def releases_seen(containers: Containers) -> list[str]:
    """The releases whose code the application's container sees."""
    return [device.removeprefix(CODE) for device in containers.folders(APPLICATION) if device.startswith(CODE)]


def wait_for_services(containers: Containers, branch: BranchEnvironment) -> None:
    """Wait until every service answers.

    Raises:
        ChangeHalted: one does not within two minutes.
    """
    for name, kind in branch.services.items():
        if not containers.until(name, KINDS[kind].ready(branch.debian_release), READY_SECONDS):
            raise ChangeHalted(f"{branch.branch}: {name} does not answer", f"trivet environment info {branch.branch}")


def wait_for_system(containers: Containers, branch: BranchEnvironment) -> None:
    """Wait until the application's container serves what it served before, if it did.

    Raises:
        ChangeHalted: it does not within two minutes.
    """
    up = "; ".join(f"systemctl is-active --quiet {unit}" for unit in UNITS)
    if not containers.until(APPLICATION, ["sh", "-ec", up], READY_SECONDS):
        raise ChangeHalted(f"{branch.branch}: the container of the application does not come up")


def _answer(said: str) -> dict[str, Any]:
    try:
        found: dict[str, Any] = json.loads(said)
    except ValueError:
        return {"error": said.strip()}
    return found


class BranchDeployer:
    """The steps of a deploy in a branch environment.

    Args:
        code: of releases, on this machine.
        say: takes a line of the log.
    """

    def __init__(self, branch: BranchEnvironment, containers: Containers, code: Code, say: Say) -> None:
        self._branch = branch
        self._containers = containers
        self._code = code
        self._say = say

    def apply(self, release: Release, made: Composed) -> None:
        """Bring a release live: prepared beside the one that serves, which goes on when anything fails before.

        Raises:
            ChangeHalted: it failed; the release before goes on serving.
        """
        instance = made.instance
        name = instance.name
        try:
            self._prepare(release, made)
            self._hook(instance, HOOKS[0])
            self._need_pages(self._asked("warm", name), instance.health_page)
            self._asked("record", name)
            self._say(f"Opening application {instance.application} and its relationships")
            self._asked("serve", name)
        except (GridError, ChangeHalted, InputError) as error:
            self._containers.tried(APPLICATION, ["trivet-agent", "release", "discard", name], seconds=120)
            if self._branch.release != release.name:
                self._containers.hide_folder(APPLICATION, f"{CODE}{release.name}")
            raise ChangeHalted(error.message, f"trivet environment push DIR {self._branch.branch}") from error
        try:
            self._hook(instance, HOOKS[1])
        finally:
            self._asked("work")
            self._asked("retire", name)
        self._forget_releases(release)

    def _prepare(self, release: Release, made: Composed) -> None:
        containers, described = self._containers, json.dumps(made.instance.to_dict())
        self._say("Preparing deployment")
        update_agent(containers, self._say)
        self._install_php(described)
        code = self._code.unpacked(release, made.instance, self._branch.member)
        containers.show_folder(APPLICATION, f"{CODE}{release.name}", str(code), str(RELEASES.default / release.name))
        self._asked("mounts", stdin=described)
        wait_for_services(containers, self._branch)
        database = next((name for name, kind in self._branch.services.items() if KINDS[kind] is DATABASE), None)
        if made.accounts and database is not None:
            containers.ask(database, ["mariadb", "--batch", "--delimiter=//"], stdin=accounts_script(made.accounts))
        for name, cores in made.cores.items():
            solr.configure(containers, name, cores)
        self._need_pages(self._asked("prepare", stdin=described), health_page=None)

    def _install_php(self, description: str) -> None:
        """Install the PHP version and extensions of an instance that the container lacks."""
        missing = self._asked("runtime", "--check", stdin=description)["missing"]
        if not missing:
            return
        self._say(f"  installing {', '.join(missing)}")
        release, source = self._branch.debian_release, php_source_of(self._branch)
        with packages.delivered(self._containers, missing, release, source) as folder:
            self._asked("runtime", "--packages", folder, stdin=description)

    def _hook(self, instance: Instance, hook: str) -> None:
        if hook not in instance.hooks:
            return
        self._say(f"Executing {hook.replace('_', '-')} hook for application {instance.application}")
        words = ("hook", instance.name, hook, "--timeout", str(HOOK_SECONDS))
        self._asked(*words, tell=lambda line: self._say(f"  {line}"))

    def _need_pages(self, answer: Mapping[str, Any], health_page: str | None) -> None:
        for page in answer["warmed"]:
            if (said := complaint(page, health_page)) is not None:
                raise ChangeHalted(f"{page['path']} of the new release {said}")

    def _asked(self, *words: str, stdin: str = "", tell: Say = lambda line: None) -> dict[str, Any]:
        """The answer of the agent in the container.

        Raises:
            ChangeHalted: it refuses, or something failed; in its words.
        """
        command = ["trivet-agent", "release", *words]
        code, said = self._containers.follow(APPLICATION, command, tell, stdin=stdin)
        answer = _answer(said)
        if code != 0:
            raise ChangeHalted(f"{self._branch.branch}: {answer.get('error') or f'{words[0]} ended with {code}'}")
        return answer

    def _forget_releases(self, release: Release) -> None:
        """The container sees the code of what it serves alone."""
        for name in releases_seen(self._containers):
            if name != release.name:
                self._containers.hide_folder(APPLICATION, f"{CODE}{name}")
