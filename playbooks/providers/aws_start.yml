---
# SPDX-License-Identifier: GPL-3.0-or-later
# Starts the instance trivet_aws_instance_id. The aws provider runs this on the controller and then waits for SSH.

- name: Start an EC2 instance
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

    - name: Start the instance
      amazon.aws.ec2_instance:
        filters:
          instance-id: "{{ trivet_aws_instance_id }}"
        # "started" would wait several more minutes for EC2's status checks. SSH is a faster and better test.
        state: running
        wait: true
        wait_timeout: 600

    - name: Wait for the instance to run
      ansible.builtin.include_tasks:
        file: ../tasks/aws_settled.yml
      vars:
        trivet_aws_wanted_state: running
