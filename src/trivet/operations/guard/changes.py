# SPDX-License-Identifier: GPL-3.0-or-later
"""Change the guard's rules. This takes no lease, so it works during a deploy or a rollout."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace

from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.services.guard import rule_set
from trivet.node.services.guard.rule_set import MAX_BYTES, MAX_RULES, Rule, RuleSet
from trivet.operations.guard import inputs, reports
from trivet.operations.guard.machines import GuardedMachines, newest
from trivet.operations.guard.reports import GuardPreview, GuardRule
from trivet.operations.integration import acting_person
from trivet.operations.serializable import Serializable
from trivet.user_input import did_you_mean

ATTEMPTS = 5
PROMPT_SECONDS = 0.5
MAX_REASON_LENGTH = 300


@dataclass(frozen=True, slots=True)
class GuardOptions:
    """How to add a rule.

    Attributes:
        seconds: Let it expire after this time.
        force: Accept it even if it would lock out ordinary customers.
        confirm: Is called before a rule is enforced, with its effect on recent requests. It raises to cancel.
    """

    seconds: float | None = None
    reason: str = ""
    force: bool = False
    confirm: Callable[[GuardPreview], object] | None = None


@dataclass(frozen=True, slots=True)
class GuardChange(Serializable):
    """A new version of the rules.

    Attributes:
        problems: By node or edge: why it does not apply the version yet.
    """

    version: int
    added: tuple[GuardRule, ...]
    removed: tuple[GuardRule, ...]
    problems: Mapping[str, str]


class Editor:
    """The newest rules of an environment, and the means to replace them."""

    def __init__(self, machines: GuardedMachines) -> None:
        self._machines = machines
        self._label = machines.environment.label
        self._read()

    def _read(self) -> None:
        responses = self._machines.ask(self._machines.responding, "show")
        self._current, self._now = newest(self._machines.require(responses, majority=True))

    def find(self, name: str) -> Rule:
        rules = {key.lower(): rule for key, rule in self._current.active(self._now).items()}
        if (rule := rules.get(name.strip().lower())) is None:
            hint = did_you_mean(name, rules)
            raise InputError(f"{self._label} has no rule {name[:40]!r}{hint}", f"trivet guard list {self._label}")
        return rule

    def add(self, rules: Sequence[Rule], options: GuardOptions) -> GuardChange:
        """Add rules, or replace those with the same ID. A rule without an ID is named after its kind and version."""
        if len(options.reason) > MAX_REASON_LENGTH or not options.reason.isprintable():
            raise InputError(f"the reason must be one line of at most {MAX_REASON_LENGTH} characters")
        if options.seconds is not None and options.seconds <= 0:
            raise InputError("a rule's duration must be positive")

        def completed() -> tuple[Rule, ...]:
            return tuple(
                replace(
                    rule,
                    id=rule.id or f"{rule.kind}-{self._current.version + 1}",
                    expires=self._now + options.seconds if options.seconds else rule.expires,
                    created=self._now,
                    author=str(acting_person()),
                    reason=options.reason or rule.reason,
                )
                for rule in rules
            )

        self._check(completed(), options)
        return self._publish(lambda: replace(self._current.with_rules(completed()), previous=self._current.version))

    def _check(self, rules: tuple[Rule, ...], options: GuardOptions) -> None:
        changed, application = self._current.with_rules(rules), self._machines.environment.application
        _check_size(changed)
        active = self._current.active(self._now)
        for rule in (rule for rule in rules if rule.kind != rule_set.LIMIT and not rule.enforce):
            if rule.id in active and active[rule.id].enforce:
                raise InputError(
                    f"{rule.id} is enforced, and a rule that only counts would replace it",
                    f"use --plan, or first run trivet guard remove {self._label} {rule.id}",
                )
        if not options.force:
            health_page = application.health_page if application else "/"
            inputs.refuse_lockout(changed.active(self._now).values(), rules, health_page)
        enforced = tuple(rule for rule in rules if rule.enforce and rule.kind != rule_set.TRUST)
        enforced = tuple(self._with_admin_routes(rule) if rule.kind == rule_set.ADMIN else rule for rule in enforced)
        if enforced and options.confirm:
            preview = reports.preview(self._machines, enforced)
            asked = time.monotonic()
            options.confirm(preview)
            # Without a prompt, the rules are recent enough: the first node refuses a version that it already has.
            if time.monotonic() - asked > PROMPT_SECONDS:
                self._read()

    def _with_admin_routes(self, rule: Rule) -> Rule:
        nodes = [node for node in self._machines.responding if node in self._machines.environment.nodes]
        responses = self._machines.require(self._machines.ask(nodes, "admin-routes"))
        routes = dict.fromkeys([*rule.routes, *(route for item in responses.values() for route in item["routes"])])
        if not routes:
            raise InputError(f"no env.php on {self._label} names the admin path", "give it with --path")
        return replace(rule, routes=tuple(routes))

    def remove(self, names: Sequence[str]) -> GuardChange:
        """Remove rules. A limit returns to its default, and only counts."""
        ids = {self.find(name).id for name in names}

        def without() -> RuleSet:
            kept = tuple(rule for rule in self._current.rules if rule.id not in ids)
            return replace(self._current, rules=kept, previous=self._current.version)

        return self._publish(without)

    def undo(self) -> GuardChange:
        """Return to the rules before the last change. Repeating it goes further back."""

        def earlier() -> RuleSet:
            if not (self._current.previous or self._current.rules):
                raise InputError(f"the rules of {self._label} have no change to undo")
            errors = dict(self._machines.errors)
            responses = self._machines.ask(self._machines.responding, "earlier", str(self._current.previous))
            # A machine that missed that version still takes the new one.
            self._machines.errors = errors
            if not responses:
                raise InputError(f"no node has version {self._current.previous} of the rules any more")
            return RuleSet.from_dict(next(iter(responses.values()))["rules"])

        return self._publish(earlier)

    def _publish(self, edit: Callable[[], RuleSet]) -> GuardChange:
        """Write to the first node, which decides between concurrent changes, and then to all others."""
        machines = self._machines
        for _ in range(ATTEMPTS):
            edited = edit()
            new = replace(
                edited,
                environment=machines.environment.name,
                version=self._current.version + 1,
                changed=self._now,
                rules=tuple(rule for rule in edited.rules if not rule.expires or rule.expires > self._now),
            )
            first, *_ = machines.responding
            responses = machines.ask([first], "put", "--first", rule_set=new)
            if not responses:
                # It may have stored the set, so a second attempt could add the rule twice.
                responses = machines.require(machines.ask(machines.responding, "put", rule_set=new))
                break
            if responses[first.name]["stored"]:
                responses |= machines.ask([node for node in machines.all if node != first], "put", rule_set=new)
                break
            self._read()
        else:
            raise RemoteError("others keep changing the rules at the same time", "repeat the command")
        before, after = self._current.active(self._now).values(), new.active(self._now).values()
        problems = {name: f"{name}: {item['problem']}" for name, item in responses.items() if item["problem"]}
        if not any(node.name in responses and node.name not in problems for node in machines.environment.nodes):
            raise RemoteError(
                f"version {new.version} of the rules is stored, but no node applies it: {'; '.join(problems.values())}",
                f"trivet status {self._label}",
            )
        return GuardChange(
            new.version,
            tuple(reports.public(rule) for rule in after if rule not in before),
            tuple(reports.public(rule) for rule in before if rule.id not in new.active(self._now)),
            machines.errors | problems,
        )


def _check_size(rules: RuleSet) -> None:
    if len(rules.rules) > MAX_RULES:
        raise InputError(f"an environment may have {MAX_RULES} rules", "put many networks into one rule with --file")
    if (size := len(json.dumps(rules.to_dict()))) > MAX_BYTES:
        raise InputError(f"the rules would have {size // 1000} kB; the limit is {MAX_BYTES // 1000} kB")


@contextmanager
def editing(environment: Environment) -> Iterator[Editor]:
    with Nodes(environment) as nodes:
        yield Editor(GuardedMachines(environment, nodes))
