---
# SPDX-License-Identifier: GPL-3.0-or-later
# Web nodes run no healer: they belong to no cluster and cannot tell whether a rollout is running.
__agent_heals: "{{ agent_heal | bool and inventory_hostname in groups['trivet_nodes'] }}"

__agent_files:
  - content_base64: "{{ lookup('trivet.commerce.agent_zipapp') }}"
    dest: /usr/local/lib/trivet/agent.pyz
    validate: python3 -I -S %s --help
  - {src: trivet-agent.j2, dest: /usr/local/bin/trivet-agent, mode: "0755", validate: sh -n %s}
  - {src: node.json.j2, dest: /etc/trivet/node.json, mode: "0600", validate: python3 -m json.tool %s /dev/null}
  - {src: tmpfiles.conf.j2, dest: /etc/tmpfiles.d/trivet-agent.conf}
  - {src: trivet-agent.service.j2, dest: /etc/systemd/system/trivet-agent.service}
  - {src: trivet-flags-expire.service.j2, dest: /etc/systemd/system/trivet-flags-expire.service}
  - {src: trivet-flags-expire.timer.j2, dest: /etc/systemd/system/trivet-flags-expire.timer}
  - {src: heal.json.j2, dest: /etc/trivet/heal.json, mode: "0600", validate: python3 -m json.tool %s /dev/null}
  - {src: trivet-heal.service.j2, dest: /etc/systemd/system/trivet-heal.service}

# A read-only login. Its shell runs only trivet-agent, and sudo restricts the arguments.
__agent_observer_home: /var/lib/trivet/observer
# The queries of `trivet status` and `trivet activity events`.
__agent_observer_questions: [collect, collect --without-heal, events --since *, journal list, journal read *]
__agent_observer_files:
  - {src: observer.sh.j2, dest: /usr/local/lib/trivet/observer, mode: "0755"}
  - {src: observer.sudoers.j2, dest: /etc/sudoers.d/trivet-observer, mode: "0440", validate: visudo --check --quiet --file=%s}
  - content: "u trivet-observer - \"May only ask the agent\" {{ __agent_observer_home }} /usr/local/lib/trivet/observer\n"
    dest: /etc/sysusers.d/trivet-observer.conf
  - content: "{{ agent_observer_keys | map('regex_replace', '^', 'restrict ') | join('\n') }}\n"
    dest: "{{ __agent_observer_home }}/.ssh/authorized_keys"
