# SPDX-License-Identifier: GPL-3.0-or-later
"""How each step of a deploy is done: by the agents of the nodes, all at once where that is safe.

A node that is lost meanwhile is left out: it takes the recorded release when it is back, before it serves.
"""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from trivet.changes.deploy.database import Account, accounts_script
from trivet.changes.deploy.wait import Decision, decision_of, listed
from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.remote import Nodes, Observation, observe
from trivet.model import Environment, Node
from trivet.node.health.findings import State
from trivet.node.services.application.instance import Instance

SHIP_SECONDS = 1800.0
UNPACK_SECONDS = 900.0
RUNTIME_SECONDS = 1800.0
PREPARE_SECONDS = 300.0
SWITCH_SECONDS = 180.0
ASK_SECONDS = 300.0
HOOK_SECONDS = 3600.0
IN_FLIGHT_SECONDS = 60.0
"""How long those that wait wait for those in flight: less than a request is held at all."""
ANNOUNCED_SECONDS = 3600
HEALTHY_SECONDS = 180.0
POLL_SECONDS = 0.5
SERVING = ("web", "application")
UPGRADE_NEEDED = 2
"""Exit code of Magento's ``setup:db:status`` and ``app:config:status`` (2.4.7, DbStatusCommand)."""
DATABASE_QUESTION, SETTINGS_QUESTION = "php bin/magento setup:db:status", "php bin/magento app:config:status"
LULL_SECONDS = (1.0, 1.0, 1.5, 1.5, 5.0, IN_FLIGHT_SECONDS)
"""How long each try of a short hold waits for the requests in flight."""
MAGENTO_SETTINGS = "app/etc/config.php"
"""Names the modules of a release. In its mount it is the old release's until the deploy hook has run: asked with that
one, a release with a new module would say that it needs nothing."""

Tell = Callable[[str, str], None]
"""Takes a line of progress: the node that it is about, and the words."""


