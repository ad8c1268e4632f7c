---
minor_changes:
  - solr - a new optional service (``solr_enabled``), with cores from ``services.yaml``, on nodes and in branch environments.
