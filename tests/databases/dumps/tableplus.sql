-- -------------------------------------------------------------
-- TablePlus 6.1.2(568)
--
-- Database: oldshop
-- -------------------------------------------------------------

/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET NAMES utf8mb4 */;
/*!40014 SET @OLD_UNIQUE_CHECKS=@@UNIQUE_CHECKS, UNIQUE_CHECKS=0 */;
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;

DROP TABLE IF EXISTS `page`;
CREATE TABLE `page` (
  `id` int NOT NULL,
  `store_id` smallint unsigned NOT NULL,
  `body` text,
  PRIMARY KEY (`id`),
  CONSTRAINT `page_store` FOREIGN KEY (`store_id`) REFERENCES `store` (`store_id`) ON DELETE CASCADE
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;

DROP TABLE IF EXISTS `store`;
CREATE TABLE `store` (
  `store_id` smallint unsigned NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`store_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb3;

INSERT INTO `page` (`id`, `store_id`, `body`) VALUES
(1, 0, 'it\'s;
USE x; 😀'),
(2, 1, NULL);

INSERT INTO `store` (`store_id`) VALUES
(0),
(1);

DELIMITER //
CREATE DEFINER=old@db-1.example.com TRIGGER page_added BEFORE INSERT ON page FOR EACH ROW BEGIN SET NEW.body = 'added'; END//
DELIMITER ;

/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;
