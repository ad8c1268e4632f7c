---
minor_changes:
  - >-
    demo - ``bin/demo --project DIR`` installs your own Magento on three containers, adds sample products, and resizes
    and redeploys it under load.
  - tests - ``TRIVET_MAGENTO=DIR bin/test magento`` is an acceptance test for your Magento repository.
