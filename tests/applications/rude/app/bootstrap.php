<?php

// SPDX-License-Identifier: GPL-3.0-or-later
// Answers in the place of Magento's classes: the orders are to have the column `note` while `var/wants-note` is there.

declare(strict_types=1);

require __DIR__ . '/database.php';

echo "\ntrivet-answer:", json_encode([
    'reasons' => [],
    'statements' => [['store_order', statement()]],
    'triggers' => [],
]), "\n";
exit;
