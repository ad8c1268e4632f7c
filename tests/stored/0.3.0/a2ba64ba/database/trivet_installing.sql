SET foreign_key_checks = 0;
CREATE TABLE IF NOT EXISTS trivet_installing (id INT PRIMARY KEY);
