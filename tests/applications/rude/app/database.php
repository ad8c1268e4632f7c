<?php

// SPDX-License-Identifier: GPL-3.0-or-later

declare(strict_types=1);

function database(): PDO
{
    $access = (require __DIR__ . '/etc/env.php')['db']['connection']['default'];

    return new PDO("mysql:host={$access['host']};dbname={$access['dbname']}", $access['username'], $access['password']);
}

/** Like Magento's, it is there even when it changes nothing. */
function statement(): string
{
    $change = is_file('var/wants-note') ? 'ADD COLUMN IF NOT EXISTS note TEXT NULL' : 'DROP COLUMN IF EXISTS note';

    return "ALTER TABLE store_order $change";
}

function upgrade(): void
{
    $tables = [
        'flag' => 'flag_code TEXT, flag_data TEXT',
        'store' => 'store_id INT, code TEXT, website_id INT',
        'theme' => 'theme_id INT, parent_id INT, area TEXT, theme_path TEXT',
        'admin_user' => 'interface_locale TEXT',
        'translation' => '`string` TEXT, `translate` TEXT, locale TEXT, store_id INT',
        'core_config_data' => 'path TEXT, scope TEXT, scope_id INT, value TEXT',
    ];
    foreach ($tables as $name => $columns) {
        database()->exec("CREATE TABLE IF NOT EXISTS `$name` (id SERIAL PRIMARY KEY, $columns)");
    }
    database()->exec(statement());
    if (is_file('var/wants-store')) {
        database()->exec("INSERT INTO store (code) VALUES ('more')");
    }
}
