---
# SPDX-License-Identifier: GPL-3.0-or-later
# Waits for an upgrade that is still running, completes one that was interrupted, and then runs rotation_apt_commands, if set.
# It uses only the shell: in the middle of an upgrade, Python can be without its standard library.
#
# Output goes to a file so that apt survives if the runner dies.
# An upgraded SSH daemon accepts no logins until it is restarted, and packages may not restart services here.
# Source: release notes of Debian 13, "Things to be aware of while upgrading".
- name: Run apt
  trivet.commerce.command:
    script: |
      set -u
      log=/var/log/trivet-upgrade.log
      export DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none NEEDRESTART_SUSPEND=1 LC_ALL=C
      apt() {
        echo "$(date --iso-8601=seconds) apt-get $*" >>"$log"
        apt-get --quiet=2 --yes -o DPkg::Lock::Timeout=1800 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
          -o DPkg::Post-Invoke::='! /usr/sbin/sshd -t || systemctl try-restart ssh.service || :' "$@" >>"$log" 2>&1 && return
        code=$?
        tail -n 25 "$log" >&2
        exit $code
      }
      exec 9>/run/trivet-upgrade.lock
      flock 9
      # This fails if dependencies are missing, which apt then installs.
      dpkg --force-confdef --force-confold --configure -a >>"$log" 2>&1
      apt --fix-broken install
      {{ rotation_apt_commands | default('') }}
  changed_when: true
