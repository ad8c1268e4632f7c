# SPDX-License-Identifier: GPL-3.0-or-later
"""Operations that change an environment: rollout, scaling, deploy, backup, sync and database load."""
