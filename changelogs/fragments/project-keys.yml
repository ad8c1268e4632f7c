---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - project check - every setting that has no effect gets a warning, such as ``size``, ``tls``, ``plugins`` or ``dependencies.ruby``.
  - project check - PHP below 8.1 gets a warning to upgrade Magento.
  - project check - a route to a Varnish service goes to the application behind it, with a warning. The page cache replaces the service.
  - build - the Node.js version comes from ``.trivet.yaml``, ``.nvmrc`` or ``engines.node``. If Debian's version does not match, the build downloads
    a pinned archive from ``nodejs_mirror``.
bugfixes:
  - project check - rejects invalid cron, worker and variable names, headers, PHP settings and expressions that only the deploy used to reject.
  - routes - ``{all}`` in the target of a redirect is replaced, and ``expires`` of a redirect may be in milliseconds.
  - project files - a single ``schemas`` value without a list creates one database, not one for each letter.
  - project files - an empty ``expires`` or ``passthru`` of a location is treated as absent.
  - crons - a ``timeout`` or ``shutdown_timeout`` below 1 gets a warning, and the default applies.
