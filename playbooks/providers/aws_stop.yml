---
# SPDX-License-Identifier: GPL-3.0-or-later
# Shuts down the instance trivet_aws_instance_id cleanly. The aws provider runs this on the controller.

- name: Stop an EC2 instance
  hosts: localhost
  gather_facts: false
  module_defaults:
    group/amazon.aws.aws:
      region: "{{ trivet_aws_region }}"
      endpoint_url: "{{ trivet_aws_endpoint | default(omit, true) }}"
      profile: "{{ trivet_aws_profile | default(omit, true) }}"
  tasks:
    - name: Read the instance before the change
      ansible.builtin.include_tasks:
        file: ../tasks/aws_instance.yml

    - name: Stop the instance
      amazon.aws.ec2_instance:
        filters:
          instance-id: "{{ trivet_aws_instance_id }}"
        state: stopped
        wait: true
        wait_timeout: 600

    - name: Wait for the instance to stop
      ansible.builtin.include_tasks:
        file: ../tasks/aws_settled.yml
      vars:
        trivet_aws_wanted_state: stopped
