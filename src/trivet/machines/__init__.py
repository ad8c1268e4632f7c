# SPDX-License-Identifier: GPL-3.0-or-later
"""Access to machines and their provisioning: SSH, Ansible, providers and labs."""
