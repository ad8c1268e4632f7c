minor_changes:
  - guard - add ``trivet guard``, which blocks networks, user agents and paths, limits bots, payments and logins, restricts the admin
    panel, requires a password and shows a maintenance page, without a reload.
  - haproxy - the log's captured fields now include the client's address and user agent, and the matching rule of the guard.
  - magento - with the built-in recipe, PHP-FPM preloads the classes that the previous release used most.
