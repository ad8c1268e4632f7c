---
security_fixes:
  - >-
    The page cache could serve guests a GraphQL response for a customer's session, such as customer group prices.
    It also ignored the cookies of a route's ``cache`` for applications other than Magento. Converge, then run ``trivet cache purge ENV --all``.
bugfixes:
  - A database restore purges the page cache, even if the post-deploy hook does not.
  - A page that took more than 25 s to render is cached for only a minute, because it may have missed a purge.
  - Slow pages no longer block a scale-out. The autoscaler reads the load from all metrics stores.
  - "``trivet converge --check`` no longer reports that it would start PHP-FPM on a node with an active release."
  - A new backup repository gets its first backup immediately. It could stay empty for hours while the status showed a backup in the old one.
