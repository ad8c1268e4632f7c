# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of a deploy, run through the agents and in parallel where that is safe.

A node that becomes unreachable is skipped. When it returns, it activates the recorded release before serving traffic.
"""

from __future__ import annotations

import json
import tempfile
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from trivet.changes.deploy.database import Account, accounts_script
from trivet.changes.deploy.hold_decision import Decision, decision_from_forecast
from trivet.changes.rollout.cluster_state import describe_problems
from trivet.changes.run.remote import parse_or_halt
from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.remote import Nodes, Observation, RemoteResult, observe
from trivet.model import Environment, Node
from trivet.node.common.wait import attempts
from trivet.node.health.findings import State
from trivet.node.services.application.archive_patch import write_patch
from trivet.node.services.application.instance import Instance
from trivet.node.specs.cache import ENABLED as CACHE_ENABLED
from trivet.text import abbreviate

UPLOAD_SECONDS = 1800.0
UNPACK_SECONDS = 900.0
RUNTIME_SECONDS = 1800.0
PREPARE_SECONDS = 300.0
SWITCH_SECONDS = 180.0
CHECK_SECONDS = 300.0
HOOK_SECONDS = 3600.0
IN_FLIGHT_SECONDS = 60.0
"""Timeout for requests in flight during a hold. Must be shorter than the maximum time a request is held."""
FLAG_EXPIRES_SECONDS = 3600
HEALTHY_SECONDS = 180.0
POLL_SECONDS = 0.5
WEB_TIER_SERVICES = ("web", "application")
UPGRADE_NEEDED = 2
"""Exit code of Magento's ``setup:db:status`` and ``app:config:status`` (2.4.7, DbStatusCommand)."""
DATABASE_CHECK, SETTINGS_CHECK = "php bin/magento setup:db:status", "php bin/magento app:config:status"
SHORT_HOLD_SECONDS = (1.0, 1.0, 1.5, 1.5, 5.0, IN_FLIGHT_SECONDS)
"""How long each attempt at a short hold waits for requests in flight."""
MAGENTO_SETTINGS = "app/etc/config.php"
"""Lists a release's modules. The mounted copy is the old release's until the deploy hook runs, so checks must use the
built copy; otherwise a release with a new module would appear to need no migration."""

Responses = dict[str, dict[str, Any]]
LogFunction = Callable[[str, str], None]
"""Receives a progress message as (node, text)."""


