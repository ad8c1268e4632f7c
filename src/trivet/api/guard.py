# SPDX-License-Identifier: GPL-3.0-or-later
"""The guard of an environment."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from trivet.api import types
from trivet.api.environment import Environment
from trivet.errors import InputError
from trivet.model.advisories import ADVISORIES, find_advisory
from trivet.node.services.guard import rule_set
from trivet.node.services.guard.rule_set import Rule
from trivet.operations.guard import changes, inputs, reports

PERMANENT = changes.GuardOptions()


class Guard:
    """Rules that the nodes and edges apply to every request. With ``watch``, a rule only counts requests."""

    def __init__(self, environment: Environment) -> None:
        self._environment = environment

    def rules(self) -> types.GuardRules:
        """Return the rules that apply now, with their counters."""
        return reports.list_rules(self._environment.description)

    def top(self, seconds: float = reports.HOUR_SECONDS, *, limit: int = 10) -> types.GuardTraffic:
        """Return the clients, user agents, paths and rules with the most requests."""
        return reports.top(self._environment.description, seconds, limit)

    def explain(self, request_id: str) -> tuple[types.GuardDecision, ...]:
        """Return which rule matched a request, on each machine that logged it."""
        return reports.explain(self._environment.description, request_id)

    def block(
        self,
        networks: Sequence[str] = (),
        *,
        agents: Sequence[str] = (),
        watch: bool = False,
        options: types.GuardOptions = PERMANENT,
    ) -> types.GuardChange:
        """Answer 403 to addresses and networks, and to user agents that contain one of the texts."""
        rules = (
            Rule(id="", kind=rule_set.BLOCK, enforce=not watch, networks=inputs.parse_networks(networks)),
            Rule(id="", kind=rule_set.AGENT, enforce=not watch, agents=inputs.parse_agents(agents)),
        )
        return self._add([rule for rule in rules if rule.networks or rule.agents], options, "a network or a user agent")

    def trust(self, networks: Sequence[str], *, options: types.GuardOptions = PERMANENT) -> types.GuardChange:
        """Exempt networks from blocks, limits and the password."""
        rule = Rule(id="", kind=rule_set.TRUST, networks=inputs.parse_networks(networks))
        return self._add([rule] if rule.networks else [], options, "a network")

    def deny(
        self,
        paths: Sequence[str],
        *,
        methods: Sequence[str] = (),
        watch: bool = False,
        options: types.GuardOptions = PERMANENT,
    ) -> types.GuardChange:
        """Answer 403 to everybody for these paths and those below them. ``*`` stands for any text."""
        rule = Rule(id="", kind=rule_set.DENY, enforce=not watch, routes=inputs.parse_routes(paths, methods))
        return self._add([rule] if rule.routes else [], options, "a path")

    @staticmethod
    def advisories() -> tuple[types.Advisory, ...]:
        """Return the security advisories that Trivet knows."""
        return tuple(ADVISORIES)

    def advisory(self, name: str, *, watch: bool = False, options: types.GuardOptions = PERMANENT) -> types.GuardChange:
        """Deny the paths of an advisory. The rule's reason says which feature that disables."""
        advisory = find_advisory(name)
        if not advisory.routes:
            raise InputError(f"no path rule helps against {advisory.id}", advisory.remedy)
        reason = f"disables {advisory.disables}"
        rule = Rule(id=advisory.id, kind=rule_set.DENY, enforce=not watch, routes=advisory.routes, reason=reason)
        return self._add([rule], options)

    def limit(
        self, name: str, rate: str = "", *, enforce: bool = False, options: types.GuardOptions = PERMANENT
    ) -> types.GuardChange:
        """Set the limit ``payment``, ``login``, ``filter``, ``bots`` or ``anonymous``, such as to ``10/10m``."""
        inputs.check_limit(name)
        given = inputs.with_rate(inputs.LIMITS[name], rate) if rate else None
        with changes.editing(self._environment.description) as editor:
            return editor.add([replace(given or editor.find(name), enforce=enforce, expires=None)], options)

    def bots(self, *, enforce: bool = False, options: types.GuardOptions = PERMANENT) -> types.GuardChange:
        """Enforce the limits ``bots``, ``filter`` and ``anonymous``, or let them only count."""
        with changes.editing(self._environment.description) as editor:
            limits = map(editor.find, (rule_set.BOTS, rule_set.FILTER, rule_set.ANONYMOUS))
            return editor.add([replace(limit, enforce=enforce, expires=None) for limit in limits], options)

    def admin(
        self,
        allow: Sequence[str],
        *,
        paths: Sequence[str] = (),
        watch: bool = False,
        options: types.GuardOptions = PERMANENT,
    ) -> types.GuardChange:
        """Allow only these networks to the admin panel, its token endpoints, and further ``paths``."""
        networks, routes = inputs.parse_networks(allow), inputs.parse_routes(paths)
        rule = Rule(id=rule_set.ADMIN, kind=rule_set.ADMIN, enforce=not watch, networks=networks, routes=routes)
        return self._add([rule] if networks else [], options, "a network to allow")

    def password(
        self,
        password: str,
        *,
        except_paths: Sequence[str] = (),
        watch: bool = False,
        options: types.GuardOptions = PERMANENT,
    ) -> types.GuardChange:
        """Require a password, with any user name. This ends all earlier logins."""
        inputs.check_password(password)
        rule = rule_set.password_rule(password, inputs.parse_routes(except_paths))
        return self._add([replace(rule, enforce=not watch)], options)

    def maintenance(
        self, allow: Sequence[str] = (), *, page: str = "", watch: bool = False, options: types.GuardOptions = PERMANENT
    ) -> types.GuardChange:
        """Answer 503 with the HTML in ``page``, except to these networks."""
        inputs.check_page(page)
        name, networks = rule_set.MAINTENANCE, inputs.parse_networks(allow)
        return self._add([Rule(id=name, kind=name, enforce=not watch, networks=networks, page=page)], options)

    def enforce(self, rule: str, *, options: types.GuardOptions = PERMANENT) -> types.GuardChange:
        """Let a rule that only counts refuse requests."""
        with changes.editing(self._environment.description) as editor:
            if (watched := editor.find(rule)).enforce:
                raise InputError(f"{watched.id} is enforced already")
            return editor.add([replace(watched, enforce=True)], options)

    def remove(self, *rules: str) -> types.GuardChange:
        """Remove rules by ID. A limit returns to its default, and only counts."""
        with changes.editing(self._environment.description) as editor:
            return editor.remove(rules)

    def undo(self) -> types.GuardChange:
        """Return to the rules before the last change. Repeating it goes further back."""
        with changes.editing(self._environment.description) as editor:
            return editor.undo()

    def _add(self, rules: Sequence[Rule], options: types.GuardOptions, needed: str = "") -> types.GuardChange:
        if not rules:
            raise InputError(f"give {needed}")
        with changes.editing(self._environment.description) as editor:
            return editor.add(rules, options)
