---
minor_changes:
  - trivet - starts faster, because it loads only the command that it runs.
bugfixes:
  - grid machine - can be set up from a collection that ``ansible-galaxy`` installed.
  - redeploy - fetches the release from the grid machine if a push built it there. So does ``deploy --release``.
  - build - the Composer script of Magento Cloud's template no longer triggers the build hook when only a template or table changed.
