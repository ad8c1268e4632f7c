<?php

// SPDX-License-Identifier: GPL-3.0-or-later
// The data patch of a schema change. The test replaces NUMBER.

namespace Trivet\Acceptance\Setup\Patch\Data;

use Magento\Framework\Setup\ModuleDataSetupInterface;
use Magento\Framework\Setup\Patch\DataPatchInterface;

class FillColumnNUMBER implements DataPatchInterface
{
    private ModuleDataSetupInterface $setup;

    public function __construct(ModuleDataSetupInterface $moduleDataSetup)
    {
        $this->setup = $moduleDataSetup;
    }

    public static function getDependencies()
    {
        return [];
    }

    public function getAliases()
    {
        return [];
    }

    public function apply()
    {
        $row = ['kind' => 'patch', 'note_NUMBER' => 'filled'];
        $this->setup->getConnection()->insert($this->setup->getTable('trivet_acceptance'), $row);
        return $this;
    }
}
