---
major_changes:
  - >-
    The PHP version and extensions are part of the release. A new deploy step ``runtime`` installs what a node lacks, a deploy
    changes the version, and a rollback changes it back. A branch environment keeps its data when its PHP changes. Converge once
    before the next deploy.
minor_changes:
  - "``trivet node upgrade`` fails if neither the next Debian release nor ``php_source`` provides the PHP version of a retained release."
bugfixes:
  - "``runtime.extensions`` and ``runtime.disabled_extensions`` take effect on nodes and in branch environments, not only in the build."
