# SPDX-License-Identifier: GPL-3.0-or-later
"""Predict what ``setup:upgrade`` would do for a new Magento release, and apply the changes that need only a short hold.

``setup:upgrade`` drops and recreates every indexer trigger, even if nothing has changed
(``Magento\\Indexer\\Setup\\Recurring``). Under live traffic it would abort transactions, and the indexers would miss
the writes made in between. So it either runs while requests are held, or is skipped.
"""
