<?php

// SPDX-License-Identifier: GPL-3.0-or-later
// Only Trivet's query for pending changes loads this file. It responds in place of Magento's setup classes.

declare(strict_types=1);

require __DIR__ . '/../vendor/autoload.php';

$reasons = (new StandIn\Shop())->pendingPatches() ? ['a data patch is to be applied'] : [];
echo "\ntrivet-answer:", json_encode(['reasons' => $reasons, 'statements' => [], 'triggers' => []]), "\n";
exit;
