# SPDX-License-Identifier: GPL-3.0-or-later
"""Application releases and instances on a node.

A *release* is the code produced by a build, stored read-only under ``/srv/releases/``. An *instance* is a release plus
its configuration in this environment (variables, mounts, nginx, PHP-FPM). Each instance has its own PHP-FPM master,
which sees the code at /app. The old and new instances both run during a deploy, so no request mixes their code.
In a multi-application project, the instances of the other applications are the main instance's *companions*.
"""
