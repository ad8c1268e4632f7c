---
# SPDX-License-Identifier: GPL-3.0-or-later
# A version is kept while a release on this node needs it, but its packaged pool must not start at boot.
- name: Remove PHP versions that neither the inventory nor a release needs
  trivet.commerce.command:
    script: |
      set -eu
      needed=$(for link in {{ __php_fpm_contract.instances_directory }}/*/bin/php; do readlink "$link" || :; done | sed -n 's|.*/php\([0-9]\)|php\1|p')
      former=$(dpkg-query --show --showformat='${Package}\n' 'php[0-9]*' | grep -vF "$(printf '%s-\n' php{{ php_fpm_version }} $needed)" || :)
      test -z "$former" || DEBIAN_FRONTEND=noninteractive apt-get --quiet=2 --yes purge $former >&2
      cd /etc/systemd/system
      for unit in php*-fpm.service php*-fpm.service.d multi-user.target.wants/php*-fpm.service; do
        case "$unit" in *{{ __php_fpm_service }}.service*) ;; *) rm -rf "$unit" ;; esac
      done
      for version in $needed; do
        test "$version" = php{{ php_fpm_version }} || ln -sf /dev/null "$version-fpm.service"
      done
  changed_when: true
