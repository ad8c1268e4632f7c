# SPDX-License-Identifier: GPL-3.0-or-later
"""What ``setup:upgrade`` of a new Magento release would do, and the part of it that needs no long hold.

That command drops every trigger of the indexers and makes it anew, even when nothing has changed
(``Magento\\Indexer\\Setup\\Recurring``). Beside customers it would abort their transactions, and no indexer would hear
of what they write in between. So it runs while requests wait, or not at all.
"""
