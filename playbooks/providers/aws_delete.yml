---
# SPDX-License-Identifier: GPL-3.0-or-later
# Terminates the instance trivet_aws_instance_id and the volumes created with it. The aws provider runs this on the controller.

- name: Terminate an EC2 instance
  hosts: localhost
  gather_facts: false
  module_defaults:
    group/amazon.aws.aws:
      region: "{{ trivet_aws_region }}"
      endpoint_url: "{{ trivet_aws_endpoint | default(omit, true) }}"
      profile: "{{ trivet_aws_profile | default(omit, true) }}"
  tasks:
    - name: Terminate the instance
      amazon.aws.ec2_instance:
        filters:
          instance-id: "{{ trivet_aws_instance_id }}"
          instance-state-name: [pending, running, stopping, stopped]
        state: absent
        wait: true
        wait_timeout: 600

    - name: Wait for the instance to terminate
      amazon.aws.ec2_instance_info:
        filters:
          instance-id: "{{ trivet_aws_instance_id }}"
          instance-state-name: [pending, running, stopping, stopped, shutting-down]
      register: trivet_aws_found
      until: trivet_aws_found.instances | length == 0
      retries: 60
      delay: 5
