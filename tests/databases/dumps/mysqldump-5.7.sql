-- MySQL dump 10.13  Distrib 5.7.44, for Linux (x86_64)
--
-- Host: localhost    Database: oldshop
-- ------------------------------------------------------

/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET NAMES utf8mb4 */;
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;

DROP TABLE IF EXISTS `a_view`;
/*!50001 DROP VIEW IF EXISTS `a_view`*/;
/*!50001 CREATE TABLE `a_view` (
  `id` tinyint NOT NULL
) ENGINE=MyISAM */;

DROP TABLE IF EXISTS `page`;
CREATE TABLE `page` (
  `id` int(11) NOT NULL,
  `store_id` smallint(5) unsigned NOT NULL,
  `body` text,
  PRIMARY KEY (`id`),
  CONSTRAINT `page_store` FOREIGN KEY (`store_id`) REFERENCES `store` (`store_id`) ON DELETE CASCADE
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 ROW_FORMAT=FIXED COMPRESSION='zlib' ENCRYPTION='N' DATA DIRECTORY='/mnt/fast/';

LOCK TABLES `page` WRITE;
set autocommit=0;
INSERT INTO `page` VALUES (1,0,'it\'s;\nUSE x; 😀'),(2,1,NULL);
UNLOCK TABLES;
commit;
ALTER DATABASE `oldshop` CHARACTER SET latin1 COLLATE latin1_swedish_ci ;
DELIMITER ;;
/*!50003 CREATE*/ /*!50017 */ /*!50003 TRIGGER page_added BEFORE INSERT ON page FOR EACH ROW BEGIN
  SET NEW.body = 'added';
END */;;
DELIMITER ;

DROP TABLE IF EXISTS `store`;
CREATE TABLE `store` (
  `store_id` smallint(5) unsigned NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`store_id`)
) ENGINE=TokuDB DEFAULT CHARSET=utf8 ROW_FORMAT=TOKUDB_ZLIB;

LOCK TABLES `store` WRITE;
set autocommit=0;
INSERT INTO `store` VALUES (0),(1);
UNLOCK TABLES;

/*!50001 DROP TABLE IF EXISTS `a_view`*/;
/*!50001 DROP VIEW IF EXISTS `a_view`*/;
/*!50001 CREATE ALGORITHM=UNDEFINED */
/*!50013 DEFINER=`old`@`localhost` SQL SECURITY DEFINER */
/*!50001 VIEW `a_view` AS select `oldshop`.`page`.`id` AS `id` from (`oldshop`.`page` join `oldshop`.`store` using (`store_id`)) */;

/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;

-- Dump completed on 2026-01-05 10:00:00
