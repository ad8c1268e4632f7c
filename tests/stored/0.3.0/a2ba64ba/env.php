<?php
return [
    'MAGE_MODE' => 'production',
    'backend' => [
        'frontName' => 'admin_102c2c78',
    ],
    'crypt' => [
        'key' => 'eb661493a4604b31d60f06ff9c6e617c',
    ],
    'db' => [
        'table_prefix' => '',
        'connection' => [
            'default' => [
                'host' => '127.0.0.1',
                'dbname' => 'main',
                'username' => 'main',
                'password' => 'not-a-secret',
                'model' => 'mysql4',
                'engine' => 'innodb',
                'active' => '1',
            ],
        ],
    ],
    'resource' => [
        'default_setup' => [
            'connection' => 'default',
        ],
    ],
    'cache' => [
        'frontend' => [
            'default' => [
                'id_prefix' => 't1a2f57aed7c_',
            ],
            'page_cache' => [
                'id_prefix' => 't1a2f57aed7c_',
            ],
        ],
        'graphql' => [
            'id_salt' => '779942dde9a8ce9efe1b120a7b6b101f',
        ],
    ],
    'session' => [
        'save' => 'db',
    ],
    'lock' => [
        'provider' => 'file',
        'config' => [
            'path' => '/srv/shared/locks',
        ],
    ],
    'queue' => [
        'consumers_wait_for_messages' => 0,
        'only_spawn_when_message_available' => 1,
    ],
    'cron_consumers_runner' => [
        'cron_run' => true,
        'max_messages' => 1000,
        'consumers' => [],
    ],
    'directories' => [
        'document_root_is_pub' => true,
    ],
    'remote_storage' => [
        'driver' => 'file',
    ],
    'force_html_minification' => 1,
    'x-frame-options' => 'SAMEORIGIN',
    'trivet' => [
        'hosts' => [
            '{default}' => 'shop.example',
        ],
    ],
];
