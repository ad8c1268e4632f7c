# SPDX-License-Identifier: GPL-3.0-or-later
"""Rollouts: changes that take one node at a time out of service, modify it, check it and bring it back.

``engine`` decides what to do next, and ``steps`` carries it out through the agents, Ansible and the provider.
"""
