# SPDX-License-Identifier: GPL-3.0-or-later
"""The input of a hook: services, routes and variables from its environment."""

from __future__ import annotations

import base64
import hashlib
import hmac
import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any
from urllib.parse import urlsplit

from trivet.node.common.errors import AgentError
from trivet.node.specs import magento

PREFIX = "MAGENTO_CLOUD_"
Endpoint = Mapping[str, Any]


@dataclass(frozen=True)
class Inputs:
    environ: Mapping[str, str]

    @property
    def settings(self) -> dict[str, Any]:
        """The recipe's settings from ``.trivet.yaml``."""
        return dict(json.loads(self.environ.get(magento.SETTINGS_VARIABLE) or "{}"))

    def skips(self, step: str) -> bool:
        """Return whether the agent has marked a step as unnecessary."""
        return step in self.environ.get(magento.SKIP_VARIABLE, "").split(",")

    def platform(self, name: str) -> str:
        """Return a variable that Trivet sets for every hook."""
        if not self.environ.get(PREFIX + name):
            raise AgentError(f"{PREFIX}{name} is not set: run this command from a hook")
        return self.environ[PREFIX + name]

    def variable(self, name: str, default: str = "") -> str:
        """Return a variable set by ``trivet variable set``, with or without ``env:``."""
        return str(self._decoded("VARIABLES").get(name) or self.environ.get(name) or default)

    def secret(self, purpose: str) -> str:
        """Derive 64 hex digits from the secret ``application_key`` in the environment's vault."""
        return hmac.new(self.platform("PROJECT_ENTROPY").encode(), purpose.encode(), hashlib.sha256).hexdigest()

    def endpoint(self, *names: str) -> Endpoint | None:
        """Return the first of the named relationships that exists."""
        relationships = self._decoded("RELATIONSHIPS")
        return next((relationships[name][0] for name in names if name in relationships), None)

    @property
    def database(self) -> Endpoint:
        if (endpoint := self.endpoint("database")) is None:
            raise AgentError("the application has no relationship `database`; add it to .magento.app.yaml")
        return endpoint

    @property
    def hosts(self) -> dict[str, str]:
        """The application's host names, keyed by the host pattern in the routes file. The primary one is first."""
        name = self.platform("APPLICATION_NAME")
        routes = sorted(self._decoded("ROUTES").items(), key=lambda item: not item[1]["primary"])
        hosts: dict[str, str] = {}
        for url, route in routes:
            if route.get("upstream") == name and "*" not in url:
                hosts.setdefault(urlsplit(route["original_url"]).netloc, urlsplit(url).netloc)
        if not hosts:
            raise AgentError(f"no route points to the application {name}; add one to .magento/routes.yaml")
        return hosts

    def _decoded(self, name: str) -> dict[str, Any]:
        return dict(json.loads(base64.b64decode(self.platform(name))))
