<?php

// SPDX-License-Identifier: GPL-3.0-or-later

declare(strict_types=1);

namespace StandIn;

use RuntimeException;

/** The commands of bin/magento. */
final class Console
{
    /** The columns that Trivet reads. */
    private const TABLES = [
        'core_config_data' => "config_id INT AUTO_INCREMENT PRIMARY KEY, scope VARCHAR(8) DEFAULT 'default',
            scope_id INT DEFAULT 0, path VARCHAR(255), value TEXT",
        'flag' => 'flag_id INT AUTO_INCREMENT PRIMARY KEY, flag_code VARCHAR(255), flag_data TEXT',
        'store' => 'store_id INT AUTO_INCREMENT PRIMARY KEY, code VARCHAR(32), website_id INT',
        'theme' => 'theme_id INT AUTO_INCREMENT PRIMARY KEY, parent_id INT, area VARCHAR(255), theme_path VARCHAR(255)',
        'admin_user' => 'user_id INT AUTO_INCREMENT PRIMARY KEY, email VARCHAR(128), interface_locale VARCHAR(16)',
        'translation' => 'key_id INT AUTO_INCREMENT PRIMARY KEY, `string` TEXT, `translate` TEXT, locale TEXT, store_id INT',
        'sales_order' => 'entity_id INT AUTO_INCREMENT PRIMARY KEY',
        'patch_list' => 'patch_id INT AUTO_INCREMENT PRIMARY KEY, patch_name VARCHAR(255)',
    ];

    public function __construct(private readonly Shop $shop)
    {
    }

    public function run(string $command, array $options): void
    {
        if ($this->shop->env) {
            $this->shop->sessions()->rPush('calls', $command);
        }
        if ($command === 'setup:install') {
            $this->createTables();
        }
        if (getenv('STAND_IN_FAILS') === $command) {
            throw new RuntimeException("$command fails because of STAND_IN_FAILS");
        }
        match ($command) {
            'setup:di:compile' => $this->write('generated/metadata/global.php', "<?php\n"),
            'setup:static-content:deploy' => $this->generateStaticContent($options),
            'setup:install' => $this->install($options),
            'setup:upgrade' => $this->applyPatches(),
            'indexer:reindex' => $this->shop->search('PUT', '/products/_doc/1?refresh=true', ['name' => 'kettle']),
            'stand-in:search' => print($this->shop->search('GET', '/products/_count?q=kettle')['count']),
            'app:config:import', 'app:config:status', 'setup:db:status', 'indexer:set-mode', 'cache:enable',
            'cache:flush', 'cron:run' => $this->shop->setting('web/secure/base_url'),
        };
    }

    /** Fails if a table exists. */
    private function createTables(): void
    {
        foreach (self::TABLES as $name => $columns) {
            $this->shop->query('CREATE TABLE {' . $name . "} ($columns)");
        }
    }

    private function install(array $options): void
    {
        $settings = [
            'web/unsecure/base_url' => $options['base-url'],
            'web/secure/base_url' => $options['base-url-secure'],
            'payment/secret' => $this->shop->encrypt('set by the installation'),
        ];
        foreach ($settings as $path => $value) {
            $this->shop->query('INSERT INTO {core_config_data} (path, value) VALUES (?, ?)', $path, $value);
        }
        if (isset($options['admin-email'])) {
            $this->shop->query('INSERT INTO {admin_user} (email) VALUES (?)', $options['admin-email']);
        }
        $this->applyPatches();
        $this->shop->updateEnv(['install' => ['date' => date('r')], 'cache_types' => ['config' => 1]]);
    }

    private function applyPatches(): void
    {
        foreach ($this->shop->pendingPatches() as $patch) {
            $this->shop->query('INSERT INTO {patch_list} (patch_name) VALUES (?)', $patch);
        }
    }

    private function generateStaticContent(array $options): void
    {
        if ($this->shop->env) {
            $this->shop->query('SELECT code FROM {store}');
        } elseif (!isset((require "{$this->shop->root}/app/etc/config.php")['scopes'])) {
            throw new RuntimeException("The default website isn't defined");
        }
        $styles = file_get_contents("{$this->shop->root}/app/code/Acme/Shop/view/frontend/web/shop.css")
            ?: throw new RuntimeException('shop.css is missing');
        $stage = $this->shop->env ? 'deploy' : 'build';
        $this->write('pub/static/frontend/shop.css', "/* $stage */ $styles");
        $this->write('pub/static/deployed_version.txt', $options['content-version'] ?? (string) time());
    }

    private function write(string $name, string $content): void
    {
        $path = "{$this->shop->root}/$name";
        is_dir(dirname($path)) || mkdir(dirname($path), recursive: true);
        file_put_contents($path, $content) ?: throw new RuntimeException("$name cannot be written");
    }
}
