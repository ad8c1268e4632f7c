<?php

// SPDX-License-Identifier: GPL-3.0-or-later

declare(strict_types=1);

namespace StandIn;

use PDO;
use Redis;

/** The services and the key that env.php names. */
final class Shop
{
    public readonly string $root;
    public array $env;
    private ?PDO $database = null;

    public function __construct()
    {
        $this->root = dirname(__DIR__, 4);
        $this->env = is_file("$this->root/app/etc/env.php") ? require "$this->root/app/etc/env.php" : [];
    }

    public function updateEnv(array $values): void
    {
        $this->env = $values + $this->env;
        file_put_contents("$this->root/app/etc/env.php", "<?php\nreturn " . var_export($this->env, true) . ";\n");
    }

    /** Runs a statement, and returns its first column. `{name}` is a table. */
    public function query(string $statement, string ...$values): array
    {
        $access = $this->env['db']['connection']['default'];
        [$host, $port] = explode(':', $access['host']) + [1 => 3306];
        $source = "mysql:host=$host;port=$port;dbname={$access['dbname']}";
        $this->database ??= new PDO($source, $access['username'], $access['password']);
        $prefix = $this->env['db']['table_prefix'];
        $prepared = $this->database->prepare(preg_replace('/\{(\w+)}/', "`$prefix\$1`", $statement));
        $prepared->execute($values);
        return $prepared->fetchAll(PDO::FETCH_COLUMN);
    }

    public function setting(string $path): string
    {
        return $this->query('SELECT value FROM {core_config_data} WHERE path = ?', $path)[0];
    }

    public function pendingPatches(): array
    {
        $patches = array_map('basename', glob("$this->root/app/code/*/*/Setup/Patch/Data/*.php"));
        return array_diff($patches, $this->query('SELECT patch_name FROM {patch_list}'));
    }

    public function cache(): Redis
    {
        $options = $this->env['cache']['frontend']['default']['backend_options'];
        return self::redis($options['server'], $options);
    }

    public function sessions(): Redis
    {
        return self::redis($this->env['session']['redis']['host'], $this->env['session']['redis']);
    }

    public function search(string $method, string $path, array $document = []): array
    {
        $settings = $this->env['system']['default']['catalog']['search'];
        $server = "{$settings['engine']}_server";
        $url = "http://{$settings["{$server}_hostname"]}:{$settings["{$server}_port"]}$path";
        $content = $document ? json_encode($document) : '';
        $request = ['method' => $method, 'header' => 'Content-Type: application/json', 'content' => $content];
        $response = file_get_contents($url, false, stream_context_create(['http' => $request]));
        return json_decode((string) $response, true, flags: JSON_THROW_ON_ERROR);
    }

    /** In Magento's format: number of the key, cipher, and nonce with ciphertext. */
    public function encrypt(string $text): string
    {
        $number = array_key_last($this->keys());
        $nonce = random_bytes(SODIUM_CRYPTO_AEAD_CHACHA20POLY1305_IETF_NPUBBYTES);
        $sealed = sodium_crypto_aead_chacha20poly1305_ietf_encrypt($text, $nonce, $nonce, $this->keys()[$number]);
        return "$number:3:" . base64_encode($nonce . $sealed);
    }

    /** Returns false with a wrong key. */
    public function decrypt(string $value): string|false
    {
        [$number, , $encoded] = explode(':', $value);
        $nonce = substr(base64_decode($encoded), 0, SODIUM_CRYPTO_AEAD_CHACHA20POLY1305_IETF_NPUBBYTES);
        $sealed = substr(base64_decode($encoded), strlen($nonce));
        $key = $this->keys()[$number] ?? null;
        return $key ? sodium_crypto_aead_chacha20poly1305_ietf_decrypt($sealed, $nonce, $nonce, $key) : false;
    }

    private function keys(): array
    {
        return preg_split('/\s+/', $this->env['crypt']['key']);
    }

    private static function redis(string $host, array $options): Redis
    {
        $redis = new Redis();
        $redis->connect($host, (int) $options['port']);
        if ($options['password']) {
            $redis->auth($options['password']);
        }
        $redis->select($options['database']);
        return $redis;
    }
}
