# How Trivet builds and runs this shop. Reference: docs/reference/project-files.md
name: magento
type: php:8.4
disk: 5120

dependencies:
  php:
    composer/composer: "^2.5"

# Extensions that composer.lock requires are installed without being listed here.
runtime:
  extensions: []

relationships:
  database: mysql:mysql
  redis: redis:redis
  redis-session: redis-session:redis
  opensearch: opensearch:opensearch
  rabbitmq: rabbitmq:rabbitmq

mounts:
  var: shared:files/var
  app/etc: shared:files/etc
  pub/media: shared:files/media
  pub/static: shared:files/static

# Trivet supplies trivet-magento. Adding commands to a hook makes deploys skip fewer steps.
hooks:
  build: trivet-magento build
  deploy: trivet-magento deploy

crons:
  magento:
    spec: "* * * * *"
    cmd: php bin/magento cron:run

web:
  locations:
    /:
      root: pub
      passthru: /index.php
      scripts: false
      rules:
        '^/(index|get|static|health_check|errors/(report|404|503))\.php(/|$)':
          scripts: true
        '(?i)\.(php|phtml|phar|htaccess|htpasswd)$|\.git|^/errors/.*\.xml$':
          allow: false
          passthru: false
    /media:
      root: pub/media
      passthru: /get.php
      scripts: false
      expires: 1y
      headers:
        X-Frame-Options: SAMEORIGIN
      # Trivet itself denies the private folders, scripts and dumps: docs/how-to/magento.md
      rules:
        '(?i)\.(htaccess|htpasswd)$|\.git':
          allow: false
          passthru: false
        '(?i)\.(zip|gz|gzip|bz2|csv|xml|txt)$':
          expires: -1
    /static:
      root: pub/static
      scripts: false
      expires: 1y
      headers:
        X-Frame-Options: SAMEORIGIN
      rules:
        '(?i)\.(php|phtml|phar|htaccess|htpasswd)$|\.git':
          allow: false
        '^/static/version\d*/(?<resource>.*)$':
          passthru: /static/$resource
        '^/static/(?<resource>.*)$':
          passthru: /static.php?resource=$resource
