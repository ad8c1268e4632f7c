<?php

// SPDX-License-Identifier: GPL-3.0-or-later

declare(strict_types=1);

require __DIR__ . '/../vendor/autoload.php';

http_response_code(500);
$preloaded = class_exists(StandIn\Shop::class, false);
$shop = new StandIn\Shop();
$page = json_encode([
    'template' => trim(file_get_contents("$shop->root/app/code/Acme/Shop/view/frontend/templates/page.phtml")),
    'php' => PHP_MAJOR_VERSION . '.' . PHP_MINOR_VERSION,
    'gmp' => extension_loaded('gmp'),
    'preloaded' => $preloaded,
    'compiled' => is_file("$shop->root/generated/metadata/global.php"),
    'static_version' => file_get_contents("$shop->root/pub/static/deployed_version.txt"),
    'store' => [$_SERVER['MAGE_RUN_TYPE'] ?? null, $_SERVER['MAGE_RUN_CODE'] ?? null],
    'base_url' => $shop->setting('web/secure/base_url'),
    'secret' => $shop->decrypt($shop->setting('payment/secret')),
    'administrators' => $shop->query('SELECT email FROM {admin_user}'),
    'patches' => $shop->query('SELECT patch_name FROM {patch_list}'),
    'views' => $shop->cache()->incr($shop->env['cache']['frontend']['default']['id_prefix'] . 'views'),
    'calls' => $shop->sessions()->lRange('calls', 0, -1),
    'env' => $shop->env,
], JSON_THROW_ON_ERROR);
http_response_code(200);
header('Cache-Control: no-store');
header('Content-Type: application/json');
echo $page;
