<?php

// SPDX-License-Identifier: GPL-3.0-or-later

use Magento\Framework\Component\ComponentRegistrar;

ComponentRegistrar::register(ComponentRegistrar::MODULE, 'Trivet_Acceptance', __DIR__);
