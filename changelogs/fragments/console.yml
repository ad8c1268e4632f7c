---
major_changes:
  - >-
    console - shows and changes environments in a browser and by a REST API. Run ``trivet console ENV``, or switch on ``grid_console``.
    Sign in by an SSH link, a passkey or OpenID Connect.
minor_changes:
  - projects - the role ``operator`` may restore and recover in the console.
security_fixes:
  - grid machine - by SSH, ``PROJECT:ID`` reached the branch environment of that id without the project or the role for it.
bugfixes:
  - activity - one that ends while it is listed is no longer shown as failed.
