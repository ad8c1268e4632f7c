---
# SPDX-License-Identifier: GPL-3.0-or-later
metrics_enabled: "{{ lookup('trivet.commerce.contract', 'metrics_enabled') }}"
metrics_packages: [victoria-metrics]
metrics_keep_days: 400
metrics_slow_request_seconds: 1
metrics_muted_alerts: []
metrics_otlp_url: ""
metrics_otlp_headers: {}
