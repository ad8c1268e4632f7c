# ************************************************************
# Sequel Ace SQL dump
# Database: oldshop
# ************************************************************

/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
SET NAMES utf8mb4;
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
/*!40101 SET @OLD_SQL_MODE='NO_AUTO_VALUE_ON_ZERO', SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;

# Dump of table page
# ------------------------------------------------------------

DROP TABLE IF EXISTS `page`;

CREATE TABLE `page` (
  `id` int NOT NULL,
  `store_id` smallint unsigned NOT NULL,
  `body` text,
  PRIMARY KEY (`id`),
  CONSTRAINT `page_store` FOREIGN KEY (`store_id`) REFERENCES `store` (`store_id`) ON DELETE CASCADE
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;

LOCK TABLES `page` WRITE;
/*!40000 ALTER TABLE `page` DISABLE KEYS */;

INSERT INTO `page` (`id`, `store_id`, `body`)
VALUES
	(1,0,'it\'s;\nUSE x; 😀'),
	(2,1,NULL);

/*!40000 ALTER TABLE `page` ENABLE KEYS */;
UNLOCK TABLES;

DELIMITER ;;
/*!50003 SET SESSION SQL_MODE="NO_ENGINE_SUBSTITUTION" */;;
/*!50003 CREATE */ /*!50017 DEFINER=`old`@`%` */ /*!50003 TRIGGER `page_added` BEFORE INSERT ON `page` FOR EACH ROW BEGIN
  SET NEW.body = 'added';
END */;;
DELIMITER ;
/*!50003 SET SESSION SQL_MODE=@OLD_SQL_MODE */;

DROP TABLE IF EXISTS `store`;

CREATE TABLE `store` (
  `store_id` smallint unsigned NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`store_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb3;

INSERT INTO `store` (`store_id`)
VALUES
	(0),
	(1);

/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;
