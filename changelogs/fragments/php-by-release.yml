---
major_changes:
  - >-
    The PHP version and the extensions belong to the release. A new deploy step ``runtime`` installs what a node lacks, a deploy
    changes the version, and a rollback changes it back. A branch environment keeps its data when its PHP changes. Converge once
    before the next deploy.
minor_changes:
  - "``trivet upgrade`` refuses if the next Debian and ``php_source`` cannot supply the PHP of a kept release."
bugfixes:
  - "``runtime.extensions`` and ``runtime.disabled_extensions`` take effect on nodes and in branch environments, not only in the build."
