-- phpMyAdmin SQL Dump
-- version 5.2.1

SET SQL_MODE = "NO_AUTO_VALUE_ON_ZERO";
START TRANSACTION;
SET time_zone = "+00:00";

/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET @OLD_COLLATION_CONNECTION=@@COLLATION_CONNECTION */;
/*!40101 SET NAMES utf8mb4 */;

--
-- Database: `oldshop`
--
CREATE DATABASE IF NOT EXISTS `oldshop` DEFAULT CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci;
USE `oldshop`;

-- --------------------------------------------------------

CREATE TABLE `page` (
  `id` int(11) NOT NULL,
  `store_id` smallint(5) UNSIGNED NOT NULL,
  `body` text CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_as_cs
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;

INSERT INTO `page` (`id`, `store_id`, `body`) VALUES
(1, 0, 'it''s;\nUSE x; 😀'),
(2, 1, NULL);

DELIMITER $$
CREATE TRIGGER `page_added` BEFORE INSERT ON `page` FOR EACH ROW BEGIN
  SET NEW.body = 'added';
END
$$
DELIMITER ;

CREATE TABLE `store` (
  `store_id` smallint(5) UNSIGNED NOT NULL
) ENGINE=MyISAM DEFAULT CHARSET=utf8;

INSERT INTO `store` (`store_id`) VALUES
(0),
(1);

ALTER TABLE `page`
  ADD PRIMARY KEY (`id`),
  ADD KEY `store_id` (`store_id`);

ALTER TABLE `store`
  ADD PRIMARY KEY (`store_id`);

ALTER TABLE `store`
  MODIFY `store_id` smallint(5) UNSIGNED NOT NULL AUTO_INCREMENT, AUTO_INCREMENT=2;

ALTER TABLE `page`
  ADD CONSTRAINT `page_store` FOREIGN KEY (`store_id`) REFERENCES `store` (`store_id`) ON DELETE CASCADE;
COMMIT;

/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