class DeploySteps:
    """The steps on an environment.

    Args:
        owner: the run, recorded with every flag that is set.
        tell: takes a line of progress.
    """

    def __init__(self, environment: Environment, nodes: Nodes, owner: str, tell: Tell) -> None:
        self._environment = environment
        self._nodes = nodes
        self._owner = owner
        self._tell = tell
        self._lost: dict[str, str] = {}
        self.judged: Observation | None = None
        """What the verdict has seen last."""

    @property
    def lost(self) -> dict[str, str]:
        """Nodes that were lost meanwhile, and how that showed."""
        return dict(self._lost)

    @property
    def present(self) -> list[Node]:
        """The nodes that take part: every machine that customers get, but those that were lost."""
        serving = [node for node in self._environment.machines if node.in_service]
        return [node for node in serving if node.name not in self._lost]

    def ship(self, release: str, archive: Path, sha256: str) -> None:
        """Bring the archive to the shared volume, and the code to every node."""
        command = ["trivet-agent", "release", "receive", release, "--sha256", sha256]
        self._on_one(lambda node: self._nodes.send(node, command, archive, SHIP_SECONDS), command)
        self._everywhere("release", "unpack", release, "--sha256", sha256, timeout=UNPACK_SECONDS)

    def runtime(self, instance: Instance | str) -> list[str]:
        """Install the PHP of a new instance, or of a named one that served before, on every node. Return warnings."""
        if isinstance(instance, str):
            answers = self._everywhere("release", "runtime", instance, timeout=RUNTIME_SECONDS)
        else:
            command, description = ["trivet-agent", "release", "runtime"], json.dumps(instance.to_dict())
            answers = self._each(
                self.present, lambda node: self._nodes.send(node, command, description, RUNTIME_SECONDS), command[1:]
            )
        for name, answer in answers.items():
            if answer["installed"]:
                self._tell(name, f"installed {', '.join(answer['installed'])}")
        return list(dict.fromkeys(warning for answer in answers.values() for warning in answer["warnings"]))

    def prepare(self, instance: Instance, accounts: Sequence[Account]) -> None:
        """Make what the instance needs, and start it beside the other one on every node."""
        if accounts:
            command = ["mariadb", "--batch", "--delimiter=//"]
            self._on_one(lambda node: self._nodes.send(node, command, accounts_script(accounts)), command, agent=False)
        described = json.dumps(instance.to_dict())
        words = ["trivet-agent", "release", "mounts"]
        self._on_one(lambda node: self._nodes.send(node, words, described), words)
        words = ["trivet-agent", "release", "prepare"]
        answers = self._each(
            self.present, lambda node: self._nodes.send(node, words, described, PREPARE_SECONDS), words[1:]
        )
        self._need_answers(answers, health_page=None)

    def configure_solr(self, cores: Mapping[str, Any]) -> None:
        """Create or reload the cores of a Solr; one that it refuses stays as it was."""
        words = ["trivet-agent", "solr", "configure"]
        self._on_one(lambda node: self._nodes.send(node, words, json.dumps(cores), UNPACK_SECONDS), words)

    def restore(self, instance: str) -> None:
        """Start an instance that served before beside the other one on every node."""
        answers = self._everywhere("release", "restore", instance, timeout=PREPARE_SECONDS)
        self._need_answers(answers, health_page=None)

    def ask(self, instance: str, hold: str, before: str | None, name: str = "") -> Decision:
        """Whether requests must wait for the deploy hook, and why, in words.

        Args:
            hold: ``always``, ``never``, ``auto`` or a command (exit code 0: no, 2: yes).
            before: the instance that serves; None when this is the first.
            name: the node of the hook; by default the first one.

        Raises:
            ChangeHalted: the release does not say.
        """
        if hold == "always":
            return Decision(True, "`hold: always` or --full says so")
        if hold == "never":
            return Decision(False, "the project says so")
        if hold != "auto":
            return Decision(self._needs_change(instance, hold), f"`{hold}` says so")
        if self._asked(instance, "test -f bin/magento") != 0:
            return Decision(True, "the release has nothing that could be asked")
        if before is None:
            # What is not installed yet ends each question with 1, as any failure does.
            return Decision(True, "it is the first release here")
        said = self._said(name or self.present[0].name, "release", "foresee", instance, timeout=HOOK_SECONDS)
        if said["forecast"] is not None:
            return decision_of(said["forecast"], static=said["static"])
        return self._ask_magento(instance, before)

    def _ask_magento(self, instance: str, before: str) -> Decision:
        """Whether a Magento with a hook of its own changes the database, and by which modules.

        ``setup:db:status`` names none, and a Magento that does not know the server's version never finds the database
        as declared. So it counts only where the two releases declare something else.
        """
        words = ("release", "schema", instance)
        node = self.present[0]
        changed = self._nodes.answer(self._nodes.asked(node, words, ASK_SECONDS), words)["changed"]
        if changed and self._needs_change(instance, DATABASE_QUESTION):
            return Decision(True, f"the database changes for {listed(changed)}")
        if self._needs_change(instance, SETTINGS_QUESTION) and not self._needs_change(before, SETTINGS_QUESTION):
            return Decision(True, f"`{SETTINGS_QUESTION}` says that settings are to be imported")
        return Decision(False, "the new release needs no change of the database")

    def _needs_change(self, instance: str, question: str) -> bool:
        """Raises ``ChangeHalted`` when it does not say."""
        code = self._asked(instance, question)
        if code not in (0, UPGRADE_NEEDED):
            raise ChangeHalted(f"`{question}` ended with status code {code} in {instance}")
        return code == UPGRADE_NEEDED

    def _asked(self, instance: str, question: str) -> int:
        node = self.present[0]
        options = ["--timeout", str(ASK_SECONDS), "--built", MAGENTO_SETTINGS]
        words = ["trivet-agent", "release", "run", instance, *options, "--", "sh", "-c", question]
        result = self._nodes.follow(node, words, lambda line: self._tell(node.name, line), ASK_SECONDS + 30)
        return int(self._nodes.answer(result, words[1:])["code"])

    def static(self, instance: str, name: str) -> None:
        """Have the static content of an instance on the node of its hook."""
        self._tell(name, self._followed(name, "static", instance)["done"])

    def extend(self, instance: str, name: str) -> float:
        """Add what the release needs to the database; seconds of the longest hold.

        Raises:
            ChangeHalted: the database refuses, or requests do not end.
        """
        longest = self._extend_in_lull(instance, name)
        if self._said(name, "release", "follow-up", instance, timeout=ASK_SECONDS + 30)["statements"]:
            longest = max(longest, self._extend_in_lull(instance, name))
        return longest

    def _extend_in_lull(self, instance: str, name: str) -> float:
        """Nobody is to wait for somebody else's slow page: while there is one, all go on, and it is tried again."""
        longest = 0.0
        for patience in LULL_SECONDS:
            began = time.monotonic()
            try:
                if not (left := self._hold_proxies(patience)):
                    self._said(name, "release", "extend", instance, timeout=ASK_SECONDS + 30)
            finally:
                self._release_proxies()
            seconds = time.monotonic() - began
            longest = max(longest, seconds)
            self._tell("all", f"requests waited {seconds:.1f} s" + (f" in vain: {left} in flight" if left else ""))
            if not left:
                return longest
            time.sleep(min(2 * patience, 10.0))
        raise still_in_flight(left, self._environment.label)

    def hold(self) -> int:
        """Have new requests wait in every proxy; how many are still in flight after the limit."""
        self._tell("all", "requests wait")
        left = self._hold_proxies(IN_FLIGHT_SECONDS)
        self.announce()
        return left

    def _hold_proxies(self, patience: float) -> int:
        words = ("proxy", "hold", "web", "--wait", str(patience))
        answers = self._each(self._proxies, lambda node: self._nodes.asked(node, words, patience + 30), words)
        return sum(int(answer["in_flight"]) for answer in answers.values())

    def _release_proxies(self) -> None:
        words = ("proxy", "release", "web")
        self._each(self._proxies, lambda node: self._nodes.asked(node, words), words)

    @property
    def _proxies(self) -> list[Node]:
        return [node for node in self._environment.nodes if node.name not in self._lost]

    def rest(self) -> None:
        """Have no cron begin on any node, and end those that run, and the workers."""
        words = ("cron", "pause", "--owner", self._owner, "--expires", str(ANNOUNCED_SECONDS))
        self._on_one(lambda node: self._nodes.asked(node, words), words)
        self._everywhere("release", "rest", timeout=SWITCH_SECONDS)

    def work(self) -> None:
        """Have the workers of what serves run on every node, and crons begin when they are due."""
        self._everywhere("release", "work", timeout=SWITCH_SECONDS)
        words = ("cron", "resume")
        self._on_one(lambda node: self._nodes.asked(node, words), words)

    def release(self) -> None:
        """Let the requests go that wait."""
        self._release_proxies()
        self._each(self.present, lambda node: self._nodes.asked(node, ("withdraw",)), ("withdraw",))

    def announce(self) -> None:
        """Have a page with another status be the change's doing on every node."""
        words = ("announce", "--owner", self._owner, "--expires", str(ANNOUNCED_SECONDS))
        self._each(self.present, lambda node: self._nodes.asked(node, words), words)

    def hook(self, instance: str, hook: str, name: str) -> float:
        """Run a hook on a node; its seconds.

        Raises:
            ChangeHalted: it failed.
        """
        return float(self._followed(name, "hook", instance, hook)["seconds"])

    def _followed(self, name: str, *own: str) -> dict[str, Any]:
        """The answer of a command that runs the application's own; what it says is told as it comes."""
        node = self._environment.node(name)
        words = ["trivet-agent", "release", *own, "--timeout", str(HOOK_SECONDS)]
        result = self._nodes.follow(node, words, lambda line: self._tell(name, line), HOOK_SECONDS + 60)
        try:
            return self._nodes.answer(result, words[1:4])
        except RemoteError as error:
            raise ChangeHalted(f"{name}: {error.message.rpartition(': trivet-agent ')[2] or error.message}") from error

    def take(self, instance: str, name: str, *, is_return: bool) -> None:
        """Have what the deploy hook wrote on a node on all of them.

        Args:
            is_return: the instance served before, and comes back without a hook.

        Raises:
            ChangeHalted: it cannot be kept, or the node is lost, and with it what the hook wrote.
        """
        self._said(name, "release", "take", instance, *(["--return"] if is_return else []), timeout=UNPACK_SECONDS)

    def _said(self, name: str, *words: str, timeout: float) -> dict[str, Any]:
        """The answer of a node that no other one can stand in for."""
        result = self._nodes.asked(self._environment.node(name), words, timeout)
        try:
            return self._nodes.answer(result, words)
        except RemoteError as error:
            raise ChangeHalted(error.message) from error

    def warm(self, instance: str) -> None:
        """Have the instance read its settings anew, and answer its health page with 200 on every node.

        Raises:
            ChangeHalted: it does not, somewhere.
        """
        answers = self._everywhere("release", "warm", instance, timeout=PREPARE_SECONDS)
        self._need_answers(answers, health_page=self._health_page)

    def record(self, instance: str) -> None:
        """Have every node that comes back take this instance."""
        words = ("release", "record", instance)
        self._on_one(lambda node: self._nodes.asked(node, words), words)

    def switch(self, instance: str, *, at_once: bool) -> None:
        """Have customers get the instance from every node.

        Args:
            at_once: on all nodes together, since nobody is served meanwhile; else one after the other.
        """
        words = ("release", "serve", instance)
        if at_once:
            self._everywhere(*words, timeout=SWITCH_SECONDS)
            return
        for node in self.present:
            answers = self._each([node], lambda one: self._nodes.asked(one, words, SWITCH_SECONDS), words)
            if answers:
                self._tell(node.name, f"serves {instance}")

    def retire(self, instance: str) -> None:
        """End what served before."""
        self._everywhere("release", "retire", instance, timeout=SWITCH_SECONDS)

    def discard(self, instance: str) -> None:
        """Take a candidate back on every node that answers."""
        words = ("release", "discard", instance)
        for result in self._nodes.at_once(lambda node: self._nodes.asked(node, words, SWITCH_SECONDS), self.present):
            if result.code != 0:
                self._tell(result.node, f"the new instance was not taken back: {result.error or result.output}")

    def verdict(self) -> None:
        """Wait until nothing is wrong with the nodes that take part.

        Raises:
            ChangeHalted: when something still is after HEALTHY_SECONDS.
        """
        deadline = time.monotonic() + HEALTHY_SECONDS
        while wrong := self._wrong():
            if time.monotonic() > deadline:
                raise ChangeHalted(
                    f"waited {HEALTHY_SECONDS:.0f} s in vain for a healthy verdict: {'; '.join(wrong[:3])}",
                    f"trivet status {self._environment.label}",
                )
            time.sleep(POLL_SECONDS)
        if wrong := self.visit():
            raise ChangeHalted(
                f"the nodes are healthy, and customers get no page: {'; '.join(wrong[:3])}",
                f"trivet logs {self._environment.label} php",
            )

    def visit(self) -> list[str]:
        """Ask every node for the pages that customers get; what is wrong with them, in words."""
        words = ("release", "visit")
        wrong = []
        for result in self._nodes.at_once(lambda node: self._nodes.asked(node, words, PREPARE_SECONDS), self.present):
            if not result.reached:  # Nobody gets a page from there.
                continue
            try:
                pages = self._nodes.answer(result, words)["warmed"]
            except RemoteError as error:
                wrong.append(error.message)
                continue
            complaints = ((page["path"], complaint(page, self._health_page)) for page in pages)
            wrong += [f"{result.node}: {path} {said}" for path, said in complaints if said is not None]
        return wrong

    @property
    def _health_page(self) -> str:
        return self._environment.application.health_page if self._environment.application else ""

    def _wrong(self) -> list[str]:
        """What is wrong, in words. A lost node leaves its marks on every cluster: of the others their pages count."""
        self.judged = observe(self._nodes)
        counted = [
            item
            for item in self.judged.verdict.findings
            if item.node not in self._lost and (not self._lost or item.service in SERVING)
        ]
        wrong = [item for item in counted if item.state in (State.BROKEN, State.UNKNOWN)]
        return [f"{item.node or 'cluster'}: {item.service}: {item.reason}" for item in wrong]

    def _everywhere(self, *words: str, timeout: float) -> dict[str, dict[str, Any]]:
        return self._each(self.present, lambda node: self._nodes.asked(node, words, timeout), words)

    def _each(
        self, nodes: Iterable[Node], question: Callable[[Node], Any], words: Sequence[str]
    ) -> dict[str, dict[str, Any]]:
        """The agents' answers by node; one that is not reached is lost from then on.

        Raises:
            ChangeHalted: an agent refuses, or no majority of the service nodes is left.
        """
        answers = {}
        for result in self._nodes.at_once(question, nodes):
            if not result.reached:
                self._lose(result.node, result.error)
                continue
            try:
                answers[result.node] = self._nodes.answer(result, words)
            except RemoteError as error:
                raise ChangeHalted(error.message) from error
        return answers

    def _lose(self, name: str, why: str) -> None:
        self._lost[name] = why
        self._tell(name, f"was lost ({why}): the deploy goes on without it")
        left = [node for node in self._environment.nodes if node.name not in self._lost]
        if len(left) * 2 <= len(self._environment.nodes):
            raise ChangeHalted(f"no majority of the nodes is left: {', '.join(self._lost)} cannot be reached")

    def _on_one(self, question: Callable[[Node], Any], words: Sequence[str], *, agent: bool = True) -> None:
        """Ask the first service node that can be reached.

        Raises:
            ChangeHalted: it refuses.
        """
        for node in [item for item in self.present if item in self._environment.nodes]:
            result = question(node)
            if not result.reached:
                self._lose(node.name, result.error)
                continue
            if result.code != 0 and not agent:
                raise ChangeHalted(f"{node.name}: {words[0]}: {result.error or result.output}")
            try:
                if agent:
                    self._nodes.answer(result, words)
            except RemoteError as error:
                raise ChangeHalted(error.message) from error
            return

    def _need_answers(self, answers: dict[str, dict[str, Any]], health_page: str | None) -> None:
        """Refuse an instance that does not answer as :func:`complaint` says.

        Raises:
            ChangeHalted: naming the page.
        """
        for name, answer in answers.items():
            for page in answer["warmed"]:
                if (said := complaint(page, health_page)) is not None:
                    raise ChangeHalted(
                        f"{name}: {page['path']} of the new instance {said}",
                        f"trivet logs {self._environment.label} {log_of(page)} --node {name}",
                    )
                self._tell(name, f"{page['path']}: {page['status']} in {page['seconds'] * 1000:.0f} ms")


def still_in_flight(left: int, label: str) -> ChangeHalted:
    """The error for requests that do not end."""
    return ChangeHalted(
        f"{left} requests were still in flight after {IN_FLIGHT_SECONDS:.0f} s, and the database would change "
        f"below them",
        f"trivet-agent proxy sessions web, on each node; then deploy to {label} again",
    )


def log_of(page: Mapping[str, Any]) -> str:
    """The log that says why a page failed: nginx's for a file that cannot be found or read, else PHP's."""
    return "error" if page["status"] in (403, 404) else "php"


def complaint(page: Mapping[str, Any], health_page: str | None) -> str | None:
    """What is wrong with a page of a new instance, in words; None when nothing is.

    Args:
        page: as the agent has it.
        health_page: must be there, as no proxy sends anything to a node without it; None while settings of the
            application may be missing yet.
    """
    status = page["status"]
    if status == 0:
        return f"does not come: {page['error']}"
    if health_page is None:
        wrong = status in (502, 504)
    elif page["path"] == health_page:
        wrong = status != 200
    else:
        wrong = status >= 500
    return f"answers {status}" if wrong else None
