---
# SPDX-License-Identifier: GPL-3.0-or-later
# Each Debian release maintains one Java version; others get no updates.
- name: Remove unused Java versions
  trivet.commerce.command:
    script: |
      set -eu
      former=$(dpkg-query --show --showformat='${Package}\n' 'openjdk-*-jre-headless' 2>/dev/null |
        grep -vxF '{{ search_packages | join }}' || :)
      test -z "$former" || DEBIAN_FRONTEND=noninteractive apt-get --quiet=2 --yes purge $former >&2
      # The package links to the Java that it finds when it is configured.
      dpkg-reconfigure --frontend=noninteractive {{ search_engine }} >&2
  changed_when: true
  when: search_packages | length > 0
