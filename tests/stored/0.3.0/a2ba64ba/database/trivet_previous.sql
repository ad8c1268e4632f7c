CREATE OR REPLACE TABLE `main__previous`.trivet_previous (id INT PRIMARY KEY, document LONGTEXT) ENGINE=InnoDB;
INSERT INTO `main__previous`.trivet_previous VALUES (1, '{"format": 1, "replaced_at": "2027-01-08T13:26:43+00:00", "outgoing": ["sales_order"], "incoming": ["sales_order", "note"], "definitions": "CREATE VIEW paid AS SELECT ''yes'';"}');
