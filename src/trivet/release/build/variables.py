# SPDX-License-Identifier: GPL-3.0-or-later
"""Environment variables of a build: ``MAGENTO_CLOUD_*``, the ``PLATFORM_*`` aliases and user-defined variables.

They follow Adobe's environment/variables-cloud.md; JSON values are base64-encoded. A build has no relationships, routes
or environment name, because its release can be deployed to any environment.
"""

from __future__ import annotations

import base64
import json
import shlex
from collections.abc import Mapping
from typing import Any

from trivet.release.build.recipe import HOME, USER
from trivet.release.build.settings import BuildSettings
from trivet.release.project.application import Application
from trivet.release.project.literals import double_quoted
from trivet.release.project.variables import ENVIRONMENT, INI, PLATFORM_PREFIXES, for_php

CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
CACHE = "/cache"
"""Mount point of the persistent build cache in a builder."""
PATH = (
    f"{HOME}/.npm-global/bin:{HOME}/.composer/vendor/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
)


def build_environment(application: Application, settings: BuildSettings, tree_id: str) -> dict[str, str]:
    """Return the environment variables for all build commands, including secrets."""
    variables = {**settings.variables, **settings.secrets}
    cloud = {
        "APP_DIR": "/app",
        "APPLICATION": encode_json(describe_application(application)),
        "APPLICATION_NAME": application.name,
        "CACHE_DIR": CACHE,
        "PROJECT": settings.project,
        "TREE_ID": tree_id,
        "VARIABLES": encode_json(
            {name: value for name, value in variables.items() if not name.startswith((ENVIRONMENT, INI))}
        ),
    }
    return {
        "HOME": HOME,
        "USER": USER,
        "LOGNAME": USER,
        "SHELL": "/bin/bash",
        "LANG": "C.UTF-8",
        "PATH": PATH,
        # Node.js and OpenSSL do not use this CA bundle by default.
        "NODE_EXTRA_CA_CERTS": CA_BUNDLE,
        "SSL_CERT_FILE": CA_BUNDLE,
        "COMPOSER_HOME": f"{HOME}/.composer",
        "COMPOSER_CACHE_DIR": f"{CACHE}/composer",
        "npm_config_cache": f"{CACHE}/npm",
        "npm_config_prefix": f"{HOME}/.npm-global",
        **{prefix + name: value for prefix in PLATFORM_PREFIXES for name, value in cloud.items()},
        **application.environment,
        **{name.removeprefix(ENVIRONMENT): value for name, value in variables.items() if not name.startswith(INI)},
    }


def describe_application(application: Application) -> dict[str, Any]:
    """Return the value of ``MAGENTO_CLOUD_APPLICATION`` before encoding."""
    return {
        "name": application.name,
        "type": f"{application.runtime}:{application.version}",
        "build": {"flavor": application.flavor},
        "dependencies": application.dependencies,
        "runtime": {"extensions": list(application.extensions)},
        "relationships": {item.name: f"{item.service}:{item.endpoint}" for item in application.relationships},
        "mounts": {
            mount.path: {"path": mount.path, "orig": f"{mount.source}:files/{mount.source_path}"}
            for mount in application.mounts
        },
        "hooks": application.hooks,
        "crons": {cron.name: {"spec": cron.spec, "cmd": cron.command} for cron in application.crons},
        "web": {"locations": application.locations},
        "variables": {"env": application.environment, "php": application.ini},
        "disk": application.disk_mb,
    }


def render_ini(application: Application, settings: BuildSettings) -> str:
    php_settings = {**application.ini, **for_php({**settings.variables, **settings.secrets})}
    return "".join(f"{name} = {double_quoted(value)}\n" for name, value in php_settings.items())


def render_exports(environment: Mapping[str, str]) -> str:
    names = (name for name in environment if name.isascii() and name.isidentifier())
    return "".join(f"export {name}={shlex.quote(environment[name])}\n" for name in names)


def encode_json(value: Any) -> str:
    return base64.b64encode(json.dumps(value).encode()).decode()
