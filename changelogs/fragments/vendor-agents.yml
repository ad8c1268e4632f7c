---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - php_fpm - ``php_fpm_newrelic_license`` and ``php_fpm_blackfire_server_token`` install that vendor's extension and daemon on the nodes.
  - build - ``newrelic`` and ``blackfire`` in ``runtime.extensions`` no longer cause a build warning. A deploy warns if the key is missing.
