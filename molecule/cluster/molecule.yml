---
ansible:
  executor:
    backend: ansible-playbook
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_SCENARIO_DIRECTORY}/inventory
  env:
    TRIVET_SCENARIO_LAB: molecule-cluster
    TRIVET_SCENARIO_LIKE: production
  playbooks:
    create: ../shared/create.yml
    prepare: ../shared/make_store.yml
    cleanup: ../shared/remove_store.yml
    converge: ../shared/converge.yml
    destroy: ../shared/destroy.yml
dependency:
  name: galaxy
  enabled: false
verifier:
  name: testinfra
  directory: tests
  additional_files_or_dirs: [../../shared/tests/test_ports.py]
  options:
    v: true
    m: ${TRIVET_SCENARIO_TESTS:-not long}
scenario:
  # The first test checks idempotence.
  test_sequence: [cleanup, destroy, create, prepare, converge, verify, cleanup, destroy]
