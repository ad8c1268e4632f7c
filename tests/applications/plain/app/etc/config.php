<?php

// SPDX-License-Identifier: GPL-3.0-or-later

return [
    'modules' => ['Acme_Shop' => 1, 'Magento_OpenSearch' => 1],
];
