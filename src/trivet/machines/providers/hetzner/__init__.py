# SPDX-License-Identifier: GPL-3.0-or-later
"""The Hetzner Cloud provider, built on ``hcloud``. Call :func:`require_hcloud` before importing a submodule.

The collection ``hetzner.hcloud`` is not used. On Python 3.11 the ``ansible`` package ships its version 5.4, whose
``server`` module reads each server's ``datacenter``, a field that the API dropped on 1 July 2026.

Every step checks the current state first, so it can be repeated after an error or Ctrl-C.
"""

from __future__ import annotations

import importlib.util

from trivet.errors import InputError

NAME = "hetzner"


def require_hcloud() -> None:
    if importlib.util.find_spec("hcloud") is None:
        raise InputError(f"provider {NAME} needs hcloud, which is not installed", "pip install 'trivet[hetzner]'")
