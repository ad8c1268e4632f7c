# SPDX-License-Identifier: GPL-3.0-or-later
"""RabbitMQ (optional): one broker per node, with every queue replicated to all of them."""
