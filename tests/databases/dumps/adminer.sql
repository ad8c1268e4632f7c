-- Adminer 4.8.1 MySQL 8.0.36 dump

SET NAMES utf8;
SET time_zone = '+00:00';
SET foreign_key_checks = 0;
SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';

USE `oldshop`;

SET NAMES utf8mb4;

DROP TABLE IF EXISTS `page`;
CREATE TABLE `page` (
  `id` int NOT NULL,
  `store_id` smallint unsigned NOT NULL,
  `body` text,
  PRIMARY KEY (`id`),
  KEY `store_id` (`store_id`),
  CONSTRAINT `page_store` FOREIGN KEY (`store_id`) REFERENCES `store` (`store_id`) ON DELETE CASCADE
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;

INSERT INTO `page` (`id`, `store_id`, `body`) VALUES
(1,	0,	'it\'s;\nUSE x; 😀'),
(2,	1,	NULL);

DELIMITER ;;

CREATE TRIGGER `page_added` BEFORE INSERT ON `page` FOR EACH ROW
BEGIN
  SET NEW.body = 'added';
END;;

DELIMITER ;

DROP TABLE IF EXISTS `store`;
CREATE TABLE `store` (
  `store_id` smallint unsigned NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`store_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb3;

INSERT INTO `store` (`store_id`) VALUES
(0),
(1);

-- 2026-01-05 10:00:00
