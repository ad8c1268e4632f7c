---
# SPDX-License-Identifier: GPL-3.0-or-later
bugfixes:
  - sync - with the preset ``magento``, ``--media`` no longer copies the files of downloadable products, or thumbnails. Remove
    ``pub/media/downloadable`` from earlier targets yourself, because a sync deletes no files.
