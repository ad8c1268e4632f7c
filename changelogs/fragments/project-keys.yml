---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - project check - every setting that has no effect gets a warning, such as ``size``, ``tls``, ``plugins`` or ``dependencies.ruby``.
  - project check - PHP below 8.1 gets a warning to upgrade Magento.
  - project check - a route to a Varnish service leads to the application behind it, with a warning. The page cache replaces the service.
  - build - Node.js follows ``.trivet.yaml``, ``.nvmrc`` or ``engines.node``. Where Debian's version does not fit, the build downloads
    a pinned archive from ``nodejs_mirror``.
bugfixes:
  - project check - it refuses names of crons, workers and variables, headers, PHP settings and expressions that only the deploy refused.
  - routes - ``{all}`` in the target of a redirect is replaced, and ``expires`` of a redirect may be in milliseconds.
  - project files - a single ``schemas`` value without a list creates one database, not one for each letter.
  - project files - an empty ``expires`` or ``passthru`` of a location is treated as absent.
  - crons - a ``timeout`` or ``shutdown_timeout`` below 1 gets a warning, and the default applies.
