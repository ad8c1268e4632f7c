---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Write the metrics configuration
  trivet.commerce.files:
    files: "{{ __metrics_files + (__metrics_store_files if __metrics_stores else []) }}"
    links: "{{ __metrics_store_links if __metrics_stores else [] }}"
    pending:
      - {reload: trivet-metrics, path: '/(metrics\.json|trivet-metrics\.service)$'}
      - {reload: trivet-metrics-store, path: 'metrics-store\.'}
  register: __metrics_written
  no_log: true

- name: Reload systemd for the metrics units # noqa: no-handler
  trivet.commerce.unit:
    daemon_reload: true
  when: __metrics_written is changed

- name: Apply pending changes to the metrics services
  trivet.commerce.reload:
    services:
      - {name: trivet-metrics-store, verb: restart}
      - {name: trivet-metrics, verb: restart, files: ["{{ __metrics_contract.agent_archive }}", "{{ __metrics_contract.node_file }}"]}
