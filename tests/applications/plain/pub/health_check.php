<?php

// SPDX-License-Identifier: GPL-3.0-or-later

declare(strict_types=1);

require __DIR__ . '/../vendor/autoload.php';

http_response_code(500);
$shop = new StandIn\Shop();
$shop->query('SELECT 1');
$shop->cache()->ping();
http_response_code(200);
