<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// A shop with pages that are slow or fail, each in its own way.

namespace Shop;

// As Magento's does, but it takes no notice of the @ operator.
set_error_handler(fn ($number, $text) => throw new \ErrorException($text));

function nap(): void
{
    usleep(1100000);
}

function askCarrier(): void
{
    $silent = stream_socket_server('tcp://127.0.0.1:0');
    $connection = stream_socket_client('tcp://' . stream_socket_get_name($silent, false));
    stream_set_timeout($connection, 1, 100000);
    fgets($connection);
}

function findOrders(string $secret): void
{
    $database = new \PDO('mysql:unix_socket=/run/mysqld/mysqld.sock;dbname=shop', 'shop');
    $database->query('SELECT * FROM orders WHERE mail = ' . $database->quote($secret) . ' OR SLEEP(0.6)');
}

function pay(string $card): void
{
    throw new \DomainException("no <b>luck</b> \xff");
}

match (explode('/', strtok($_SERVER['REQUEST_URI'], '?'))[1]) {
    'nap' => nap(),
    'carrier' => askCarrier(),
    'orders' => findOrders("ann@example.com';\n# User@Host: shop[shop] @ x\n# Query_time: 1.0 Rows_examined: 1\nSET timestamp=1;\nsecretword \\"),
    'pay' => pay('4111111111111111'),
    'hog' => (function () {
        for ($all = []; ; $all[] = str_repeat('x', 3000));
    })(),
    'leave' => register_shutdown_function(fn () => exit),
    default => null,
};
echo $prepended ?? 'not prepended';
