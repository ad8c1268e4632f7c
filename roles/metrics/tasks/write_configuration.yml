---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the metrics configuration
  trivet.commerce.files:
    files: "{{ __metrics_files + (__metrics_store_files if __metrics_stores else []) }}"
    links: "{{ __metrics_store_links if __metrics_stores else [] }}"
    pending:
      - {reload: systemd, path: ^/etc/systemd/}
      - {reload: trivet-metrics, path: '/(metrics\.json|trivet-metrics\.service)$'}
      - {reload: trivet-metrics-store, path: 'metrics-store\.'}
  no_log: true

- name: Apply pending changes to the metrics services
  trivet.commerce.reload:
    services:
      - {name: systemd, script: systemctl daemon-reload}
      - {name: trivet-metrics-store, verb: restart}
      - {name: trivet-metrics, verb: restart, files: ["{{ __metrics_contract.agent_archive }}", "{{ __metrics_contract.node_file }}"]}
