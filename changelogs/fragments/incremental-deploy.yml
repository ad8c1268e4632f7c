---
minor_changes:
  - A build copies, hashes and compresses only changed files, and a deploy uploads and unpacks only those. Each application's last build stays on disk.
  - The built-in recipe and ece-tools reuse the installed packages and the compiled code while their inputs are unchanged.
  - A changed class in ``app/code`` no longer regenerates static content, unless Magento uses the class for it.
  - "``trivet deploy`` does nothing if code, variables and settings are unchanged. Use ``trivet redeploy`` or ``--full`` to run the hooks again."
  - The previous release keeps running for 10 minutes, so that a rollback finds its code compiled.
  - A deploy warms the page cache before the switch.
