---
major_changes:
  - >-
    ``trivet deploy`` and ``git push`` accept a plain Magento or Mage-OS repository, without cloud files or ece-tools.
    ``trivet project init`` writes the built-in recipe out as files.
minor_changes:
  - >-
    ``trivet project check --environment ENV`` runs every check that a deploy runs before its build. Without an environment,
    it prints the PHP, Debian release and MariaDB that the project needs.
  - "``trivet init --project DIR`` chooses the Debian release, PHP source, MariaDB series and OpenSearch version; ``--release`` names the machines' Debian."
  - "``magento_allow_unlisted_database: true`` adds the environment's MariaDB to Magento's list of databases."
  - "``stores`` in ``.trivet.yaml`` selects a store by host name."
  - Extensions that ``composer.lock`` requires are installed without being listed.
  - "``bin/demo --project DIR`` and ``TRIVET_MAGENTO=DIR bin/test magento`` run your own Magento on a lab."
bugfixes:
  - A MariaDB that Magento would refuse, and missing Composer credentials, are reported before the build.
  - A build needs no Composer credentials when ``vendor/`` is committed.
