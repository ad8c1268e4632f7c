# SPDX-License-Identifier: GPL-3.0-or-later
"""An environment and its operations.

Every command imports this module, so it loads the other packages only when a method needs them.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import AbstractContextManager, closing
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

from trivet import api, model, operations
from trivet.api import types

if TYPE_CHECKING:
    from trivet.api import Cache, Crons, Database, Guard, Integrity, Magento, Metrics, Mounts, Variables

Result = TypeVar("Result")


def _ignore(_event: object) -> None:
    """Discard an event. This is the default listener."""


class Environment:
    """The nodes of one shop, such as production or staging, and the operations on them.

    Args:
        description: A loaded inventory.
    """

    def __init__(self, description: model.Environment) -> None:
        self._description, self._is_stale = description, False

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Environment) and self.description == other.description

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return f"Environment({self.label!r})"

    @classmethod
    def load(cls, environment: str) -> Environment:
        """Read and validate an inventory: a path, a lab's name, or a directory in inventories/. Contacts no node."""
        return cls(api.load_environment(environment))

    @classmethod
    def locate(cls, name: str) -> Environment:
        """Like ``load``, but also accept PROJECT:BRANCH, and start that branch environment's containers."""
        return cls(operations.application.locate_environment(name))

    def reload(self) -> None:
        """Reread the inventory before the next operation. Methods that edit the inventory call this automatically."""
        self._is_stale = not self.is_branch

    @property
    def description(self) -> model.Environment:
        """The environment's nodes, addresses, size and variables, as the inventory defines them."""
        if self._is_stale:
            self._description, self._is_stale = api.load_environment(str(self._description.inventory)), False
        return self._description

    @property
    def name(self) -> str:
        """The value of ``trivet_environment``."""
        return self._description.name

    @property
    def label(self) -> str:
        """The name that identifies the environment on the command line."""
        return self._description.label

    @property
    def is_branch(self) -> bool:
        """Whether this is a branch environment, which has no inventory."""
        return any(node.door for node in self._description.nodes)

    # Setup

    def doctor(self) -> types.Examination:
        """Check the machines for anything that would make a converge fail."""
        return operations.doctor.examine(self.description)

    def converge(
        self,
        *,
        check: bool = False,
        diff: bool = False,
        verbose: bool = False,
        limit: Sequence[str] = (),
        tags: Sequence[str] = (),
        regenerate_secrets: Sequence[str] = (),
        on_generated_secrets: Callable[[list[str]], None] = _ignore,
        listener: types.PlaybookListener = _ignore,
        full: bool = False,
        on_drift: Callable[[list[types.Drift]], None] = _ignore,
    ) -> types.PlaybookResult:
        """Apply the inventory to the nodes. With ``check``, only report what would change.

        Only the roles that differ run, and ``on_drift`` gets the reasons. ``full`` runs all roles.
        """
        try:
            return operations.converge.converge(
                self.description,
                check=check,
                diff=diff,
                verbose=verbose,
                limit=limit,
                tags=tags,
                regenerate_secrets=regenerate_secrets,
                on_generated_secrets=on_generated_secrets,
                full=full,
                on_drift=on_drift,
                listener=listener,
            )
        finally:
            self.reload()

    def provider_price(self, *, listener: types.Listener = _ignore) -> tuple[types.Price, list[str]]:
        """Return the monthly price of the environment's Hetzner resources, and a list of those not yet created."""
        rental = operations.provisioning.resources_for(self.description, _log_to(listener))
        return rental.price(), rental.missing()

    def create_machines(self, *, listener: types.Listener = _ignore) -> None:
        """Create the missing Hetzner resources, which starts their billing. Call ``converge`` next."""
        operations.provisioning.resources_for(self.description, _log_to(listener)).provision()
        self.reload()

    def wait_for_balancer(self, *, listener: types.Listener = _ignore) -> None:
        """Wait until Hetzner's load balancer sends requests to the converged nodes."""
        operations.provisioning.resources_for(self.description, _log_to(listener)).wait_until_serving()

    def prepare_destroy(self, *, listener: types.Listener = _ignore) -> types.PreparedDestroy:
        """List what ``destroy`` would remove."""
        return operations.provisioning.PreparedDestroy(self.description, _log_to(listener))

    def destroy(self, *, listener: types.Listener = _ignore) -> None:
        """Delete all of the environment's Hetzner resources, including their data."""
        self.prepare_destroy(listener=listener).apply()

    # Deployment

    def deploy(
        self,
        source: str | os.PathLike[str] = ".",
        *,
        application: str | None = None,
        release: str = "",
        full: bool = False,
        leave_data: bool = False,
        listener: types.Listener = _ignore,
    ) -> types.DeployReport:
        """Build a directory or commit, and activate the release on every node.

        Args:
            application: Deploy only this application.
            release: Deploy this existing release, and build nothing.
            full: Hold incoming requests during the deploy, and run every step of the deploy hook.
            leave_data: Deploy even if the new release no longer uses an existing database or mount.
        """
        with self.prepare_deploy(
            source, application=application, release=release, full=full, leave_data=leave_data, listener=listener
        ) as prepared:
            return prepared.apply(listener=listener)

    def prepare_deploy(
        self,
        source: str | os.PathLike[str] | None = ".",
        *,
        application: str | None = None,
        release: str = "",
        full: bool = False,
        leave_data: bool = False,
        listener: types.Listener = _ignore,
    ) -> AbstractContextManager[types.PreparedDeploy]:
        """Build and plan a deploy, to apply inside a ``with`` block. ``source=None`` selects the active release."""
        return operations.deploy.prepare(
            self.description,
            None if source is None else os.fspath(source),
            listener,
            application=application or "",
            release=release,
            full=full,
            leave_data=leave_data,
        )

    def plan_deploy(
        self, source: str | os.PathLike[str] = ".", *, application: str | None = None, full: bool = False
    ) -> types.DeployPlan:
        """Build the release, and return what ``deploy`` would do."""
        with self.prepare_deploy(source, application=application, full=full) as prepared:
            return prepared.plan

    def redeploy(self, *, full: bool = False, listener: types.Listener = _ignore) -> types.DeployReport:
        """Deploy the active release again, with the current variables."""
        with self.prepare_deploy(None, full=full, listener=listener) as prepared:
            return prepared.apply(listener=listener)

    def rollback(
        self, instance: str | None = None, *, listener: types.Listener = _ignore, stop: types.StopRequest | None = None
    ) -> types.DeployReport:
        """Activate the previous release, or undo an interrupted deploy. The database stays as it is."""
        return operations.deploy.rollback(self.description, instance or "", listener, stop)

    def check_interrupted_deploy(self) -> None:
        """Raise ``InputError`` unless there is a deploy to resume."""
        operations.deploy.check_resumable(self.description)

    def resume_deploy(
        self, *, listener: types.Listener = _ignore, stop: types.StopRequest | None = None
    ) -> types.DeployReport:
        """Continue an interrupted deploy."""
        return operations.deploy.resume(self.description, listener, stop)

    def releases(self) -> dict[str, dict[str, Any]]:
        """List the installed releases and the active release of each reachable node."""
        return operations.deploy.releases(self.description)

    # Application

    @property
    def db(self) -> Database:
        """The main database."""
        return api.Database(self)

    @property
    def mounts(self) -> Mounts:
        """The application's writable directories."""
        return api.Mounts(self)

    @property
    def variables(self) -> Variables:
        """The application's variables."""
        return api.Variables(self)

    @property
    def crons(self) -> Crons:
        """The application's crons."""
        return api.Crons(self)

    @property
    def cache(self) -> Cache:
        """The page cache."""
        return api.Cache(self)

    @property
    def guard(self) -> Guard:
        """The rules that block and limit requests."""
        return api.Guard(self)

    @property
    def integrity(self) -> Integrity:
        """New administrators, triggers and scripts, which may be signs of a break-in."""
        return api.Integrity(self)

    @property
    def metrics(self) -> Metrics:
        """Response times, errors and profiles."""
        return api.Metrics(self)

    @property
    def magento(self) -> Magento:
        """Magento's encryption keys and base URLs."""
        return api.Magento(self)

    def run(
        self, argv: Sequence[str], *, node: str = "", application: str = "", machine: bool = False
    ) -> subprocess.CompletedProcess[str]:
        """Run a command in the active release, and capture its output. With ``machine``, run it on the node as root."""
        command = operations.application.shell(
            self.description, argv, node, application, machine=machine, terminal=False
        )
        return operations.application.run(command)

    def exec(
        self,
        argv: Sequence[str] = (),
        *,
        node: str = "",
        application: str = "",
        machine: bool = False,
        terminal: bool = False,
    ) -> None:
        """Like ``run``, but replace the current process with the command. Without ``argv``, start a shell."""
        operations.application.shell(
            self.description, argv, node, application, machine=machine, terminal=terminal
        ).replace_process()

    def relationships(self) -> dict[str, dict[str, Any]]:
        """List the application's services and their addresses, without passwords."""
        return operations.application.connect_to_application(self.description).relationships

    def log_names(self) -> tuple[str, ...]:
        """List the application's logs."""
        return operations.application.log_names(self.description)

    def logs(self, name: str, *, node: str = "", lines: int = 100) -> types.Logs:
        """Return the last lines of a log from every node, merged by time."""
        return operations.application.read_logs(self.description, name, node, lines)

    def follow_logs(
        self, name: str, on_line: Callable[[types.LogLine], None], *, node: str = "", lines: int = 100
    ) -> dict[str, str]:
        """Call ``on_line`` for each new line of a log until Ctrl-C. Return the errors by node."""
        return operations.application.follow_logs(self.description, name, node, lines, on_line)

    # Backups

    def backup(
        self, *, keep: str | None = None, anywhere: bool = False, listener: types.Listener = _ignore
    ) -> types.Backup:
        """Back up the database and the shared files.

        Args:
            keep: Retain the backup under this name until it is deleted explicitly.
            anywhere: Allow the backup to run on the database writer's node if no other node is eligible.
        """
        return operations.backups.create(
            self.description, keep or "", anywhere=anywhere, log=lambda *line: listener(types.Progressed(*line))
        )

    def backups(self) -> types.BackupListing:
        """List the backups in the backup repository."""
        return operations.backups.list_backups(self.description)

    def verify_backup(
        self, id: str | None = None, *, listener: types.Listener = _ignore
    ) -> tuple[types.Backup, types.Verification]:
        """Restore a backup, by default the newest, into a local container, and check it. Requires root."""
        return operations.backups.verify_backup(self.description, id or "", _log_to(listener))

    def verify_due_backup(
        self, *, listener: types.Listener = _ignore
    ) -> tuple[types.Backup, types.Verification] | None:
        """Verify the newest backup, unless it is already verified."""
        return operations.backups.verify_next_backup(self.description, _log_to(listener))

    def stop_backup(self) -> list[str]:
        """Stop a running backup, and return the nodes that were running one."""
        return operations.backups.stop(self.description)

    def delete_backups(self, ids: Sequence[str]) -> list[str]:
        """Delete backups by id or name, and return their ids."""
        return operations.backups.delete(self.description, ids)

    def plan_restore(self, request: types.RestoreRequest) -> types.RestorePlan:
        """Return what ``restore`` would do."""
        return operations.restore.plan(self.description, request)

    def restore(
        self, request: types.RestoreRequest | types.RestorePlan, *, listener: types.Listener = _ignore
    ) -> types.RestoreReport:
        """Restore a database, tables, files or everything. Replaced data is kept."""
        return operations.restore.apply(self.description, request, listener)

    def plan_sync(
        self,
        source: Environment,
        *,
        project: str | os.PathLike[str] = ".",
        database: bool = True,
        media: bool = False,
        sanitize: bool = True,
        relationship: str = "database",
        backup: str = "",
    ) -> types.PreparedSync:
        """Plan to replace this environment's data with that of another one.

        Args:
            project: The repository with the sanitization rules.
            backup: Copy the database from this backup of the source (an id, or ``latest``), not from the live one.
        """
        options = {"database": database, "media": media, "relationship": relationship, "backup": backup}
        return operations.sync.prepare(
            source.description, self.description, Path(project), sanitize=sanitize, **options
        )

    def sync(
        self,
        source: Environment,
        *,
        project: str | os.PathLike[str] = ".",
        database: bool = True,
        media: bool = False,
        listener: types.Listener = _ignore,
    ) -> dict[str, Any]:
        """Replace this environment's data with a sanitized copy of the source's. Requires root.

        ``plan_sync`` has more options.
        """
        return self.plan_sync(source, project=project, database=database, media=media).apply(listener=listener)

    # Nodes

    def rotations(
        self, *, listener: types.Listener = _ignore, stop: types.StopRequest | None = None
    ) -> types.Rotations:
        """Return an object that plans, applies, resumes, aborts or rolls back rollouts (node-by-node changes).

        To get a report file, run the rollout inside ``reported`` or ``measured``.
        """
        return operations.rollout.Rotations(self.description, listener, stop)

    def plan(self, size: str) -> types.Plan:
        """Return what ``upscale`` would do."""
        return self.rotations().plan(types.Change.resize(self.description, size))

    def upscale(self, size: str, *, listener: types.Listener = _ignore) -> types.RotationReport:
        """Resize the nodes one at a time, up or down."""
        return self._roll_out(types.Change.resize(self.description, size), listener)

    def restart(
        self, nodes: tuple[str, ...], *, reboot: bool = False, listener: types.Listener = _ignore
    ) -> types.RotationReport:
        """Restart the services of the given nodes, one node at a time."""
        return self._roll_out(types.Change(types.ChangeKind.RESTART, nodes, reboot=reboot), listener)

    def patch(self, nodes: tuple[str, ...], *, listener: types.Listener = _ignore) -> types.RotationReport:
        """Upgrade the packages of the given nodes, one at a time."""
        return self._roll_out(types.Change(types.ChangeKind.PATCH, nodes), listener)

    def upgrade(self, release: str, *, listener: types.Listener = _ignore) -> types.RotationReport:
        """Upgrade the nodes to a Debian release, one at a time."""
        change = types.Change(types.ChangeKind.UPGRADE, self.rotations().behind(release), release=release)
        return self._roll_out(change, listener)

    def replace(self, node: str, *, listener: types.Listener = _ignore) -> types.RotationReport:
        """Replace a node's machine with a new one from the provider."""
        return self._roll_out(types.Change(types.ChangeKind.REPLACE, (node,)), listener)

    def plan_grow(self, request: types.GrowRequest) -> types.GrowPlan:
        """Return what ``grow`` would do."""
        return operations.rollout.Growth(self.description).plan(request)

    def grow(
        self,
        request: types.GrowRequest,
        *,
        listener: types.Listener = _ignore,
        plan: types.GrowPlan | None = None,
        stop: types.StopRequest | None = None,
    ) -> types.GrowReport:
        """Add two nodes to the only one, without downtime. Edits the inventory.

        Args:
            plan: A result of ``plan_grow`` for this request, so that the machines are not checked again.
        """
        growth = partial(operations.rollout.Growth, self.description, stop=stop)
        return self._report(lambda inner: growth(inner).apply(plan or self.plan_grow(request)), listener)

    def resume_grow(
        self, *, listener: types.Listener = _ignore, stop: types.StopRequest | None = None
    ) -> types.GrowReport:
        """Finish an interrupted ``grow``."""
        return self._report(lambda inner: operations.rollout.Growth(self.description, inner, stop).resume(), listener)

    def abort_grow(
        self, *, listener: types.Listener = _ignore, stop: types.StopRequest | None = None
    ) -> types.GrowReport:
        """Return to one node after an interrupted ``grow``. Possible until the search engines have begun to join."""
        return self._report(lambda inner: operations.rollout.Growth(self.description, inner, stop).abort(), listener)

    def plan_scale_out(
        self,
        web: int,
        *,
        size: str | None = None,
        hosts: Mapping[str, str] | None = None,
        listener: types.Listener = _ignore,
    ) -> types.ScalePlan:
        """Return what ``scale_out`` would do."""
        return operations.rollout.ScaleOut(self.description, web, size=size, given=hosts, listener=listener).plan()

    def scale_out(
        self,
        web: int,
        *,
        size: str | None = None,
        hosts: Mapping[str, str] | None = None,
        listener: types.Listener = _ignore,
        plan: types.ScalePlan | None = None,
        stop: types.StopRequest | None = None,
    ) -> types.ScaleReport:
        """Add web nodes.

        Args:
            hosts: The addresses of your own machines, by name. By default the provider creates new machines.
            plan: A result of ``plan_scale_out``. The call fails if it would add other nodes than planned.
        """
        return self._report(
            lambda inner: operations.rollout.ScaleOut(
                self.description, web, size=size, given=hosts, listener=inner, stop=stop
            ).apply(plan),
            listener,
        )

    def plan_scale_in(self, web: int, *, listener: types.Listener = _ignore) -> types.ScalePlan:
        """Return what ``scale_in`` would do."""
        return operations.rollout.ScaleIn(self.description, web, listener=listener).plan()

    def scale_in(
        self,
        web: int,
        *,
        listener: types.Listener = _ignore,
        plan: types.ScalePlan | None = None,
        stop: types.StopRequest | None = None,
    ) -> types.ScaleReport:
        """Remove web nodes, newest first."""
        return self._report(
            lambda inner: operations.rollout.ScaleIn(self.description, web, listener=inner, stop=stop).apply(plan),
            listener,
        )

    def check_autoscale(self) -> None:
        """Raise ``InputError`` unless the inventory allows autoscaling."""
        operations.autoscale.check_autoscale(self.description)

    def plan_autoscale(self) -> types.AutoscaleDecision:
        """Return the number of web nodes that the current load requires, and the reason."""
        return operations.autoscale.plan_autoscale(self.description)

    def autoscale(
        self,
        decision: types.AutoscaleDecision | None = None,
        *,
        listener: types.Listener = _ignore,
        stop: types.StopRequest | None = None,
    ) -> None:
        """Add or remove web nodes once, to match the current load."""
        try:
            operations.autoscale.autoscale(
                self.description, decision or self.plan_autoscale(), listener=listener, stop=stop
            )
        finally:
            self.reload()

    def _roll_out(self, change: types.Change, listener: types.Listener) -> types.RotationReport:
        return self._report(lambda inner: self.rotations(listener=inner).apply(change), listener)

    def _report(self, work: Callable[[types.Listener], Result], listener: types.Listener) -> Result:
        try:
            return operations.load_test.reported(self.description, work, listener=listener)
        finally:
            self.reload()

    # Monitoring

    def status(self, *, fresh: bool = True) -> types.HealthReport:
        """Check the health of every service on every node.

        Args:
            fresh: Collect all facts now. Otherwise a healthy report may use cached ones; see its ``age_seconds``.
        """
        with closing(self.watch(fresh=fresh)) as reports:
            return next(reports)

    def watch(self, interval_seconds: float = 3.0, *, fresh: bool = True) -> Generator[types.HealthReport, None, None]:
        """Yield a health report now and after each interval, reusing the node connections."""
        return operations.status.watch(self.description, interval_seconds, fresh=fresh)

    def events(self, since: float) -> types.Timeline:
        """List the failures, repairs and changes of all nodes since a Unix timestamp."""
        return operations.events.events(self.description, since)

    def runs(self, limit: int = 20) -> tuple[types.RunSummary, ...]:
        """List the latest operations, newest first, with their user and result."""
        return operations.runs.runs(self.description, limit)

    def run_details(self, id: str) -> types.RunDetails:
        """Return the steps of an operation that ``runs`` listed."""
        return operations.runs.run_details(self.description, id)

    def send_test_mail(self, to: str, *, node: str = "") -> tuple[types.SentMail, ...]:
        """Send a test email from every node, and return the mail relay's responses."""
        return operations.mail.send_test(self.description, to, node)

    def send_test_alert(self) -> tuple[types.SentAlert, ...]:
        """Send a test alert from every node to every alert receiver."""
        return operations.alerts.send_test_alert(self.description)

    # Maintenance

    def plan_recovery(self, service: str | None = None) -> types.RecoveryPlan:
        """Return what ``recover`` would do, and why."""
        return operations.recover.plan(self.description, service)

    def recover(self, service: str | None = None, *, tell: Callable[[str], None] = _ignore) -> types.Recovery:
        """Repair one service now, or all of them."""
        return operations.recover.recover(self.description, service, tell=tell)

    def pause_agents(self, owner: str, seconds: float) -> types.AgentsResult:
        """Suspend the node agents' automatic repairs for ``seconds``."""
        return operations.agents.pause(self.description, owner, seconds)

    def resume_agents(self, owner: str) -> types.AgentsResult:
        """Resume automatic repairs."""
        return operations.agents.resume(self.description, owner)

    def left_behind(self, *, owner: str | None = None, expired: bool = False) -> types.StaleFlags:
        """List the flags, such as drains and request holds, that operations have left on the nodes."""
        return operations.clean.left_behind(self.description, operations.clean.Selection(owner, expired))

    def check_clean(self, shown: types.StaleFlags, *, force: bool = False) -> None:
        """Raise ``TrivetError`` if a running or interrupted change still needs the flags in ``shown``."""
        operations.clean.check_removable(self.description, shown, force=force)

    def clean(self, shown: types.StaleFlags, *, force: bool = False) -> types.Cleaned:
        """Remove the flags that ``left_behind`` listed. With ``force``, also those of an interrupted change."""
        return operations.clean.clean(self.description, shown, force=force)


def _log_to(listener: types.Listener) -> Callable[[str], None]:
    return lambda text: listener(types.Logged(text))
