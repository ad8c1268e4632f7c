---
major_changes:
  - >-
    console - view and manage environments in a browser or through a REST API. Run ``trivet console ENV``, or enable ``grid_console``.
    Sign in with a link obtained over SSH, a passkey or OpenID Connect.
minor_changes:
  - projects - the role ``operator`` may restore and recover in the console.
security_fixes:
  - grid machine - over SSH, ``PROJECT:ID`` gave access to the branch environment with that ID without checking the project or the user's role.
bugfixes:
  - activity - an activity that ends while it is being listed is no longer shown as failed.
