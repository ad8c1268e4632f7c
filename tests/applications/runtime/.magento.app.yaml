# Reports the PHP version and the extensions of its page, cron and worker.
name: runtime
type: php:8.2
build:
    flavor: none
runtime:
    extensions: [gmp]
    disabled_extensions: [soap]
relationships:
    database: "mysql:mysql"
disk: 512
mounts:
    "var": "shared:files/var"
hooks:
    build: |
        php pub/index.php >pub/build.json
    deploy: |
        set -e
        php pub/index.php >var/hook.json
crons:
    report:
        spec: "* * * * *"
        cmd: "php pub/index.php >var/cron.new && mv var/cron.new var/cron.json"
workers:
    report:
        commands:
            start: "php pub/index.php >var/worker.json && exec sleep infinity"
web:
    locations:
        "/":
            root: "pub"
            passthru: "/index.php"
            allow: true
            scripts: true
