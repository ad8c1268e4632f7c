# SPDX-License-Identifier: GPL-3.0-or-later
"""A database with objects and values that are easily lost in a dump or restore."""

SHOP = """
CREATE DATABASE shop; USE shop;
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, email VARCHAR(99), twice INT AS (id * 2) VIRTUAL);
INSERT INTO orders (email) VALUES ('a@example.com'), ('b@example.com');
CREATE TABLE positions (id INT PRIMARY KEY, order_id INT, FOREIGN KEY (order_id) REFERENCES orders (id));
INSERT INTO positions SELECT 1, MAX(id) FROM orders;
CREATE TABLE index_tmp (id INT PRIMARY KEY, KEY USING HASH (id)) ENGINE=MEMORY;
CREATE TABLE search (id INT PRIMARY KEY, words TEXT, FULLTEXT (words)) ENGINE=MyISAM ROW_FORMAT=DYNAMIC;
INSERT INTO search VALUES (1, 'red shoes');
CREATE TABLE log (id INT PRIMARY KEY) ENGINE=Aria;
INSERT INTO log VALUES (7);
CREATE TABLE counted (a INT, b INT AUTO_INCREMENT, PRIMARY KEY (a, b)) ENGINE=MyISAM;
INSERT INTO counted (a) VALUES (1), (1), (2);
CREATE TABLE prices (id INT PRIMARY KEY, price INT) WITH SYSTEM VERSIONING;
INSERT INTO prices VALUES (1, 10); UPDATE prices SET price = 12; DELETE FROM prices;
CREATE TABLE stock (id INT PRIMARY KEY, number INT, since TIMESTAMP(6) GENERATED ALWAYS AS ROW START,
 until TIMESTAMP(6) GENERATED ALWAYS AS ROW END, PERIOD FOR SYSTEM_TIME (since, until)) WITH SYSTEM VERSIONING;
INSERT INTO stock (id, number) VALUES (1, 5); UPDATE stock SET number = 4;
CREATE SEQUENCE numbers START WITH 100 NOCACHE;
DO NEXTVAL(numbers);
CREATE TABLE `odd``table	of ü` (id INT PRIMARY KEY);
INSERT INTO `odd``table	of ü` VALUES (1);
CREATE VIEW a_later AS SELECT * FROM shop.orders;
CREATE VIEW a AS SELECT email FROM shop.a_later;
CREATE TRIGGER note AFTER INSERT ON orders FOR EACH ROW SET @noted = 1;
CREATE PROCEDURE count_orders() SELECT COUNT(*) FROM orders;
CREATE FUNCTION one() RETURNS INT DETERMINISTIC RETURN 1;
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO DELETE FROM shop.index_tmp;
"""
VALUES = """
USE shop; SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';
CREATE TABLE kinds (id INT AUTO_INCREMENT PRIMARY KEY, bits BIT(9), money DECIMAL(65, 30), measure DOUBLE, day DATE,
 moment TIMESTAMP(6) NULL, choice ENUM('', 'a'), flags SET('x', 'y'), document JSON, place POINT, address INET6,
 old VARCHAR(9) CHARSET latin1, smile TEXT COLLATE utf8mb4_bin, raw VARBINARY(9), hidden INT INVISIBLE);
INSERT INTO kinds VALUES (0, b'100000001', 1 / 3, PI(), '0000-00-00', '2026-10-25 00:30:00.000001', '', 'x,y',
 '{"a": null}', POINT(1, 2), '::1', x'e481', x'f09f98800d0a005c', x'00ff275c1a');
UPDATE kinds SET hidden = 7;
CREATE ALGORITHM = MERGE VIEW checked AS SELECT id FROM shop.kinds WHERE id < 9 WITH LOCAL CHECK OPTION;
"""
LARGE_ROW = """
CREATE TABLE shop.large (id INT PRIMARY KEY, content LONGBLOB);
INSERT INTO shop.large VALUES (1, REPEAT(x'00ff275c', 15000000));
"""
"""60 MB: within the role's packet limit, unlike its text form in a dump, which is twice as long."""
