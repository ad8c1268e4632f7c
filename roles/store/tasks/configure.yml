---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Copy the code to the node
  trivet.commerce.files:
    directories:
      - {path: "{{ __store_archive_path | dirname }}"}
      - {path: "{{ trivet_application.log_directory | dirname }}"}
      - {path: "{{ trivet_application.log_directory }}", owner: "{{ trivet_application.user }}", group: "{{ trivet_application.user }}", mode: "0750"}
    files:
      - {content_base64: "{{ __store_archive }}", dest: "{{ __store_archive_path }}"}

# The new tree is built alongside the old one and swapped in atomically.
- name: Unpack the code and link it to the shared volume
  trivet.commerce.command:
    script: |
      set -eu
      test ! -e {{ __store_release }} || exit 0
      umask 022
      new={{ trivet_application.home }}.new
      rm -rf "$new"
      mkdir -p "$new/app" {{ trivet_application.home }}
      tar --extract --gzip --file {{ __store_archive_path }} --directory "$new" --no-same-owner
      {% for directory in trivet_application.mounts %}
      ln -s {{ __store_contract.files_mount }}/{{ directory }} "$new/{{ directory }}"
      {% endfor %}
      find "$new" -type f -exec sync {} +
      touch "$new/{{ __store_release | basename }}"
      {{ __store_mark | trim }}
      python3 -c 'import ctypes, sys
      names = [name.encode() for name in sys.argv[1:]]
      libc = ctypes.CDLL(None, use_errno=True)
      if libc.renameat2(-100, names[0], -100, names[1], 2) != 0: sys.exit(f"renameat2: error {ctypes.get_errno()}")
      ' "$new" {{ trivet_application.home }}
      rm -rf "$new"
      echo unpacked
    drift_check: test -e {{ __store_release }}
  register: __store_unpacked
  changed_when: __store_unpacked.stdout == 'unpacked'
  vars:
    __store_release: "{{ trivet_application.home }}/.release-{{ __store_archive | hash('sha1') }}"

- name: Install the shop once for all nodes
  run_once: true
  when: inventory_hostname in groups['trivet_nodes']
  block:
    - name: Create the shop's database and user
      trivet.commerce.command:
        argv: [mariadb, --batch, --skip-column-names, --delimiter=//]
        stdin: "{{ lookup('ansible.builtin.template', 'database.sql.j2') }}"
        drift_check: |
          mariadb --skip-ssl {{ store_database_name }} --execute "SELECT * FROM mysql.global_priv WHERE User = '{{ store_database_user }}';
            SELECT * FROM mysql.db WHERE User = '{{ store_database_user }}'"
      register: __store_database
      changed_when: "'changed' in __store_database.stdout"
      no_log: true

    - name: Run the shop's installer
      trivet.commerce.command:
        argv: "{{ ['env', '--chdir=/', 'runuser', '-u', trivet_application.user, '--'] + __store_install }}"
        stdin: "{{ __store_settings | to_json }}"
        drift_check: |
          set -e
          cd {{ trivet_application.home }}
          test ! -e var/.products-unpublished
          cat app/etc/env.php pub/static/deployed_version.txt pub/media/catalog/.checksum
          mariadb --skip-ssl {{ store_database_name }} --execute 'SHOW TABLES; SELECT COUNT(*) FROM store_product'
          curl --noproxy '*' --silent --fail --max-time 15 '127.0.0.1:{{ __store_backends.search.local }}/_cat/aliases?h=alias&s=alias'
      register: __store_setup
      changed_when: __store_setup is succeeded and (__store_setup.stdout | from_json).changed | length > 0
      until: __store_setup.rc == 0
      retries: 5
      delay: 3
      no_log: true
  rescue:
    # Both tasks use no_log, but their error output contains no secrets.
    - name: Report why the installation failed
      ansible.builtin.fail:
        msg: "{{ (__store_setup | default(__store_database)).stderr | default('The command could not be started.', true) }}"

# All nodes share the env.php that one of them wrote. Web nodes are configured by another play.
- name: Mark PHP-FPM as pending reload on every node
  trivet.commerce.command:
    script: "{{ __store_mark }}"
  changed_when: true
  when: "'env.php' in hostvars[groups['trivet_nodes'] | first].__store_setup.stdout | default('')"

# PHP-FPM never rechecks a file (opcache.validate_timestamps=0). If it is stopped or not installed, nothing happens.
- name: Apply pending code and settings changes to PHP-FPM
  trivet.commerce.reload:
    services:
      - {name: php-fpm, script: "trivet-agent web reload php{{ __store_contract.php_fpm_version }}-fpm.service"}
  throttle: 1
