---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - php_fpm - ``php_fpm_newrelic_license`` and ``php_fpm_blackfire_server_token`` give the nodes that vendor's extension and daemon.
  - build - ``newrelic`` and ``blackfire`` in ``runtime.extensions`` are no warning of the build. A deploy warns where the key is missing.
