---
minor_changes:
  - trivet db load - ``--replace`` puts a dump in the place of the whole database, in one moment or not at all.
  - trivet db load - takes dumps with another database's name, with replication settings, and with collations of MySQL 8.
  - trivet mount upload - sends only what changed, goes on after an interruption, and takes ``--exclude``.
  - trivet magento key - sets the encryption keys of a shop that moves in, also after its first deploy, and tries them on its database.
  - trivet magento domains - shows the base URLs in the database, and gives their hosts new names.
bugfixes:
  - >-
    trivet db load - a file that is cut off, damaged or empty is refused before a table is touched. Half a dump could be reported as loaded.
    ``--partial`` takes one that was shortened on purpose.
  - trivet db load - MyISAM and Aria tables become InnoDB. Their rows reached one node alone.
  - trivet mail test - shows the relay's answer without a backslash before its brackets.
  - base - the first converge of a machine failed when the inventory named a mail relay.
  - mail - a message with unencoded UTF-8 in a header was lost where the relay does not offer SMTPUTF8.
