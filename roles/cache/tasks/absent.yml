---
# SPDX-License-Identifier: GPL-3.0-or-later
# Leaves Varnish alone unless this role set it up.
- name: Stop the page cache if disabled
  trivet.commerce.command:
    script: |
      set -e
      test -e {{ __cache_relay_unit }} || exit 0
      systemctl disable --quiet --now {{ __cache_units | join(' ') }}
      rm -f /etc/trivet/pending-restart/cache {{ __cache_relay_unit }}
      systemctl daemon-reload
      echo changed
    drift_check: test ! -e {{ __cache_relay_unit }}
  register: __cache_stopped
  changed_when: "'changed' in __cache_stopped.stdout"
  when:
    - not cache_enabled | bool
    - "'varnish' in ansible_facts['packages'] | default({})"
