/*
 Navicat Premium Data Transfer

 Source Server Type    : MySQL
 Source Schema         : oldshop
*/

SET NAMES utf8mb4;
SET FOREIGN_KEY_CHECKS = 0;

-- ----------------------------
-- Table structure for page
-- ----------------------------
DROP TABLE IF EXISTS `page`;
CREATE TABLE `page`  (
  `id` int NOT NULL,
  `store_id` smallint UNSIGNED NOT NULL,
  `body` text CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_ai_ci NULL,
  PRIMARY KEY (`id`) USING BTREE,
  CONSTRAINT `page_store` FOREIGN KEY (`store_id`) REFERENCES `oldshop`.`store` (`store_id`) ON DELETE CASCADE ON UPDATE RESTRICT
) ENGINE = InnoDB CHARACTER SET = utf8mb4 COLLATE = utf8mb4_0900_ai_ci ROW_FORMAT = Dynamic;

BEGIN;
INSERT INTO `page` VALUES (1, 0, 'it\'s;\nUSE x; 😀');
INSERT INTO `page` VALUES (2, 1, NULL);
COMMIT;

DROP TABLE IF EXISTS `store`;
CREATE TABLE `store`  (
  `store_id` smallint UNSIGNED NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`store_id`) USING BTREE
) ENGINE = MyISAM AUTO_INCREMENT = 2 CHARACTER SET = utf8 ROW_FORMAT = Fixed;

INSERT INTO `store` VALUES (0);
INSERT INTO `store` VALUES (1);

DROP TRIGGER IF EXISTS `page_added`;
delimiter ;;
CREATE TRIGGER `page_added` BEFORE INSERT ON `page` FOR EACH ROW BEGIN
  SET NEW.body = 'added';
END
;;
delimiter ;

SET FOREIGN_KEY_CHECKS = 1;
