---
# SPDX-License-Identifier: GPL-3.0-or-later
# Changes the stopped instance trivet_aws_instance_id to trivet_aws_instance_type. The aws provider runs this on the controller.
# Fails for a running instance of another type, which amazon.aws.ec2_instance would stop without warning.

- name: Resize an EC2 instance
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

    - name: Check that the instance is stopped
      ansible.builtin.assert:
        that: >-
          trivet_aws_instance.instance_type == trivet_aws_instance_type or trivet_aws_instance.state.name == 'stopped'
        fail_msg: >-
          the instance is {{ trivet_aws_instance.state.name }} and of type {{ trivet_aws_instance.instance_type }};
          it must be stopped before it can be changed to {{ trivet_aws_instance_type }}
        quiet: true

    - name: Change the instance type
      amazon.aws.ec2_instance:
        filters:
          instance-id: "{{ trivet_aws_instance_id }}"
        instance_type: "{{ trivet_aws_instance_type }}"
        # By default (present) the module starts the instance after the change.
        state: stopped
      when: trivet_aws_instance.instance_type != trivet_aws_instance_type

    - name: Read the instance after the change
      ansible.builtin.include_tasks:
        file: ../tasks/aws_instance.yml

    - name: Verify the instance type
      ansible.builtin.assert:
        that: trivet_aws_instance.instance_type == trivet_aws_instance_type
        fail_msg: >-
          the instance is still of type {{ trivet_aws_instance.instance_type }}, not {{ trivet_aws_instance_type }}
        quiet: true

    - name: Return the instance
      ansible.builtin.set_stats:
        data:
          instance: "{{ trivet_aws_instance }}"
