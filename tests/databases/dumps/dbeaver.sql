-- oldshop.store definition

CREATE TABLE `store` (
  `store_id` smallint unsigned NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`store_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb3;

-- oldshop.page definition

CREATE TABLE `page` (
  `id` int NOT NULL,
  `store_id` smallint unsigned NOT NULL,
  `body` text,
  PRIMARY KEY (`id`),
  CONSTRAINT `page_store` FOREIGN KEY (`store_id`) REFERENCES `store` (`store_id`) ON DELETE CASCADE
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;

INSERT INTO oldshop.store (store_id) VALUES
	 (0),
	 (1);
INSERT INTO oldshop.page (id,store_id,body) VALUES
	 (1,0,'it''s;
USE x; 😀'),
	 (2,1,NULL);

CREATE DEFINER='old'@'%' TRIGGER `page_added` BEFORE INSERT ON oldshop.page FOR EACH ROW SET NEW.body = 'added';
