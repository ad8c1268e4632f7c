# SPDX-License-Identifier: GPL-3.0-or-later
"""Providers create, stop, resize, start and delete machines. They know nothing about the services on them."""

from __future__ import annotations

from trivet.machines.providers.provider import Provider, provider_for

__all__ = ["Provider", "provider_for"]
