---
# SPDX-License-Identifier: GPL-3.0-or-later
# A legacy template with the lowest order, so index settings and all application templates override it. A composable template
# would disable the application's legacy ones. The template replicates to the other members.
- name: Set the default number of index replicas
  trivet.commerce.command:
    script: |
      set -eu
      wanted='{"index_patterns":["*"],"order":-1,"settings":{"index.number_of_replicas":"{{ __search_copies }}"}}'
      url='{{ __search_url }}/_template/trivet'
      have=$(curl --noproxy '*' --silent --show-error --max-time 15 "$url?flat_settings=true&filter_path=*.index_patterns,*.order,*.settings")
      test "$have" != '{"trivet":{"order":-1,"index_patterns":["*"],"settings":{"index.number_of_replicas":"{{ __search_copies }}"}}}' || exit 0
      curl --noproxy '*' --silent --show-error --fail --max-time 30 --request PUT --header 'Content-Type: application/json' --data "$wanted" "$url"
    drift_check: curl --noproxy '*' --silent --fail --max-time 15 '{{ __search_url }}/_template/trivet'
  register: __search_template
  changed_when: __search_template.stdout != ''
  run_once: true
