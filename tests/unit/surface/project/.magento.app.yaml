name: store
type: php:8.4
build: {flavor: none}
relationships:
  database: "mysql:mysql"
  redis: "redis:redis"
  opensearch: "opensearch:opensearch"
disk: 2048
mounts:
  "app/etc": "shared:files/app/etc"
  "pub/media": "shared:files/pub/media"
hooks: {build: "true", deploy: "true", post_deploy: "true"}
crons:
  heartbeat: {spec: "* * * * *", cmd: "true"}
web:
  locations:
    "/": {root: pub, passthru: /index.php}
