---
# SPDX-License-Identifier: GPL-3.0-or-later
# Waits for the instance trivet_aws_instance_id to reach trivet_aws_wanted_state, and returns it.
# amazon.aws.ec2_instance does not wait for an instance that is already changing state, and only warns on a timeout.

- name: "Wait until the instance is {{ trivet_aws_wanted_state }}"
  amazon.aws.ec2_instance_info:
    filters:
      instance-id: "{{ trivet_aws_instance_id }}"
  register: trivet_aws_found
  until: trivet_aws_found.instances | map(attribute='state.name') | list == [trivet_aws_wanted_state]
  retries: 60
  delay: 5

- name: Return the instance
  ansible.builtin.set_stats:
    data:
      instance: "{{ trivet_aws_found.instances[0] }}"
