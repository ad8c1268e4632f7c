---
# SPDX-License-Identifier: GPL-3.0-or-later
minor_changes:
  - grid - with ``previews`` in a project, each pull request of GitHub or GitLab gets an environment and a commit status, and branches that
    are deleted upstream are removed. Forks need approval for each commit. See ``trivet environment preview``.
bugfixes:
  - grid - the webhook receiver restarts when a converge changes the projects. It used to keep the old origin, and to refuse new projects.
