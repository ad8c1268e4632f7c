---
minor_changes:
  - >-
    trivet deploy - with the hooks of ece-tools, ``setup:upgrade`` runs and static content is made only when the change needs it; ``--full`` has both done in
    any case. New tables, columns and keys are added in a short hold, and a longer wait is told before (``docs/how-to/deploy.md``).
    Run ``trivet converge`` before the next deploy; requests wait for that one.
  - trivet build - changed templates, layouts, web files and ``db_schema.xml`` of a Magento go into its last build, without the build hook.
bugfixes:
  - >-
    trivet deploy - requests wait for every hook that runs ``setup:upgrade``. It makes all triggers of the indexers anew, even without a change of the
    schema, and did so beside customers' orders.
  - trivet rollback - a Magento goes on answering after a later release has imported its settings.
  - trivet deploy - pages that redirect to HTTPS are warmed and checked. The redirect alone counted as a good page.
  - role haproxy - a node holds more requests during a deploy. Those beyond ``haproxy_web_server_maxconn`` got 503 after 20 s.
