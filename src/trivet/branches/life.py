# SPDX-License-Identifier: GPL-3.0-or-later
"""The life of branch environments: made by a push or as a branch of another one, put to sleep, woken, removed."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from trivet.branches import crons, images, isolation, memory, router
from trivet.branches.code import Code
from trivet.branches.containers import APPLICATION, BASE, REPLICA, Containers, Limits, running_projects
from trivet.branches.live import (
    Live,
    as_environment,
    check_services,
    composed,
    debian_of,
    disks_of,
    name_names,
    opened_project,
    redis_settings,
    releases_seen,
    wait_for_system,
)
from trivet.branches.members import Members
from trivet.branches.names import environment_id
from trivet.branches.state import (
    ACTIVE,
    APPLICATION_NUMBER,
    INACTIVE,
    MAKING,
    WAIT_SECONDS,
    BranchEnvironment,
    Registry,
)
from trivet.branches.variables import hand_down, variables_of, with_variables
from trivet.changes.deploy.source import Opened, Source
from trivet.changes.deploy.supported import check_database
from trivet.containers import machine
from trivet.containers.locks import in_turn
from trivet.errors import ChangeHalted, InputError, TrivetError
from trivet.model.grid import ALONE, FIRST, Machines, place
from trivet.release.build import BuildSettings, Release

Say = Callable[[str], None]
"""Takes a line of the log."""
MOST_ACTIVE = 8
SNAPSHOT = re.compile(rf"(?!{BASE}$|{REPLICA})[a-z0-9][a-z0-9-]{{0,29}}")
APPLICATION_LIMITS = Limits(1024)


def memory_of(services: Iterable[str]) -> int:
    """MiB of memory that an environment may use, by the types of its services."""
    return APPLICATION_LIMITS.memory_mib + sum(images.KINDS[kind].limits.memory_mib for kind in services)


def _needs(environment: BranchEnvironment) -> int:
    return memory.needed_mib(memory_of(environment.services.values()))


@dataclass(frozen=True, slots=True)
class Settings:
    """What an operator may set of Integration.

    Attributes:
        domain: that the hosts of environments are below.
        most_active: how many environments of a project run at once.
        outbound: whether containers reach the world.
        machines: that environments live on.
    """

    domain: str = "integration.internal"
    most_active: int = MOST_ACTIVE
    outbound: bool = True
    machines: Machines = ALONE


class Integration:
    """The branch environments of this machine.

    Args:
        directory: keeps what is known of them, and the code of their releases.
        builds: the settings of a project's builds, by its name; the variables of a branch come to them.
    """

    def __init__(
        self,
        directory: Path,
        settings: Settings | None = None,
        builds: Callable[[str], BuildSettings] = lambda project: BuildSettings(project=project),
    ) -> None:
        self.settings = settings or Settings()
        self._builds = builds
        self.registry = Registry(directory)
        self.members = Members(self.settings.machines, directory)
        self._memory = memory.Memory(self.registry, self.members, lambda item: self.rest(item, seconds=0.0), _needs)
        self._code = Code(directory / "releases", self.registry, self.members)

    # ---------------------------------------------------------------- making

    def push(
        self, project: str, branch: str, source: Source, say: Say, *, begin: Callable[[], None] = lambda: None
    ) -> BranchEnvironment:
        """Build a release and bring it live in the environment of a branch, which is made when there is none.

        Args:
            source: what is pushed.
            say: takes each line of the log.
            begin: called when all is checked and built, before the environment is touched.

        Raises:
            TrivetError: the files are wrong, the release cannot be built, or it does not come live; what was served
                before is served on, and an environment that was being made is gone.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self.registry.find(project, branch)
            if found is None or found.state != ACTIVE:
                self._refuse_too_many(project, branch)
            else:
                self.members.need(found)
            wanted = found or self._draft(project, branch)
            with opened_project(source, wanted, say) as opened:
                self._settle_debian(wanted, opened)
                check_services(opened, wanted.services)
                settings = with_variables(self._builds(project), self.registry.lineage(wanted))
                limits = memory_of(item.type for item in opened.project.services)
                lives = found is not None and found.state == ACTIVE
                member = wanted.member if lives else self._placed(limits, None, say, wanted.id)
                self._have_memory(wanted, say)
                release = opened.release(as_environment(wanted), settings, say)
                check_database(release, as_environment(wanted).terms, branch)
                opened.keep(release)
                if not lives or wanted.asleep:
                    # A build takes its time, in which others wake.
                    self._memory.free(member, memory.needed_mib(limits), say, wanted.id)
                begin()
                if found is not None and found.state == ACTIVE:
                    self._add_services(found, opened, say)
                    self._awake(found)
                    self._bring_live(found, opened, release, say)
                    return found
                with self._made(project, branch, None, member) as made:
                    self._make_containers(made, opened, say)
                    self._bring_live(made, opened, release, say)
                return made

    def branch(self, project: str, branch: str, parent: str, say: Say) -> BranchEnvironment:
        """Make the environment of a branch with the code and the data of another one, as they are at this moment.

        Args:
            parent: branch that is copied.

        Raises:
            InputError: there is one already, the parent has none, or too many are active.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            left = self.registry.find(project, branch)
            if left is not None and left.state != MAKING:
                raise InputError(
                    f"{project} has an environment {branch} already", f"trivet environment delete {branch}"
                )
            with self.registry.turn(project, parent):
                origin = self.registry.get(project, parent)
                if origin.state != ACTIVE:
                    raise InputError(
                        f"{parent} is {origin.state}: it has no data", f"trivet environment push DIR {parent}"
                    )
                self.members.need(origin)
                with self._made(
                    project, branch, origin, self._beside(origin, say, environment_id(project, branch))
                ) as made:
                    self._copy(origin, made, say)
                    self._redeploy(made, say)
                return made

    def activate(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Make the containers of an inactive environment anew: its own release, with the data that its parent has now.

        Raises:
            InputError: it is active, it never served a release, or too many are active.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self.registry.get(project, branch)
            if found.state == ACTIVE:
                raise InputError(f"{branch} is active already", f"trivet environment info {branch}")
            if not found.release:
                raise InputError(f"{branch} has no release to begin with", f"trivet environment push DIR {branch}")
            parent = self.registry.find(project, found.parent) if found.parent else None
            if parent is None or parent.state != ACTIVE:
                return self._anew(found, None, say)
            with self.registry.turn(project, parent.branch):
                return self._anew(found, parent, say)

    def _anew(self, found: BranchEnvironment, origin: BranchEnvironment | None, say: Say) -> BranchEnvironment:
        with opened_project(Source.built(found.release), found, say) as opened:
            found.debian = debian_of(opened.application).name
            release = opened.release(as_environment(found), BuildSettings(), say)
            if origin is not None and origin.debian != found.debian:
                say(f"W: {origin.branch} has another release of Debian: {found.branch} begins without its data")
                origin = None
            member = (
                self._beside(origin, say, found.id)
                if origin
                else self._placed(memory_of(item.type for item in opened.project.services), None, say, found.id)
            )
            with self._made(found.project, found.branch, origin, member) as made:
                if origin is None:
                    self._make_containers(made, opened, say)
                else:
                    self._copy(origin, made, say)
                    self._add_services(made, opened, say)
                    Containers(made).start()
                self._bring_live(made, opened, release, say)
            return made

    def redeploy(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Bring the release of an environment live again, with its hooks."""
        with self.registry.turn(project, branch):
            found = self._active(project, branch)
            self._have_memory(found, say)
            self._awake(found)
            self._redeploy(found, say)
            return found

    def _settle_debian(self, wanted: BranchEnvironment, opened: Opened) -> None:
        """Give an environment that is to be made the release of Debian that its application asks for.

        Raises:
            InputError: it is there, and has another one.
        """
        debian = debian_of(opened.application)
        if wanted.state == ACTIVE and debian != wanted.debian_release:
            application = opened.application
            raise InputError(
                f"{application.file}: type is php:{application.version}, and {wanted.branch} has Debian "
                f"{wanted.debian_release.version} with PHP {wanted.debian_release.php}",
                f"trivet environment deactivate {wanted.branch}, and push again: it begins without data",
            )
        wanted.debian = debian.name

    def _draft(self, project: str, branch: str) -> BranchEnvironment:
        """An environment that is not there yet, to check a project against."""
        return BranchEnvironment(
            project=project,
            branch=branch,
            domain=self.settings.domain,
            index=0,
            id=environment_id(project, branch),
            parent=None,
            state=INACTIVE,
            secrets={},
            created=time.time(),
        )

    def _beside(self, origin: BranchEnvironment, say: Say, own: str) -> str:
        """The machine for a copy of an environment."""
        return self._placed(memory_of(origin.services.values()), origin.member, say, own)

    def _placed(self, needed_mib: int, beside: str | None, say: Say, own: str) -> str:
        """The machine for a new environment, with memory for it: see :func:`trivet.model.grid.place`.

        Args:
            needed_mib: that it may use.
            own: id of the environment.

        Raises:
            InputError: all that are awake there are in use.
        """
        machines = self.settings.machines
        chosen = place(self.members.seen(), needed_mib, beside) if machines.others else FIRST
        if beside not in (None, chosen):
            say(f"{machines.called(beside)} has no room for another environment: {machines.called(chosen)} takes it")
        self._memory.free(chosen, memory.needed_mib(needed_mib), say, own)
        return chosen

    def _have_memory(self, found: BranchEnvironment, say: Say) -> None:
        """Have memory for an environment that sleeps.

        Raises:
            InputError: all that are awake on its machine are in use.
        """
        if found.asleep:
            self._memory.free(found.member, _needs(found), say, found.id)

    @contextmanager
    def _made(
        self, project: str, branch: str, origin: BranchEnvironment | None, member: str
    ) -> Iterator[BranchEnvironment]:
        """A new environment, which is active afterwards, or when something failed as before: gone, or inactive."""
        before = self.registry.find(project, branch)
        if before is not None:
            self._remove_containers(before)
        check = partial(self._refuse_too_many, project, branch)
        made = self.registry.new(project, branch, self.settings.domain, origin, check, member)
        if before is not None:
            made.parent, made.variables, made.sensitive = (
                made.parent or before.parent,
                before.variables,
                before.sensitive,
            )
            self.registry.save(made)
        try:
            yield made
        except BaseException:
            self._remove_containers(made)
            if before is not None and before.state == INACTIVE:
                before.index = made.index
                self.registry.save(before)
            else:
                self.registry.forget(made)
                self._code.forget_everywhere()
            self._lead()
            raise
        made.state = ACTIVE
        self.registry.save(made)

    def _make_containers(self, made: BranchEnvironment, opened: Opened, say: Say) -> None:
        containers = Containers(made)
        self.members.ready(made)
        containers.ensure_project(outbound=self.settings.outbound)
        templates = [service.id for service in opened.project.services]
        made.services = {service.id: service.type for service in opened.project.services}
        made.debian = debian_of(opened.application).name
        self.registry.save(made)
        say(f"Creating environment {made.branch}: {', '.join([APPLICATION, *templates])}")
        with ThreadPoolExecutor(max_workers=4) as pool:
            services = pool.map(lambda name: self._make_service(made, name, say), templates)
            application = images.ensure_application(made.debian_release, made.member, lambda line: say(f"  {line}"))
            containers.copy_template(application, APPLICATION, APPLICATION_NUMBER, APPLICATION_LIMITS, "")
            list(services)
        name_names(containers, made, outbound=self.settings.outbound)
        containers.start()
        wait_for_system(containers, made)

    def _make_service(self, made: BranchEnvironment, name: str, say: Say) -> None:
        containers, kind = Containers(made), made.services[name]
        image = images.KINDS[kind]
        number = APPLICATION_NUMBER + 1 + list(made.services).index(name)
        template = images.ensure_service(image, made.debian_release, made.member, lambda line: say(f"  {line}"))
        containers.copy_template(template, name, number, image.limits, images.SERVE)
        if image is images.REDIS:
            lasting = kind.endswith("-persistent")
            containers.write(name, images.REDIS_SETTINGS, redis_settings(made, lasting=lasting), mode="0600")

    def _add_services(self, found: BranchEnvironment, opened: Opened, say: Say) -> None:
        """Make the services that the project has now and the environment does not. None goes: it may have data."""
        wanted = {service.id: service.type for service in opened.project.services}
        for name in found.services.keys() - wanted.keys():
            say(f"W: services.yaml has no {name} any more; it goes with the environment")
        there = Containers(found).states()
        for name in (name for name in wanted if name not in found.services or name not in there):
            say(f"Creating service {name}")
            found.services[name] = wanted[name]
            self.registry.save(found)
            self._make_service(found, name, say)
        name_names(Containers(found), found, outbound=self.settings.outbound)

    def _copy(self, origin: BranchEnvironment, made: BranchEnvironment, say: Say) -> None:
        source, target = Containers(origin), Containers(made)
        self.members.ready(made)
        target.ensure_project(outbound=self.settings.outbound)
        made.services, made.release, made.application = dict(origin.services), origin.release, origin.application
        made.debian = origin.debian
        self.registry.save(made)
        say(f"Copying the data of {origin.branch}")
        if made.member != origin.member:
            self._code.bring(releases_seen(source), made.member)
        seconds = source.snapshot()
        try:
            say(f"  {origin.branch} stood still for {seconds:.1f} s")
            numbers = {name: number for number, name in enumerate((APPLICATION, *made.services), APPLICATION_NUMBER)}
            target.each(
                numbers,
                lambda name: target.copy_of(origin, name, numbers[name], "" if name == APPLICATION else images.SERVE),
            )
        finally:
            source.drop_snapshot()
        name_names(target, made, outbound=self.settings.outbound)
        target.start()
        wait_for_system(target, made)

    def _redeploy(self, made: BranchEnvironment, say: Say) -> None:
        with opened_project(Source.built(made.release), made, say) as opened:
            self._bring_live(made, opened, opened.release(as_environment(made), BuildSettings(), say), say)

    def _bring_live(self, made: BranchEnvironment, opened: Opened, release: Release, say: Say) -> None:
        Containers(made).limit_disks(disks_of(opened))
        self.members.count_disks(made.member, say)
        custom = {name: item.value for name, item in variables_of(self.registry.lineage(made)).items()}
        with self._code.needed(made, [release.name]):
            Live(made, Containers(made), self._code, say).apply(release, composed(made, opened, release, custom))
            made.release, made.application, made.used = release.name, release.application, time.time()
        self._lead()

    def _lead(self) -> None:
        """Have the router know the environments as they are; one at a time, so that no older word comes last."""
        with in_turn(self.registry.directory / "router", lambda: None):
            router.lead(self.registry.list())

    def _refuse_too_many(self, project: str, branch: str) -> None:
        """Refuse one more than may be, beside those that are being made at this moment."""
        others = [item for item in self.registry.list(project) if item.branch != branch]
        active = [item.branch for item in others if item.state != INACTIVE]
        if len(active) >= self.settings.most_active:
            raise InputError(
                f"{project} has {len(active)} active environments, and {self.settings.most_active} may be: "
                f"{', '.join(active)}",
                f"trivet environment deactivate {active[-1]}",
            )

    # ---------------------------------------------------------------- its data

    def synchronize(self, project: str, branch: str, say: Say) -> BranchEnvironment:
        """Replace the data of a branch by those that its parent has now; it goes on with its own release.

        Raises:
            InputError: it has no parent, or another set of services.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self._active(project, branch)
            if found.parent is None:
                raise InputError(f"{branch} has no parent: it began without data", "trivet branch NAME PARENT")
            with self.registry.turn(project, found.parent):
                origin = self._active(project, found.parent)
                if origin.debian != found.debian:
                    raise InputError(
                        f"{branch} has Debian {found.debian_release.version}, and {origin.branch} has "
                        f"{origin.debian_release.version}: its services do not read those data"
                    )
                if origin.services != found.services:
                    raise InputError(
                        f"{branch} and {origin.branch} have different services: {', '.join(found.services)}; "
                        f"{', '.join(origin.services)}",
                        f"trivet environment delete {branch}, and trivet branch {branch} {origin.branch}",
                    )
                own = found.release, found.application
                # Until it is whole again: what a killed command leaves is made anew by the next push.
                found.state, found.snapshots = MAKING, {}
                self.registry.save(found)
                Containers(found).remove_containers()
                found.secrets = dict(origin.secrets)
                self._copy(origin, found, say)
                found.release, found.application = own
                self._redeploy(found, say)
                found.state = ACTIVE
                self.registry.save(found)
                return found

    def snapshot(self, project: str, branch: str, name: str) -> float:
        """Keep all data of an environment under a name; how long its application stood still, in seconds.

        Raises:
            InputError: the name cannot be one, or there is one of it.
        """
        if not SNAPSHOT.fullmatch(name):
            raise InputError(f"{name!r} cannot name a snapshot: use up to 30 lower-case letters, digits and dashes")
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            containers = Containers(found := self._active(project, branch))
            if name in containers.snapshots():
                raise InputError(f"{branch} has a snapshot {name}", f"trivet environment snapshot list {branch}")
            seconds = containers.snapshot(name)
            found.snapshots[name] = found.release
            self.registry.save(found)
            return seconds

    def snapshots(self, project: str, branch: str) -> dict[str, str]:
        """The moments of an environment's snapshots, by name."""
        self.members.need(found := self.registry.get(project, branch))
        return Containers(found).snapshots()

    def restore(self, project: str, branch: str, name: str, say: Say) -> BranchEnvironment:
        """Have an environment as a snapshot has it, and bring the release that it serves now live on these data.

        Raises:
            InputError: there is no such snapshot.
        """
        machine.prepare(say, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self._active(project, branch)
            containers = Containers(found)
            if name not in (known := containers.snapshots()):
                raise InputError(f"{branch} has no snapshot {name}; there is {', '.join(known) or 'none'}")
            self._have_memory(found, say)
            say(f"Restoring {branch} as it was at {known[name]}")
            self._restore(found, name, say)
            return found

    def _restore(self, found: BranchEnvironment, snapshot: str, say: Say) -> None:
        containers = Containers(found)
        containers.restore(snapshot)
        # A snapshot has the devices of its moment; the code of releases that are gone is unpacked again.
        with self._code.needed(found, seen := releases_seen(containers)):
            self._code.bring(seen, found.member)
            self._awake(found)
            self._redeploy(found, say)

    # ---------------------------------------------------------------- being there

    def _active(self, project: str, branch: str) -> BranchEnvironment:
        found = self.registry.get(project, branch)
        if found.state != ACTIVE:
            raise InputError(f"{branch} is {found.state}", f"trivet environment push DIR {branch}")
        self.members.need(found)
        return found

    def _awake(self, found: BranchEnvironment, *, used: bool = True) -> None:
        containers = Containers(found)
        self.members.ready(found)
        if containers.start():
            wait_for_system(containers, found)
        found.asleep, found.used = False, time.time() if used else found.used
        self.registry.save(found)
        self._lead()

    def wake(self, project: str, branch: str) -> BranchEnvironment:
        """Start the containers of an environment that do not run."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self._active(project, branch)
            self._have_memory(found, lambda line: None)
            self._awake(found)
            return found

    def wake_for_crons(self, project: str, branch: str) -> None:
        """Start an environment that sleeps, to run its crons; nobody uses it by that, so that :meth:`rest` takes it."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self._active(project, branch)
            if found.asleep:
                self._have_memory(found, lambda line: None)
                self._awake(found, used=False)

    def wake_all(self, say: Say) -> list[BranchEnvironment]:
        """Start every environment that nobody put to sleep, after a start of the machine; those that were started.

        Those that its memory is not enough for sleep.

        Raises:
            TrivetError: one does not start; the others are started first.
        """
        machine.prepare(say, isolation.PACKAGES)
        woken, problems = [], []
        wanted = [item for item in self.registry.list() if item.state == ACTIVE and not item.asleep]
        here = [item for item in wanted if item.member == FIRST]
        fit = {item.id for item in memory.fitting(here, self.members.memory(FIRST)[0], _needs)}
        for item in wanted:
            if item.member == FIRST and item.id not in fit:
                self._let_sleep(item)
                say(f"{item.branch} sleeps: there is no memory for it beside the others")
                continue
            try:
                woken.append(self.wake(item.project, item.branch))
            except TrivetError as error:
                problems.append(f"{item.branch}: {error.message}")
            else:
                say(f"{item.branch} is awake")
        if problems:
            raise ChangeHalted("; ".join(problems), "trivet environment list")
        return woken

    def stopped(self) -> list[BranchEnvironment]:
        """Environments of other machines that should be awake and are not: their machine was started anew."""
        wanted = [item for item in self.registry.list() if item.state == ACTIVE and not item.asleep and item.member]
        there = {item.member for item in wanted} - self.members.lost(wanted)
        running = {member: running_projects(member) for member in there}
        return [item for item in wanted if item.incus_project not in running.get(item.member, {item.incus_project})]

    def sleep(self, project: str, branch: str) -> BranchEnvironment:
        """Stop the containers of an environment; all that is in them stays."""
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self.registry.turn(project, branch):
            found = self._active(project, branch)
            self._stop(found, found.next_cron if found.asleep else crons.schedule(Containers(found)).next)
            return found

    def _let_sleep(self, item: BranchEnvironment) -> None:
        """Have an environment count as asleep that does not run; its crons are due at once."""
        with self.registry.turn(item.project, item.branch):
            found = self._active(item.project, item.branch)
            found.asleep, found.next_cron = True, time.time()
            self.registry.save(found)
            self._lead()

    def rest(self, idle: BranchEnvironment, seconds: float = WAIT_SECONDS) -> bool:
        """Have an environment sleep that nobody uses, unless its crons have something to do; whether it sleeps.

        Args:
            idle: as it was seen; one that somebody has used since then stays awake.
            seconds: to wait for others that are at it.
        """
        machine.prepare(lambda line: None, isolation.PACKAGES)
        with self.registry.turn(idle.project, idle.branch, seconds):
            found = self._active(idle.project, idle.branch)
            if found.used != idle.used or (schedule := crons.paused(Containers(found))) is None:
                return False
            self._stop(found, schedule.next)
            return True

    def _stop(self, found: BranchEnvironment, next_cron: float) -> None:
        found.asleep, found.used, found.next_cron = True, 0.0, next_cron
        self.registry.save(found)
        self._lead()
        router.forget(found.host)
        Containers(found).stop()

    def containers(self, project: str, branch: str) -> dict[str, str]:
        """The state of each container of an environment, as Incus has it."""
        return Containers(self.registry.get(project, branch)).states()

    # ---------------------------------------------------------------- going away

    def deactivate(self, project: str, branch: str) -> BranchEnvironment:
        """Remove the containers of an environment with all their data; a push or ``activate`` makes them anew."""
        with self.registry.turn(project, branch):
            found = self.registry.get(project, branch)
            self._remove_containers(found)
            found.state, found.services, found.snapshots = INACTIVE, {}, {}
            self.registry.save(found)
            self._lead()
            self._code.forget_everywhere()
            return found

    def delete(self, project: str, branch: str) -> None:
        """Remove an environment and all that is known of it."""
        with self.registry.turn(project, branch):
            found = self.registry.get(project, branch)
            for item in self.registry.list(project):
                if item.parent == branch:
                    hand_down(found, item)
                    self.registry.save(item)
            self._remove_containers(found)
            self.registry.forget(found)
            self._lead()
            self._code.forget_everywhere()

    def _remove_containers(self, found: BranchEnvironment) -> None:
        """Remove the containers of an environment, its network, and its replica.

        A machine that is lost keeps what it has; ``trivet grid restore`` removes it when it is back.
        """
        self._remove_from(found, found.member)
        if found.replica is not None:
            self._remove_from(found, found.replica)
            found.replica = None

    def _remove_from(self, found: BranchEnvironment, member: str) -> None:
        if self.members.answers(member):
            Containers(there := replace(found, member=member)).remove()
            self.members.leave(there)
