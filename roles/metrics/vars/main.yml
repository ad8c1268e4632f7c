---
# SPDX-License-Identifier: GPL-3.0-or-later
__metrics_contract: "{{ lookup('trivet.commerce.contract') }}"
__metrics_stores: "{{ inventory_hostname in groups['trivet_nodes'] }}"
__metrics_units: "{{ ['trivet-metrics.service'] + (['trivet-metrics-store.service'] if __metrics_stores else []) }}"
__metrics_rules: [errors, slow, workers, disk]
__metrics_files:
  - {src: metrics.json.j2, dest: "{{ __metrics_contract.metrics_settings_file }}", mode: "0600"}
  - {src: trivet-metrics.service.j2, dest: /etc/systemd/system/trivet-metrics.service}
__metrics_store_files:
  - {content: "httpAuth_password={{ trivet_secrets.metrics_password }}\n", dest: /etc/trivet/metrics-store.env, mode: "0600"}
  - {src: trivet-metrics-store.service.j2, dest: /etc/systemd/system/trivet-metrics-store.service}
# The package's own unit would listen on all addresses, without a password.
__metrics_store_links:
  - {path: /etc/systemd/system/victoria-metrics.service, target: /dev/null}
