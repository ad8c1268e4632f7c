---
minor_changes:
  - >-
    trivet - a branch is an environment: with ``integration: true`` in ``trivet_projects``, ``git push`` of a branch makes a running
    application with services of its own on the grid machine, in unprivileged containers. ``trivet branch NAME PARENT`` copies one with
    all its data in seconds; ``trivet environment`` lists, enters, puts to sleep and removes them
    (``docs/how-to/branches.md``).
  - >-
    trivet - ``ssh``, ``logs``, ``db``, ``mount``, ``cron``, ``variable`` and ``activity`` take ``PROJECT:BRANCH`` for the environment of
    a branch, and so does the new ``relationships``. ``trivet environment`` has ``activate`` and ``merge``, and ``sync`` takes ``code`` and
    ``data``. On the controller the grid machine is asked; developers ask it by ``ssh git@GRID VERB``.
  - >-
    trivet_projects - ``roles`` makes a person viewer, contributor or admin, of a project or of a branch. All that is done to a branch
    environment is an activity.
  - >-
    trivet - the containers of a branch environment write no more than the project's files say by ``disk``.
  - >-
    bin/demo - ``--integration`` shows how a change goes from a branch to production.
  - >-
    role grid - a router for branch environments, each under a host of its own below ``grid_domain``; one that nobody asks for sleeps
    after ``grid_idle_minutes`` and wakes at the next request. ``grid_search_package_directory`` and ``grid_waker_port`` go with it.
