---
# SPDX-License-Identifier: GPL-3.0-or-later
# Returns the instances that match trivet_aws_filters. Changes nothing. The aws provider runs this on the controller.

- name: Find EC2 instances
  hosts: localhost
  gather_facts: false
  module_defaults:
    group/amazon.aws.aws:
      region: "{{ trivet_aws_region }}"
      endpoint_url: "{{ trivet_aws_endpoint | default(omit, true) }}"
      profile: "{{ trivet_aws_profile | default(omit, true) }}"
  tasks:
    - name: Query EC2 for the instances
      amazon.aws.ec2_instance_info:
        filters: "{{ trivet_aws_filters }}"
      register: trivet_aws_found

    - name: Return the instances
      ansible.builtin.set_stats:
        data:
          instances: "{{ trivet_aws_found.instances }}"