class DeploySteps:
    """The deploy steps for an environment. ``owner`` is recorded with every flag that is set."""

    def __init__(self, environment: Environment, nodes: Nodes, owner: str, log: LogFunction) -> None:
        self._environment = environment
        self._nodes = nodes
        self._owner = owner
        self._log = log
        self.lost: dict[str, str] = {}
        """The error for each node that became unreachable."""
        self.last_observation: Observation | None = None
        """The result of the last health check."""

    @property
    def present(self) -> list[Node]:
        return [node for node in self._environment.machines if node.in_service and node.name not in self.lost]

    def ship(self, release: str, archive: Path, sha256: str) -> None:
        """Upload what the shared volume lacks of the archive, and unpack it on every node."""
        if not self._upload_changes(release, archive, sha256):
            self._send_to_one(archive, "release", "receive", release, "--sha256", sha256, timeout=UPLOAD_SECONDS)
        self._everywhere("release", "unpack", release, "--sha256", sha256, timeout=UNPACK_SECONDS)

    def _upload_changes(self, release: str, archive: Path, sha256: str) -> bool:
        """Return whether the volume now has the archive. A damaged earlier archive prevents that."""
        query = ("release", "stored", release, "--sha256", sha256)
        result = self._on_one(lambda node: self._nodes.run_agent(node, query, UPLOAD_SECONDS))
        if result is None:
            return False
        if (stored := parse_or_halt(self._nodes, result, query))["complete"]:
            return True
        argv = ["trivet-agent", "release", "receive", release, "--sha256", sha256, "--patch"]
        with tempfile.NamedTemporaryFile(prefix="trivet-patch-") as patch:
            if not write_patch(archive, set(stored["segments"]), patch):
                return False
            patch.flush()
            result = self._on_one(lambda node: self._nodes.send(node, argv, Path(patch.name), UPLOAD_SECONDS))
            if result is None:
                return False
            if result.code != 0:
                self._log(result.node, f"W: uploading the whole archive instead: {result.error or result.output}")
                return False
            self._log(result.node, f"uploaded {patch.tell()} of {archive.stat().st_size} bytes; the rest is unchanged")
        return True

    def runtime(self, instance: Instance | str) -> list[str]:
        """Install the PHP that a new or a named earlier instance needs on every node, and return any warnings."""
        if isinstance(instance, str):
            responses = self._everywhere("release", "runtime", instance, timeout=RUNTIME_SECONDS)
        else:
            responses = self._send_instance(instance, "runtime", RUNTIME_SECONDS)
        for name, response in responses.items():
            if response["installed"]:
                self._log(name, f"installed {', '.join(response['installed'])}")
        return list(dict.fromkeys(warning for response in responses.values() for warning in response["warnings"]))

    def prepare(self, instance: Instance, accounts: Sequence[Account]) -> None:
        """Create the instance's accounts and mounts, and start it next to the active one on every node."""
        if accounts:
            command = ["mariadb", "--batch", "--delimiter=//"]
            result = self._on_one(lambda node: self._nodes.send(node, command, accounts_script(accounts)))
            if result and result.code != 0:
                raise ChangeHalted(f"{result.node}: mariadb: {result.error or result.output}")
        self._send_to_one(json.dumps(instance.to_dict()), "release", "mounts")
        self._check_pages(self._send_instance(instance, "prepare", PREPARE_SECONDS), health_page=None)

    def configure_solr(self, cores: Mapping[str, Any]) -> None:
        """Create or reload Solr cores. A core that Solr rejects keeps its old configuration."""
        self._send_to_one(json.dumps(cores), "solr", "configure", timeout=UNPACK_SECONDS)

    def restore(self, instance: str) -> None:
        """Start an earlier instance next to the active one on every node."""
        responses = self._everywhere("release", "restore", instance, timeout=PREPARE_SECONDS)
        self._check_pages(responses, health_page=None)

    def check_migrations(self, instance: str, hold: str, before: str | None, name: str = "") -> Decision:
        """Decide whether requests must be held during the deploy hook.

        Args:
            hold: ``always``, ``never``, ``auto``, or a command that exits with 0 for no and 2 for yes.
            before: the active instance; None for the first deploy.
            name: the node that runs the hook. Defaults to the first node.
        """
        if hold == "always":
            return Decision(True, "`hold: always` or --full is set")
        if hold == "never":
            return Decision(False, "`hold: never` is set")
        if hold != "auto":
            return Decision(self._needs_change(instance, hold), f"decided by `{hold}`")
        if self._run_check(instance, "test -f bin/magento") != 0:
            return Decision(True, "the release has no bin/magento to check for migrations")
        if before is None:
            # Before Magento is installed, every check exits with 1, which looks like any other failure.
            return Decision(True, "this is the first release")
        response = self._run_agent(name or self.present[0].name, "release", "foresee", instance, timeout=HOOK_SECONDS)
        if response["forecast"] is not None:
            return decision_from_forecast(response["forecast"], static=response["static"])
        return self._check_magento(instance, before)

    def _check_magento(self, instance: str, before: str) -> Decision:
        """Decide for a Magento with a custom deploy hook, and name the modules that change the database.

        ``setup:db:status`` names no modules, and always reports changes if Magento does not know the server's version.
        It is therefore consulted only if the two releases declare different schemas.
        """
        argv = ("release", "schema", instance)
        node = self.present[0]
        changed = self._nodes.parse_response(self._nodes.run_agent(node, argv, CHECK_SECONDS), argv)["changed"]
        if changed and self._needs_change(instance, DATABASE_CHECK):
            return Decision(True, f"the database changes for {abbreviate(changed)}")
        if self._needs_change(instance, SETTINGS_CHECK) and not self._needs_change(before, SETTINGS_CHECK):
            return Decision(True, f"`{SETTINGS_CHECK}` reports settings to import")
        return Decision(False, "the new release needs no database changes")

    def _needs_change(self, instance: str, command: str) -> bool:
        """Run a check command. Raise ChangeHalted if its exit code means neither yes nor no."""
        code = self._run_check(instance, command)
        if code not in (0, UPGRADE_NEEDED):
            raise ChangeHalted(f"`{command}` exited with code {code} in {instance}")
        return code == UPGRADE_NEEDED

    def _run_check(self, instance: str, command: str) -> int:
        node = self.present[0]
        options = ["--timeout", str(CHECK_SECONDS), "--built", MAGENTO_SETTINGS]
        argv = ["trivet-agent", "release", "run", instance, *options, "--", "sh", "-c", command]
        result = self._nodes.follow(node, argv, lambda line: self._log(node.name, line), CHECK_SECONDS + 30)
        return int(self._nodes.parse_response(result, argv[1:])["code"])

    def static(self, instance: str, name: str) -> None:
        """Reuse or generate the instance's static content on the hook node."""
        self._log(name, self._run_streaming(name, "static", instance)["done"])

    def extend(self, instance: str, name: str) -> float:
        """Apply the release's additive schema changes, and return the longest hold in seconds."""
        longest = self._extend_in_short_hold(instance, name)
        if self._run_agent(name, "release", "follow-up", instance, timeout=CHECK_SECONDS + 30)["statements"]:
            longest = max(longest, self._extend_in_short_hold(instance, name))
        return longest

    def _extend_in_short_hold(self, instance: str, name: str) -> float:
        """Extend the schema in a short hold. If a slow request is in flight, release the hold and retry later."""
        longest = 0.0
        for timeout in SHORT_HOLD_SECONDS:
            started = time.monotonic()
            try:
                if not (in_flight := self._hold_proxies(timeout)):
                    self._run_agent(name, "release", "extend", instance, timeout=CHECK_SECONDS + 30)
            finally:
                self._release_proxies()
            seconds = time.monotonic() - started
            longest = max(longest, seconds)
            outcome = f"; gave up with {in_flight} still in flight" if in_flight else ""
            self._log("all", f"held requests for {seconds:.1f} s{outcome}")
            if not in_flight:
                return longest
            time.sleep(min(2 * timeout, 10.0))
        raise in_flight_error(in_flight, self._environment.label)

    def hold(self) -> int:
        """Hold new requests in every proxy, and return how many are still in flight after the timeout."""
        self._log("all", "holding requests")
        in_flight = self._hold_proxies(IN_FLIGHT_SECONDS)
        self.announce()
        return in_flight

    def _hold_proxies(self, timeout: float) -> int:
        responses = self._agents(self._proxies, "proxy", "hold", "web", "--wait", str(timeout), timeout=timeout + 30)
        return sum(int(response["in_flight"]) for response in responses.values())

    def _release_proxies(self) -> None:
        self._agents(self._proxies, "proxy", "release", "web")

    @property
    def _proxies(self) -> list[Node]:
        return [node for node in self._environment.nodes if node.name not in self.lost]

    def stop_workers(self) -> None:
        """Pause crons, and stop running crons and workers on every node."""
        self._one_agent("cron", "pause", "--owner", self._owner, "--expires", str(FLAG_EXPIRES_SECONDS))
        self._everywhere("release", "rest", timeout=SWITCH_SECONDS)

    def start_workers(self) -> None:
        """Start the active instance's workers and resume crons."""
        self._everywhere("release", "work", timeout=SWITCH_SECONDS)
        self._one_agent("cron", "resume")

    def release(self) -> None:
        self._release_proxies()
        self._everywhere("withdraw")

    def announce(self) -> None:
        """Flag every node as being deployed, so that health checks attribute failing pages to the deploy."""
        self._everywhere("announce", "--owner", self._owner, "--expires", str(FLAG_EXPIRES_SECONDS))

    def hook(self, instance: str, hook: str, name: str) -> None:
        """Run a hook on a node. Raise ChangeHalted if it fails."""
        self._run_streaming(name, "hook", instance, hook)

    def _run_streaming(self, name: str, *own: str) -> dict[str, Any]:
        """Run a ``release`` subcommand that executes application code, log its output live, and return its response."""
        node = self._environment.node(name)
        argv = ["trivet-agent", "release", *own, "--timeout", str(HOOK_SECONDS)]
        result = self._nodes.follow(node, argv, lambda line: self._log(name, line), HOOK_SECONDS + 60)
        try:
            return self._nodes.parse_response(result, argv[1:4])
        except RemoteError as error:
            raise ChangeHalted(f"{name}: {error.message.rpartition(': trivet-agent ')[2] or error.message}") from error

    def distribute_files(self, instance: str, name: str, *, is_return: bool) -> None:
        """Distribute the files that the deploy hook wrote on node ``name`` to all nodes.

        This fails if that node is lost, since only it has the files.

        Args:
            is_return: the instance was active before, and is reactivated without a hook.
        """
        self._run_agent(name, "release", "take", instance, *(["--return"] if is_return else []), timeout=UNPACK_SECONDS)

    def _run_agent(self, name: str, *words: str, timeout: float) -> dict[str, Any]:
        """Run an agent command that must run on this particular node. Raise ChangeHalted if it fails."""
        return parse_or_halt(self._nodes, self._nodes.run_agent(self._environment.node(name), words, timeout), words)

    def warm(self, instance: str, *, is_return: bool = False) -> None:
        """Reload the instance's settings, and halt unless its warm-up pages work on every node."""
        options = ["--return"] if is_return else []
        responses = self._everywhere("release", "warm", instance, *options, timeout=PREPARE_SECONDS)
        for name, response in responses.items():
            for warning in response.get("warnings", ()):
                self._log(name, f"W: {warning}")
        self._check_pages(responses, health_page=self._health_page)

    def warm_page_cache(self, instance: str) -> None:
        """Fill each node's page cache with the instance's most requested pages. Until the switch, nobody gets them."""
        if not self._environment.terms[CACHE_ENABLED]:
            return
        responses = self._agents(self._proxies, "cache", "warm", instance, timeout=PREPARE_SECONDS)
        warmed = {name: response["pages"] for name, response in responses.items() if response["pages"]}
        for name, pages in warmed.items():
            self._log(name, f"cached {pages} pages of the new release")
        if warmed:
            # Until the switch, a save invalidates only the blocks of the old release.
            self._run_agent(next(iter(warmed)), "release", "clear-blocks", instance, timeout=CHECK_SECONDS)

    def record(self, instance: str) -> None:
        """Record the instance as active, so that nodes use it when they return."""
        self._one_agent("release", "record", instance)

    def switch(self, instance: str, *, at_once: bool) -> None:
        """Switch traffic to the instance on every node.

        Args:
            at_once: switch all nodes together, which is safe while requests are held. Otherwise one at a time.
        """
        argv = ("release", "serve", instance)
        if at_once:
            self._everywhere(*argv, timeout=SWITCH_SECONDS)
            return
        for node in self.present:
            if self._agents([node], *argv, timeout=SWITCH_SECONDS):
                self._log(node.name, f"serving {instance}")

    def retire(self, instance: str, before: str | None) -> None:
        """Put the previous instance on standby, and remove old ones."""
        self._everywhere(
            "release", "retire", instance, *(["--standby", before] if before else []), timeout=SWITCH_SECONDS
        )

    def discard(self, instance: str) -> None:
        """Remove an instance that was never activated from every reachable node."""
        argv = ("release", "discard", instance)
        for result in self._nodes.in_parallel(
            lambda node: self._nodes.run_agent(node, argv, SWITCH_SECONDS), self.present
        ):
            if result.code != 0:
                self._log(result.node, f"could not remove the new instance: {result.error or result.output}")

    def check_health(self) -> None:
        """Wait until the participating nodes are healthy, then check that they serve pages."""
        for _ in attempts(HEALTHY_SECONDS, POLL_SECONDS):
            if not (problems := self._health_problems()):
                break
        else:
            raise ChangeHalted(
                f"environment still unhealthy after {HEALTHY_SECONDS:.0f} s: {'; '.join(problems[:3])}",
                f"trivet status {self._environment.label}",
            )
        if problems := self.request_pages():
            raise ChangeHalted(
                f"the nodes are healthy, but pages are failing: {'; '.join(problems[:3])}",
                f"trivet logs {self._environment.label} php",
            )

    def request_pages(self) -> list[str]:
        """Request the warm-up pages from every node and describe the failures."""
        argv = ("release", "visit")
        problems = []
        for result in self._nodes.in_parallel(
            lambda node: self._nodes.run_agent(node, argv, PREPARE_SECONDS), self.present
        ):
            if not result.reached:  # An unreachable node receives no traffic.
                continue
            try:
                pages = self._nodes.parse_response(result, argv)["warmed"]
            except RemoteError as error:
                problems.append(error.message)
                continue
            page_problems = ((page["path"], page_problem(page, self._health_page)) for page in pages)
            problems += [f"{result.node}: {path} {problem}" for path, problem in page_problems if problem is not None]
        return problems

    @property
    def _health_page(self) -> str:
        return self._environment.application.health_page if self._environment.application else ""

    def _health_problems(self) -> list[str]:
        """Describe current problems. A lost node degrades every cluster, so then only the web tier counts."""
        self.last_observation = observe(self._nodes)
        return describe_problems(
            item
            for item in self.last_observation.verdict.findings
            if item.state in (State.BROKEN, State.UNKNOWN)
            and item.node not in self.lost
            and (not self.lost or item.service in WEB_TIER_SERVICES)
        )

    def _everywhere(self, *words: str, timeout: float = 30.0) -> Responses:
        return self._agents(self.present, *words, timeout=timeout)

    def _agents(self, nodes: Iterable[Node], *words: str, timeout: float = 30.0) -> Responses:
        return self._each(nodes, lambda node: self._nodes.run_agent(node, words, timeout), words)

    def _send_instance(self, instance: Instance, subcommand: str, timeout: float) -> Responses:
        """Run a ``release`` subcommand on every node, with the instance as its input."""
        argv, description = ["trivet-agent", "release", subcommand], json.dumps(instance.to_dict())
        return self._each(self.present, lambda node: self._nodes.send(node, argv, description, timeout), argv[1:])

    def _each(
        self, nodes: Iterable[Node], run_on_node: Callable[[Node], RemoteResult], argv: Sequence[str]
    ) -> Responses:
        """Return the agents' responses by node, and skip unreachable nodes from now on.

        Raises:
            ChangeHalted: an agent command failed, or no majority of the service nodes remains.
        """
        responses = {}
        for result in self._nodes.in_parallel(run_on_node, nodes):
            if result.reached:
                responses[result.node] = parse_or_halt(self._nodes, result, argv)
            else:
                self._mark_lost(result.node, result.error)
        return responses

    def _mark_lost(self, name: str, reason: str) -> None:
        self.lost[name] = reason
        self._log(name, f"unreachable ({reason}): continuing the deploy without it")
        if len(self._proxies) * 2 <= len(self._environment.nodes):
            raise ChangeHalted(f"no majority of the nodes remains; unreachable: {', '.join(self.lost)}")

    def _one_agent(self, *words: str) -> None:
        if result := self._on_one(lambda node: self._nodes.run_agent(node, words)):
            parse_or_halt(self._nodes, result, words)

    def _send_to_one(self, source: Path | str, *words: str, timeout: float = 60.0) -> None:
        argv = ["trivet-agent", *words]
        if result := self._on_one(lambda node: self._nodes.send(node, argv, source, timeout)):
            parse_or_halt(self._nodes, result, argv)

    def _on_one(self, run_on_node: Callable[[Node], RemoteResult]) -> RemoteResult | None:
        """Run a command on the first reachable service node."""
        for node in [item for item in self.present if item in self._environment.nodes]:
            if (result := run_on_node(node)).reached:
                return result
            self._mark_lost(node.name, result.error)
        return None

    def _check_pages(self, responses: Responses, health_page: str | None) -> None:
        """Log the warm-up results, and raise ChangeHalted at the first page that :func:`page_problem` rejects."""
        for name, response in responses.items():
            for page in response["warmed"]:
                if (problem := page_problem(page, health_page)) is not None:
                    raise ChangeHalted(
                        f"{name}: {page['path']} of the new instance {problem}",
                        f"trivet logs {self._environment.label} {log_for_page(page)} --node {name}",
                    )
                self._log(name, f"{page['path']}: {page['status']} in {page['seconds'] * 1000:.0f} ms")


def in_flight_error(in_flight: int, label: str) -> ChangeHalted:
    return ChangeHalted(
        f"cannot change the database: {in_flight} requests were still in flight after {IN_FLIGHT_SECONDS:.0f} s",
        f"trivet-agent proxy sessions web, on each node; then deploy to {label} again",
    )


def log_for_page(page: Mapping[str, Any]) -> str:
    """Return the log that explains a failed page: nginx's for a missing or unreadable file, otherwise PHP's."""
    return "error" if page["status"] in (403, 404) else "php"


def page_problem(page: Mapping[str, Any], health_page: str | None) -> str | None:
    """Describe what is wrong with a page of a new instance, or return None.

    Args:
        page: one warm-up result from the agent.
        health_page: must return 200, or the proxies will not use the node. None while the application may still
            lack its settings.
    """
    status = page["status"]
    if status == 0:
        return f"failed: {page['error']}"
    if health_page is None:
        is_failure = status in (502, 504)
    elif page["path"] == health_page:
        is_failure = status != 200
    else:
        is_failure = status >= 500
    return f"returned {status}" if is_failure else None
