---
# SPDX-License-Identifier: GPL-3.0-or-later
# Launches an instance with the tags Name and trivet-environment, or starts the existing one. The aws provider runs this on the
# controller and then waits for SSH.

- name: Create an EC2 instance
  hosts: localhost
  gather_facts: false
  module_defaults:
    group/amazon.aws.aws:
      region: "{{ trivet_aws_region }}"
      endpoint_url: "{{ trivet_aws_endpoint | default(omit, true) }}"
      profile: "{{ trivet_aws_profile | default(omit, true) }}"
  tasks:
    # Match by tags only. The module also compares subnet and image by default, and would launch a duplicate as soon as a newer
    # image exists.
    - name: Find existing instances with this name
      amazon.aws.ec2_instance_info:
        filters: "{{ trivet_aws_own }}"
      register: trivet_aws_found

    - name: Check that the name is not used by a different instance
      ansible.builtin.assert:
        that:
          - trivet_aws_found.instances | length <= 1
          - trivet_aws_found.instances | map(attribute='instance_type') | difference([trivet_aws_instance_type]) | length == 0
        fail_msg: >-
          {{ trivet_aws_name }} already exists:
          {{ trivet_aws_found.instances | map(attribute='instance_id') | join(', ') }} of type
          {{ trivet_aws_found.instances | map(attribute='instance_type') | join(', ') }};
          expected one instance of type {{ trivet_aws_instance_type }}
        quiet: true

    - name: Read the root device of the image
      amazon.aws.ec2_ami_info:
        image_ids: ["{{ trivet_aws_image }}"]
      register: trivet_aws_images
      when: trivet_aws_found.instances | length == 0

    # RunInstances sets the tags atomically, so a failure never leaves an untagged instance.
    - name: Launch the instance
      amazon.aws.ec2_instance:
        filters: "{{ trivet_aws_own }}"
        tags: "{{ {'Name': trivet_aws_name} | combine({trivet_aws_tag: trivet_aws_environment}) }}"
        image_id: "{{ trivet_aws_image }}"
        instance_type: "{{ trivet_aws_instance_type }}"
        vpc_subnet_id: "{{ trivet_aws_subnet }}"
        security_groups: "{{ trivet_aws_security_groups }}"
        key_name: "{{ trivet_aws_key_name }}"
        volumes:
          - device_name: "{{ trivet_aws_images.images[0].root_device_name }}"
            ebs:
              delete_on_termination: true
              volume_size: >-
                {{ (trivet_aws_images.images[0].block_device_mappings | default([])
                    | selectattr('device_name', 'eq', trivet_aws_images.images[0].root_device_name)
                    | map(attribute='ebs.volume_size') | list + [trivet_aws_disk_gb | default(1) | int]) | max }}
        # Cloud images disable root login by default.
        user_data: "{{ trivet_aws_root_login | ternary('#cloud-config\ndisable_root: false\n', omit) }}"
        metadata_options:
          http_endpoint: enabled
          http_tokens: required
        state: running
        wait: true
        wait_timeout: 600
      register: trivet_aws_launched
      when: trivet_aws_found.instances | length == 0

    - name: Start the existing instance
      amazon.aws.ec2_instance:
        filters:
          instance-id: "{{ trivet_aws_found.instances[0].instance_id }}"
        state: running
        wait: true
        wait_timeout: 600
      when: trivet_aws_found.instances | length == 1

    - name: Wait for the instance to run
      ansible.builtin.include_tasks:
        file: ../tasks/aws_settled.yml
      vars:
        trivet_aws_wanted_state: running
        trivet_aws_instance_id: >-
          {{ trivet_aws_found.instances[0].instance_id if trivet_aws_launched is skipped
             else trivet_aws_launched.instance_ids[0] }}
  vars:
    trivet_aws_own: >-
      {{ {'tag:Name': trivet_aws_name, 'instance-state-name': ['pending', 'running', 'stopping', 'stopped']}
         | combine({'tag:' ~ trivet_aws_tag: trivet_aws_environment}) }}
