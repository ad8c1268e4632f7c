---
security_fixes:
  - >-
    The page cache could show guests what GraphQL had answered a customer's session, such as the prices of a group.
    It also ignored the cookies of a route's ``cache`` for applications other than Magento. Converge, then run ``trivet cache purge ENV --all``.
bugfixes:
  - A restore of the database purges the page cache, also where the post-deploy hook does not.
  - A page that took more than 25 s to make is kept for a minute only, since it may have missed a purge.
  - A scale-out is not refused because pages come late. The autoscaler reads the load from all stores.
  - "``trivet converge --check`` no longer says that it would start PHP-FPM on a node that serves a release."
  - A new store of backups gets its first backup at once. Before, it could stay empty for hours while the status named a backup of the old one.
