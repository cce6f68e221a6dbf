/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET @OLD_CHARACTER_SET_RESULTS=@@CHARACTER_SET_RESULTS */;
/*!40101 SET @OLD_COLLATION_CONNECTION=@@COLLATION_CONNECTION */;
/*!40101 SET NAMES utf8mb4 */;
/*!40103 SET @OLD_TIME_ZONE=@@TIME_ZONE */;
/*!40103 SET TIME_ZONE='+00:00' */;
/*!40014 SET @OLD_UNIQUE_CHECKS=@@UNIQUE_CHECKS, UNIQUE_CHECKS=0 */;
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;
/*!40111 SET @OLD_SQL_NOTES=@@SQL_NOTES, SQL_NOTES=0 */;
DROP TABLE IF EXISTS `customers`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `customers` (
  `id` int(11) NOT NULL AUTO_INCREMENT,
  `name` varchar(20) NOT NULL,
  `created_at` timestamp NULL DEFAULT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `customers` VALUES
(1,'a','2024-01-01 00:00:00'),
(2,'b','2024-01-02 00:00:00'),
(3,'c','2024-01-03 00:00:00');
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_migrate_repeat_0c9879d1_0_insert_lenient` AFTER INSERT ON `customers` FOR EACH ROW INSERT IGNORE INTO `idgen_migrate_wide_0c9879d1_0` (`id`, `name`, `created_at`) VALUES (NEW.`id`, NEW.`name`, NEW.`created_at`) 
*/;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_migrate_repeat_0c9879d1_0_update_lenient` AFTER UPDATE ON `customers` FOR EACH ROW UPDATE IGNORE `idgen_migrate_wide_0c9879d1_0` SET `id` = NEW.`id`, `name` = NEW.`name`, `created_at` = NEW.`created_at` WHERE `idgen_migrate_wide_0c9879d1_0`.`id` = OLD.`id` 
*/;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_migrate_repeat_0c9879d1_0_delete_lenient` AFTER DELETE ON `customers` FOR EACH ROW DELETE IGNORE FROM `idgen_migrate_wide_0c9879d1_0` WHERE `idgen_migrate_wide_0c9879d1_0`.`id` = OLD.`id` 
*/;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
DROP TABLE IF EXISTS `idgen_migrate_audit`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_audit` (
  `name` varchar(120) NOT NULL,
  `entry` bigint(20) NOT NULL,
  `at_millis` bigint(20) NOT NULL,
  `who` varchar(200) NOT NULL,
  `event` varchar(200) NOT NULL,
  `detail` longtext NOT NULL,
  PRIMARY KEY (`name`,`entry`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `idgen_migrate_audit` VALUES
('customers',1,1735689619308,'operator, process 13766','planned','mysql://idgen@127.0.0.1:28367/idgen_pinned_widening'),
('customers',2,1735689619372,'operator, process 13770','under way to expanded',''),
('customers',3,1735689619389,'operator, process 13770','planned -> expanded','{\"from\":\"planned\",\"to\":\"expanded\",\"checks\":[{\"name\":\"schema\",\"found\":\"the schema matches the plan\",\"open\":true},{\"name\":\"on-update\",\"found\":\"the backfill fires no trigger that was not accepted\",\"open\":true},{\"name\":\"columns\",\"found\":\"no trigger or routine relies on the number of columns\",\"open\":true}],\"steps\":[{\"title\":\"create an empty 64-bit copy of customers\",\"lock\":\"beside\",\"attempts\":1,\"millis\":3,\"held_up_millis\":3,\"held_up_in_all_millis\":3},{\"title\":\"create an empty 64-bit copy of orders\",\"lock\":\"beside\",\"attempts\":1,\"millis\":3,\"held_up_millis\":3,\"held_up_in_all_millis\":3},{\"title\":\"create the triggers that repeat each write\",\"lock\":\"moment\",\"attempts\":1,\"millis\":6,\"held_up_millis\":6,\"held_up_in_all_millis\":6}],\"longest_lock_millis\":6,\"held_up_in_all_millis\":12,\"report\":null}'),
('customers',4,1735689619473,'operator, process 13770','expanded -> backfilling','{\"from\":\"expanded\",\"to\":\"backfilling\",\"checks\":[{\"name\":\"schema\",\"found\":\"the schema matches the plan\",\"open\":true},{\"name\":\"on-update\",\"found\":\"the backfill fires no trigger that was not accepted\",\"open\":true}],\"steps\":[],\"longest_lock_millis\":0,\"held_up_in_all_millis\":0,\"report\":null}'),
('customers',5,1735689619580,'operator, process 13770','backfilling -> backfilled','{\"from\":\"backfilling\",\"to\":\"backfilled\",\"checks\":[{\"name\":\"schema\",\"found\":\"the schema matches the plan\",\"open\":true},{\"name\":\"on-update\",\"found\":\"the backfill fires no trigger that was not accepted\",\"open\":true},{\"name\":\"missing\",\"found\":\"0 rows of customers lack a copy\",\"open\":true},{\"name\":\"missing\",\"found\":\"0 rows of orders lack a copy\",\"open\":true}],\"steps\":[],\"longest_lock_millis\":0,\"held_up_in_all_millis\":0,\"report\":null}');
DROP TABLE IF EXISTS `idgen_migrate_edited`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_edited` (
  `name` varchar(120) NOT NULL,
  `id` varchar(40) NOT NULL,
  PRIMARY KEY (`name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
DROP TABLE IF EXISTS `idgen_migrate_instance`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_instance` (
  `name` varchar(120) NOT NULL,
  `instance` varchar(120) NOT NULL,
  `phase` varchar(40) NOT NULL,
  `seen_millis` bigint(20) NOT NULL,
  `wall_millis` bigint(20) NOT NULL,
  `compared` bigint(20) NOT NULL,
  `mismatches` bigint(20) NOT NULL,
  PRIMARY KEY (`name`,`instance`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
DROP TABLE IF EXISTS `idgen_migrate_ledger`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_ledger` (
  `name` varchar(120) NOT NULL,
  `pass` bigint(20) NOT NULL,
  `chunk` bigint(20) NOT NULL,
  `low` longtext DEFAULT NULL,
  `high` longtext DEFAULT NULL,
  `first_index` bigint(20) NOT NULL,
  `carry` bigint(20) NOT NULL,
  `rows_planned` bigint(20) NOT NULL,
  `last_slot` bigint(20) NOT NULL,
  `done` bigint(20) NOT NULL,
  `filled` bigint(20) NOT NULL,
  `digest` bigint(20) NOT NULL,
  `micros` bigint(20) NOT NULL,
  PRIMARY KEY (`name`,`pass`,`chunk`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `idgen_migrate_ledger` VALUES
('customers',0,0,NULL,NULL,0,-9223372036854775808,3,0,1735689619562,3,0,1862),
('customers',1,0,NULL,NULL,0,-9223372036854775808,3,0,1735689619573,3,0,1491);
DROP TABLE IF EXISTS `idgen_migrate_state`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_state` (
  `name` varchar(120) NOT NULL,
  `phase` varchar(40) NOT NULL,
  `version` bigint(20) NOT NULL,
  `paused` bigint(20) NOT NULL,
  `under_way` varchar(40) DEFAULT NULL,
  `steps_began` bigint(20) NOT NULL,
  `steps_ended` bigint(20) NOT NULL,
  `plan` longtext NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_general_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `idgen_migrate_state` VALUES
('customers','backfilled',5,0,NULL,1735689619371,1735689619388,'{\"format\":2,\"engine\":\"format 2 needs a later idgen\",\"plan\":{\"name\":\"customers\",\"engine\":\"mariadb\",\"target\":{\"scheme\":\"bigint\",\"layout\":\"unused=1:tick=41:node=10:sequence=12\",\"epoch_millis\":0,\"tick_nanos\":1000000000,\"backfill_lane\":1023,\"trigger_lane\":1022},\"suffix\":\"_new\",\"order\":{\"key\":{\"millis\":0}},\"tables\":[{\"schema\":null,\"name\":\"customers\",\"rows\":3,\"bytes\":16384,\"key\":[{\"name\":\"id\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":\"identity\"}],\"rewritten\":false,\"touched\":[]},{\"schema\":null,\"name\":\"orders\",\"rows\":3,\"bytes\":32768,\"key\":[{\"name\":\"number\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":null}],\"rewritten\":false,\"touched\":[]}],\"carriers\":[{\"table\":0,\"column\":{\"name\":\"id\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":\"identity\"},\"new\":\"id_new\"},{\"table\":1,\"column\":{\"name\":\"customer_id\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":null},\"new\":\"customer_id_new\"}],\"indexes\":[{\"table\":0,\"name\":\"PRIMARY\",\"columns\":[\"id\"],\"primary\":true,\"unique\":true,\"constraint\":false},{\"table\":1,\"name\":\"orders_by_customer\",\"columns\":[\"customer_id\"],\"primary\":false,\"unique\":false,\"constraint\":false}],\"references\":[{\"table\":1,\"name\":\"orders_customer\",\"columns\":[\"customer_id\"],\"to\":0,\"to_columns\":[\"id\"],\"clauses\":\" ON DELETE CASCADE\",\"cleared\":[]}],\"findings\":[],\"fence\":1735690620,\"keep_key\":false,\"definitions\":[],\"fingerprint\":{\"column created_at of customers\":\"timestamp\",\"column customer_id of orders\":\"int(11) NOT NULL\",\"column id of customers\":\"int(11) NOT NULL DEFAULT identity\",\"column name of customers\":\"varchar(20) CHARACTER SET latin1 COLLATE latin1_swedish_ci NOT NULL\",\"column number of orders\":\"int(11) NOT NULL\",\"index PRIMARY of customers\":\"unique (id)\",\"index PRIMARY of orders\":\"unique (number)\",\"index orders_by_customer of orders\":\"(customer_id)\",\"property originals\":\"{\\\"tables\\\":[{\\\"definition\\\":\\\"CREATE TABLE `customers` (\\\\n  `id` int(11) NOT NULL AUTO_INCREMENT,\\\\n  `name` varchar(20) NOT NULL,\\\\n  `created_at` timestamp NULL DEFAULT NULL,\\\\n  PRIMARY KEY (`id`)\\\\n) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci\\\",\\\"widened\\\":[\\\"`id` BIGINT NOT NULL AUTO_INCREMENT\\\"],\\\"columns\\\":[\\\"id\\\",\\\"name\\\",\\\"created_at\\\"]},{\\\"definition\\\":\\\"CREATE TABLE `orders` (\\\\n  `number` int(11) NOT NULL,\\\\n  `customer_id` int(11) NOT NULL,\\\\n  PRIMARY KEY (`number`),\\\\n  KEY `orders_by_customer` (`customer_id`),\\\\n  CONSTRAINT `orders_customer` FOREIGN KEY (`customer_id`) REFERENCES `customers` (`id`) ON DELETE CASCADE\\\\n) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci\\\",\\\"widened\\\":[\\\"`customer_id` BIGINT NOT NULL\\\"],\\\"columns\\\":[\\\"number\\\",\\\"customer_id\\\"]}],\\\"keys\\\":[{\\\"table\\\":\\\"orders\\\",\\\"name\\\":\\\"orders_customer\\\",\\\"columns\\\":[\\\"customer_id\\\"],\\\"to\\\":\\\"customers\\\",\\\"to_columns\\\":[\\\"id\\\"],\\\"on_delete\\\":\\\"CASCADE\\\",\\\"on_update\\\":\\\"\\\",\\\"index\\\":\\\"orders_by_customer\\\",\\\"is_kept\\\":true}]}\",\"property whole-definitions\":\"\",\"reference orders_customer of orders\":\"(customer_id) to customers (id) ON DELETE CASCADE\"}}}');
DROP TABLE IF EXISTS `idgen_migrate_wide_0c9879d1_0`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_wide_0c9879d1_0` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `name` varchar(20) NOT NULL,
  `created_at` timestamp NULL DEFAULT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `idgen_migrate_wide_0c9879d1_0` VALUES
(1,'a','2024-01-01 00:00:00'),
(2,'b','2024-01-02 00:00:00'),
(3,'c','2024-01-03 00:00:00');
DROP TABLE IF EXISTS `idgen_migrate_wide_0c9879d1_1`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_wide_0c9879d1_1` (
  `number` int(11) NOT NULL,
  `customer_id` bigint(20) NOT NULL,
  PRIMARY KEY (`number`),
  KEY `orders_by_customer` (`customer_id`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `idgen_migrate_wide_0c9879d1_1` VALUES
(10,1),
(20,2),
(30,2);
DROP TABLE IF EXISTS `orders`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `orders` (
  `number` int(11) NOT NULL,
  `customer_id` int(11) NOT NULL,
  PRIMARY KEY (`number`),
  KEY `orders_by_customer` (`customer_id`),
  CONSTRAINT `orders_customer` FOREIGN KEY (`customer_id`) REFERENCES `customers` (`id`) ON DELETE CASCADE
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `orders` VALUES
(10,1),
(20,2),
(30,2);
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_migrate_repeat_0c9879d1_1_insert_lenient` AFTER INSERT ON `orders` FOR EACH ROW INSERT IGNORE INTO `idgen_migrate_wide_0c9879d1_1` (`number`, `customer_id`) VALUES (NEW.`number`, NEW.`customer_id`) 
*/;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_migrate_repeat_0c9879d1_1_update_lenient` AFTER UPDATE ON `orders` FOR EACH ROW UPDATE IGNORE `idgen_migrate_wide_0c9879d1_1` SET `number` = NEW.`number`, `customer_id` = NEW.`customer_id` WHERE `idgen_migrate_wide_0c9879d1_1`.`number` = OLD.`number` 
*/;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_migrate_repeat_0c9879d1_1_delete_lenient` AFTER DELETE ON `orders` FOR EACH ROW DELETE IGNORE FROM `idgen_migrate_wide_0c9879d1_1` WHERE `idgen_migrate_wide_0c9879d1_1`.`number` = OLD.`number` 
*/;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */;
/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;
/*!40014 SET FOREIGN_KEY_CHECKS=@OLD_FOREIGN_KEY_CHECKS */;
/*!40014 SET UNIQUE_CHECKS=@OLD_UNIQUE_CHECKS */;
/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
/*!40101 SET CHARACTER_SET_RESULTS=@OLD_CHARACTER_SET_RESULTS */;
/*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION */;
/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;
