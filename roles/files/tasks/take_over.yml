---
# SPDX-License-Identifier: GPL-3.0-or-later
# A replacement machine takes over the UUID that its peers have for the old one.
# Source: GlusterFS administrator guide, "Replacing a host machine with the same hostname".
# Unlike `volume create`, `reset-brick` does not reject the root file system.
- name: Check the brick's location
  ansible.builtin.include_tasks: place.yml

- name: Install GlusterFS
  ansible.builtin.include_tasks: install.yml

# Before the first brick starts: glusterd must know the brick port range, because the firewall allows no other ports.
- name: Write the GlusterFS configuration
  ansible.builtin.include_tasks: write.yml

- name: Read the pool members from a peer
  trivet.commerce.command:
    argv:
      - python3
      - -c
      - |
        import json, pathlib
        def fields(path):
            return dict(line.split("=", 1) for line in path.read_text().splitlines() if "=" in line)
        store = pathlib.Path("/var/lib/glusterd")
        own = fields(store / "glusterd.info")
        peers = [fields(path) for path in (store / "peers").iterdir()]
        print(json.dumps({"uuid": own["UUID"], "version": own["operating-version"], "peers": peers}))
  delegate_to: "{{ __files_peer }}"
  changed_when: false
  register: __files_asked

- name: Find this node's entry in the peer's pool
  ansible.builtin.set_fact:
    __files_pool: "{{ __files_asked.stdout | from_json }}"
    __files_known: "{{ (__files_asked.stdout | from_json).peers | selectattr('hostname1', 'in', __files_known_as) | list }}"
  vars:
    # The other peers know the node that probed them by its host name.
    __files_known_as: ["{{ trivet_address }}", "{{ inventory_hostname }}"]

- name: Check that this node is a pool member
  ansible.builtin.assert:
    that: __files_known | length == 1
    fail_msg: >-
      {{ __files_peer }} has no pool member at {{ trivet_address }}, and only an existing member can be replaced;
      run `gluster pool list` there

- name: Read this node's UUID
  trivet.commerce.command:
    argv: [gluster, --mode=script, "system::", uuid, get]
  changed_when: false
  # Failure is expected on a new machine, where glusterd is not running and has no UUID yet.
  failed_when: false
  register: __files_own

- name: Take over the old machine's UUID
  when: __files_known[0].uuid not in __files_own.stdout | default('')
  block:
    - name: Stop glusterd
      trivet.commerce.unit:
        name: glusterd.service
        state: stopped

    - name: Write the UUID
      ansible.builtin.copy:
        dest: /var/lib/glusterd/glusterd.info
        content: |
          UUID={{ __files_known[0].uuid }}
          operating-version={{ __files_pool.version }}
        owner: root
        group: root
        mode: "0600"

    - name: Create the peers directory
      ansible.builtin.file:
        path: /var/lib/glusterd/peers
        state: directory
        owner: root
        group: root
        mode: "0755"

    # Without these files, glusterd would refuse peers that connect first, and they would mark this node as rejected until
    # they are restarted.
    - name: Write the peer files
      ansible.builtin.copy:
        dest: /var/lib/glusterd/peers/{{ item.uuid }}
        content: |
          uuid={{ item.uuid }}
          state=3
          hostname1={{ item.hostname1 }}
        owner: root
        group: root
        mode: "0600"
      loop: >-
        {{ (__files_pool.peers | difference(__files_known))
           + [{'uuid': __files_pool.uuid, 'hostname1': hostvars[__files_peer].trivet_address}] }}
      loop_control:
        label: "{{ item.hostname1 }}"

    - name: Start glusterd
      trivet.commerce.unit:
        name: glusterd.service
        state: started

    - name: Wait for the volume definition from the peers
      trivet.commerce.command:
        argv: [gluster, --mode=script, volume, info, "{{ files_volume }}"]
      changed_when: false
      register: __files_told
      until: __files_told.rc == 0
      retries: 60
      delay: 1

- name: Check whether the brick belongs to the volume
  trivet.commerce.command:
    argv:
      - python3
      - -c
      - |
        import errno, os, sys
        try:
            os.getxattr(sys.argv[1], "trusted.glusterfs.volume-id")
        except OSError as problem:
            # Fail on any other error, so that a brick with data is never treated as empty.
            if problem.errno not in (errno.ENOENT, errno.ENODATA):
                raise
            print("new")
      - "{{ files_brick }}"
  changed_when: false
  register: __files_brick_known

# The other bricks mark a reset brick as empty: it is never a heal source, and their indexes list everything that it lacks.
# Source: GlusterFS administrator guide, "Replace faulty brick".
- name: Replace the lost brick with an empty one
  when: __files_brick_known.stdout == 'new'
  vars:
    __files_own_brick: "{{ trivet_address }}:{{ files_brick }}"
  block:
    - name: Create the brick directory
      ansible.builtin.file:
        path: "{{ files_brick }}"
        state: directory
        owner: root
        group: root
        mode: "0755"

    # glusterd resolves brick paths when it reads its store, not when it imports a volume from a peer. Until then it treats this
    # brick as new to the volume and rejects it.
    - name: Restart glusterd to resolve the brick path
      trivet.commerce.unit:
        name: glusterd.service
        state: restarted

    # Retry both commands together: a peer that reconnects between them makes glusterd start the brick again, after which the
    # second command alone always fails.
    - name: Reset the brick
      trivet.commerce.command:
        script: |
          volume={{ files_volume | quote }} brick={{ __files_own_brick | quote }}
          gluster --mode=script volume reset-brick "$volume" "$brick" start
          gluster --mode=script volume reset-brick "$volume" "$brick" "$brick" commit force
      changed_when: true
      register: __files_reset
      until: __files_reset.rc == 0
      retries: 60
      delay: 1
