# SPDX-License-Identifier: GPL-3.0-or-later
"""The built-in recipe: default project files for a plain Magento repository.

``trivet project init`` writes the same files, so running it does not change how a project is deployed.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence

from trivet.model.package_sources import PHP_VERSIONS
from trivet.release.project.shop.packages import Packages
from trivet.release.project.shop.versions import is_too_old
from trivet.release.project.target import Target

NAME = "magento"
"""Name of the application. Its database is named after it."""
APPLICATION_FILE, SERVICES_FILE, ROUTES_FILE = ".magento.app.yaml", ".magento/services.yaml", ".magento/routes.yaml"
OBSOLETE_PHP = "7.4"

APPLICATION = r"""# How Trivet builds and runs this shop. Reference: docs/reference/project-files.md
name: @NAME@
type: php:@PHP@
disk: 5120

dependencies:
  php:
    composer/composer: "@COMPOSER@"

# Extensions that composer.lock requires are installed without being listed here.
runtime:
  extensions: []

relationships:
  database: mysql:mysql
  redis: redis:redis
  redis-session: redis-session:redis
  opensearch: opensearch:opensearch
  rabbitmq: rabbitmq:rabbitmq

mounts:
  var: shared:files/var
  app/etc: shared:files/etc
  pub/media: shared:files/media
  pub/static: shared:files/static

# Trivet supplies trivet-magento. Adding commands to a hook makes deploys skip fewer steps.
hooks:
  build: trivet-magento build
  deploy: trivet-magento deploy

crons:
  magento:
    spec: "* * * * *"
    cmd: php bin/magento cron:run

web:
  locations:
    /:
      root: pub
      passthru: /index.php
      scripts: false
      rules:
        '^/(index|get|static|health_check|errors/(report|404|503))\.php(/|$)':
          scripts: true
        '(?i)\.(php|phtml|phar|htaccess|htpasswd)$|\.git|^/errors/.*\.xml$':
          allow: false
          passthru: false
    /media:
      root: pub/media
      passthru: /get.php
      scripts: false
      expires: 1y
      headers:
        X-Frame-Options: SAMEORIGIN
      # Trivet itself denies the private folders, scripts and dumps: docs/how-to/magento.md
      rules:
        '(?i)\.(htaccess|htpasswd)$|\.git':
          allow: false
          passthru: false
        '(?i)\.(zip|gz|gzip|bz2|csv|xml|txt)$':
          expires: -1
    /static:
      root: pub/static
      scripts: false
      expires: 1y
      headers:
        X-Frame-Options: SAMEORIGIN
      rules:
        '(?i)\.(php|phtml|phar|htaccess|htpasswd)$|\.git':
          allow: false
        '^/static/version\d*/(?<resource>.*)$':
          passthru: /static/$resource
        '^/static/(?<resource>.*)$':
          passthru: /static.php?resource=$resource
"""

SERVICES = """# The inventory sets the versions that run. A version here is the oldest that is accepted.
mysql:
  type: mysql:10.6
  disk: 5120
redis:
  type: redis:7.0
redis-session:
  type: redis-persistent:7.0
opensearch:
  type: opensearch:2
  disk: 2048
# If an environment has no RabbitMQ, the queues are in the database.
rabbitmq:
  type: rabbitmq:3.10
"""

ROUTES_HEADER = "# Each route is also served over HTTPS. Add a route for each host under `stores` in .trivet.yaml.\n"
ROUTE = "{url}:\n  type: upstream\n  upstream: {name}:http\n"

SETTINGS = f"""# Settings of the built-in Magento recipe: docs/how-to/magento.md
applications:
  {NAME}:
    # `deploy` generates static content with the database, for modules that need one.
    static: auto
    # Store view code by host name, for example `de.example.com: german`.
    stores: {{}}
    # Values that are merged into app/etc/env.php last.
    env: {{}}
"""


def plain_recipe(packages: Packages, target: Target, store_hosts: Iterable[str]) -> dict[str, str]:
    """Return the recipe's files by path; empty if the repository is not a Magento project."""
    if not packages.product:
        return {}
    application = APPLICATION.replace("@NAME@", NAME).replace("@PHP@", _choose_php(packages, target))
    hosts = dict.fromkeys(("{default}", "{all}", *store_hosts))
    routes = [ROUTE.format(url=json.dumps(f"http://{host}/"), name=NAME) for host in hosts]
    routes[0] += "  primary: true\n"
    return {
        APPLICATION_FILE: application.replace("@COMPOSER@", packages.supported.composer),
        SERVICES_FILE: SERVICES,
        ROUTES_FILE: ROUTES_HEADER + "".join(routes),
    }


def _choose_php(packages: Packages, target: Target) -> str:
    """Keep the active release's PHP version if it is compatible; otherwise choose the newest available.

    If none is compatible, return a version that the shop needs, so that the error can name it.
    """
    if is_too_old(packages.product, packages.version):
        return OBSOLETE_PHP
    available = usable_php(packages, target.php_versions)
    if not available:
        return (usable_php(packages, PHP_VERSIONS) or packages.supported.php or PHP_VERSIONS)[-1]
    compatible = [php for php in available if php in packages.supported.php] or available
    active = target.active_php() if len(compatible) > 1 else None
    return active if active in compatible else compatible[-1]


def usable_php(packages: Packages, versions: Sequence[str]) -> list[str]:
    """Return those of ``versions`` that the lock file allows, sorted so that the newest supported one is last."""
    listed = packages.supported.php
    # Without a lock file, the table of supported versions is the only sign of what Composer will accept.
    candidates = versions if packages.has_lock or not listed else [php for php in versions if php in listed]
    allowed = [php for php in candidates if not packages.conflict(php)]
    return sorted(allowed, key=lambda php: (php in listed, php))
