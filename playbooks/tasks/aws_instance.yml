---
# SPDX-License-Identifier: GPL-3.0-or-later
# Reads the instance trivet_aws_instance_id into trivet_aws_instance. Fails if it is gone, because amazon.aws.ec2_instance
# launches a new instance when asked to stop or start one that it cannot find.

- name: Read the instance
  amazon.aws.ec2_instance_info:
    filters:
      instance-id: "{{ trivet_aws_instance_id }}"
      instance-state-name: [pending, running, stopping, stopped]
  register: trivet_aws_found

- name: Check that the instance exists
  ansible.builtin.assert:
    that: trivet_aws_found.instances | length == 1
    fail_msg: "{{ trivet_aws_instance_id }} no longer exists in {{ trivet_aws_region }}"
    quiet: true

- name: Store the instance details
  ansible.builtin.set_fact:
    trivet_aws_instance: "{{ trivet_aws_found.instances[0] }}"
