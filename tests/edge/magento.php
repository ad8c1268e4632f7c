<?php
// SPDX-License-Identifier: GPL-3.0-or-later
// Run in the shop by test_magento.py: `prepare JSON` makes customers and group prices, `save TEXT` retitles the product.
use Magento\Catalog\Api\ProductRepositoryInterface;
use Magento\Customer\Model\Customer;

require 'app/bootstrap.php';
$objects = Magento\Framework\App\Bootstrap::create(BP, $_SERVER)->getObjectManager();
$objects->get(Magento\Framework\App\State::class)->setAreaCode('adminhtml');
$objects->get(Magento\Store\Model\StoreManagerInterface::class)->setCurrentStore(0);
$id = $objects->create(Magento\Catalog\Model\ResourceModel\Product\Collection::class)
    ->addAttributeToFilter('type_id', 'simple')->addAttributeToFilter('visibility', 4)->getAllIds(1)[0];
$product = $objects->get(ProductRepositoryInterface::class)->getById($id, true, 0);
if ($argv[1] === 'save') {
    $product->setMetaTitle($argv[2])->save();
    exit;
}
$wanted = json_decode($argv[2], true);
foreach ($wanted['customers'] as $name => $group) {
    $objects->create(Customer::class)->setWebsiteId(1)->setStoreId(1)->setGroupId($group)->setEmail("$name@example.com")
        ->setFirstname($name)->setLastname('Test')->setPassword($wanted['password'])->save();
}
$prices = [];
foreach (array_slice($wanted['prices'], 1, null, true) as $group => $price) {
    $prices[] = ['website_id' => 0, 'cust_group' => $group, 'price_qty' => 1, 'price' => $price];
}
$product->setPrice($wanted['prices'][0])->setData('tier_price', $prices)->save();
echo json_encode(['id' => $id, 'path' => '/' . $product->getUrlKey() . '.html']), "\n";
