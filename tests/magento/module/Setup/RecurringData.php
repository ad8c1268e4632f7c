<?php

// SPDX-License-Identifier: GPL-3.0-or-later

namespace Trivet\Acceptance\Setup;

use Magento\Framework\Setup\InstallDataInterface;
use Magento\Framework\Setup\ModuleContextInterface;
use Magento\Framework\Setup\ModuleDataSetupInterface;

/** Records each run of setup:install and setup:upgrade. */
class RecurringData implements InstallDataInterface
{
    public function install(ModuleDataSetupInterface $setup, ModuleContextInterface $context)
    {
        $setup->getConnection()->insert($setup->getTable('trivet_acceptance'), ['kind' => 'upgrade']);
    }
}
