<?php

// SPDX-License-Identifier: GPL-3.0-or-later
// Runs in Magento's root directory. Creates a product for each argument unless it exists, and updates the indexes.

use Magento\Catalog\Model\Product;
use Magento\Framework\Api;

require 'app/bootstrap.php';
set_exception_handler(function (Throwable $error) {
    fwrite(STDERR, get_class($error) . ": {$error->getMessage()} in {$error->getFile()}:{$error->getLine()}\n");
    exit(1);
});
$objects = Magento\Framework\App\Bootstrap::create(BP, $_SERVER)->getObjectManager();
$objects->get(Magento\Framework\App\State::class)->setAreaCode('adminhtml');
$stores = $objects->get(Magento\Store\Model\StoreManagerInterface::class);
$stores->setCurrentStore(0);
$store = $stores->getDefaultStoreView();
$suffix = $store->getConfig('catalog/seo/product_url_suffix');
$media = $objects->get(Magento\Framework\Filesystem::class)->getDirectoryWrite('media');

$products = [];
foreach (array_slice($argv, 1) as $name) {
    $sku = strtolower(strtr($name, ' ', '-'));
    $product = $objects->create(Product::class);
    if (!($id = $product->getIdBySku($sku))) {
        $media->create('tmp');
        $file = $media->getAbsolutePath("tmp/$sku.png");
        $image = imagecreatetruecolor(1200, 1200);
        imagefilledellipse($image, 600, 600, 900, 900, crc32($sku) & 0xFFFFFF);
        imagepng($image, $file);
        $product->setTypeId('simple')->setAttributeSetId($product->getDefaultAttributeSetId())->setStoreId(0)
            ->setSku($sku)->setUrlKey($sku)->setName($name)->setPrice(19)->setWeight(1)->setTaxClassId(0)
            ->setStatus(Product\Attribute\Source\Status::STATUS_ENABLED)
            ->setVisibility(Product\Visibility::VISIBILITY_BOTH)
            ->setWebsiteIds(array_keys($stores->getWebsites()))
            ->setStockData(['use_config_manage_stock' => 1, 'is_in_stock' => 1, 'qty' => 1000000])
            ->addImageToMediaGallery($file, ['image', 'small_image', 'thumbnail'], true, false)
            ->save();
        $id = $product->getId();
    }
    $products[$id] = ['sku' => $sku, 'name' => $name, 'path' => "/$sku$suffix"];
}

// Update scheduled indexers as the cron does. An index that the cron is currently updating is skipped.
$objects->get(Magento\Indexer\Model\Processor::class)->updateMview();

$stores->setCurrentStore($store->getId());
$indexed = true;
foreach ($products as $id => $product) {
    $term = new Api\Filter(['field' => 'search_term', 'value' => $product['name']]);
    $criteria = new Api\Search\SearchCriteria();
    $criteria->setFilterGroups([new Api\Search\FilterGroup(['filters' => [$term]])]);
    $criteria->setRequestName('quick_search_container')->setPageSize(100);
    $hits = $objects->get(Magento\Search\Api\SearchInterface::class)->search($criteria)->getItems();
    $indexed = $indexed && in_array($id, array_map(fn ($hit) => $hit->getId(), $hits));
}
echo "\n", json_encode(['products' => array_values($products), 'indexed' => $indexed]), "\n";
