---
# SPDX-License-Identifier: GPL-3.0-or-later
- name: Install the grid packages
  ansible.builtin.apt:
    name: "{{ grid_packages }}"
    install_recommends: false
    update_cache: true
    lock_timeout: 120
  when: grid_packages is not subset(ansible_facts['packages'] | default({}) | list)

- name: Read the installed Python and Trivet versions
  trivet.commerce.command:
    script: |
      python3 -c 'import sys; print("python", "%d.%d" % sys.version_info[:2])'
      readlink {{ __grid_program }}/current | sed 's/^/trivet /'
      :
  register: __grid_look
  changed_when: false
  check_mode: false

- name: Build wheels of Trivet and its dependencies on the controller
  ansible.builtin.set_fact:
    __grid_wheelhouse: "{{ lookup('trivet.commerce.wheelhouse', __grid_look.stdout_lines | select('match', 'python ') | first | split | last) }}"

- name: Install this version of Trivet
  when: "'trivet ' ~ __grid_wheelhouse.digest not in __grid_look.stdout_lines"
  block:
    - name: Create the installation directory
      trivet.commerce.files:
        directories:
          - {path: "{{ __grid_program }}"}

    - name: Copy the wheels
      ansible.builtin.copy:
        src: "{{ __grid_wheelhouse.file }}"
        dest: "{{ __grid_program }}/wheelhouse.tar"
        mode: "0644"

    # One rename switches versions, so a running push continues with the version that it started with.
    - name: Install the wheels into a new virtual environment
      trivet.commerce.command:
        script: |
          set -eu
          cd {{ __grid_program }}
          new={{ __grid_wheelhouse.digest }}
          rm -rf "$new" wheels
          tar xf wheelhouse.tar
          python3 -m venv "$new"
          "$new/bin/pip" install --quiet --disable-pip-version-check --no-compile --no-index --find-links wheels 'trivet[console]'
          "$new/bin/trivet" --version >/dev/null
          before=$(readlink current || :)
          ln -s "$new" current.new
          mv -T current.new current
          rm -rf wheels wheelhouse.tar
          for old in *; do
            case $old in current | "$new" | "$before") ;; *) rm -rf "$old" ;; esac
          done
      changed_when: true
      timeout: 900

- name: Copy the search engine package for branch environments
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: /var/cache/trivet/search/
    mode: "0644"
  loop: "{{ query('ansible.builtin.fileglob', grid_search_package_directory ~ '/opensearch_*.deb') }}"
  when:
    - grid_search_package_directory != ''
    - __grid_has_branches
    - inventory_hostname == __grid_first

- name: Fetch the Solr archive for branch environments
  ansible.builtin.include_role:
    name: trivet.commerce.solr
    tasks_from: archive
  when:
    - lookup('trivet.commerce.contract', 'solr_enabled')
    - __grid_has_branches
    - inventory_hostname == __grid_first

- name: Prepare the machine for builds
  trivet.commerce.command:
    argv: [env, HOME=/root, "XDG_CACHE_HOME=/var/cache/trivet/controller", "{{ __grid_program }}/current/bin/trivet", build, --prepare]
  register: __grid_prepared
  changed_when: __grid_prepared.stdout_lines | length > 0
  timeout: 900
  when: not ansible_check_mode
