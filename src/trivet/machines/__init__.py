# SPDX-License-Identifier: GPL-3.0-or-later
"""The ways to reach and make machines: SSH, Ansible, providers and labs."""
