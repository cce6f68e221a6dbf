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
DROP SEQUENCE IF EXISTS `idgen_migrate_customers_old`;
CREATE SEQUENCE `idgen_migrate_customers_old` start with -1 minvalue -9223372036854775806 maxvalue -1 increment by -1 cache 1000 nocycle ENGINE=InnoDB;
DO SETVAL(`idgen_migrate_customers_old`, -1, 0);
DROP TABLE IF EXISTS `customers`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `customers` (
  `id` int(11) NOT NULL AUTO_INCREMENT,
  `name` varchar(20) NOT NULL,
  `created_at` timestamp NULL DEFAULT NULL,
  `id_new` bigint(20) INVISIBLE DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `customers_idgen_order` (`created_at`,`id`)
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `customers` (`id`, `name`, `created_at`, `id_new`) VALUES (1,'a','2024-01-01 00:00:00',529448671645790208),
(2,'b','2024-01-02 00:00:00',529811059511390208),
(3,'c','2024-01-03 00:00:00',530173447376990208);
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'PIPES_AS_CONCAT,IGNORE_SPACE,STRICT_TRANS_TABLES,STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_customers_00_insert` BEFORE INSERT ON `customers` FOR EACH ROW BEGIN
IF NEW.`id_new` = -1 THEN SET NEW.`id_new` = NULL;
END IF;
IF NEW.`id_new` IS NULL THEN
BEGIN
DECLARE p, tick BIGINT;
DECLARE s INT DEFAULT CONNECTION_ID() MOD 64;
SET tick = greatest(157852818804, (TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) - (1577836800000000)) * 1000 DIV 1000000);
SET STATEMENT innodb_snapshot_isolation = OFF FOR UPDATE `idgen_migrate_customers_position` SET last = greatest(last + 1, tick * 64) WHERE shard = s;
SET p = (SELECT last FROM `idgen_migrate_customers_position` WHERE shard = s);
SET p = p DIV 64 * 4096 + s * 64 + p MOD 64;
SET NEW.`id_new` = 4186112 + (p DIV 4096) * 4194304 + (p % 4096) * 1;
END;
END IF;
END 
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
/*!50003 SET sql_mode              = 'PIPES_AS_CONCAT,IGNORE_SPACE,STRICT_TRANS_TABLES,STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_customers_00_update` BEFORE UPDATE ON `customers` FOR EACH ROW BEGIN
IF OLD.`id_new` IS NULL AND NEW.`id_new` IS NULL AND (NOT (NEW.`created_at` <=> OLD.`created_at`) OR NOT (NEW.`id` <=> OLD.`id`)) THEN
BEGIN
DECLARE p, tick BIGINT;
DECLARE s INT DEFAULT CONNECTION_ID() MOD 64;
SET tick = greatest(157852818804, (TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) - (1577836800000000)) * 1000 DIV 1000000);
SET STATEMENT innodb_snapshot_isolation = OFF FOR UPDATE `idgen_migrate_customers_position` SET last = greatest(last + 1, tick * 64) WHERE shard = s;
SET p = (SELECT last FROM `idgen_migrate_customers_position` WHERE shard = s);
SET p = p DIV 64 * 4096 + s * 64 + p MOD 64;
SET NEW.`id_new` = 4186112 + (p DIV 4096) * 4194304 + (p % 4096) * 1;
END;
END IF;
IF OLD.`id_new` IS NOT NULL THEN SET NEW.`id_new` = OLD.`id_new`;
END IF;
IF OLD.`id_new` < CAST('662082709320892416' AS SIGNED) AND (NOT (NEW.`created_at` <=> OLD.`created_at`) OR NOT (NEW.`id` <=> OLD.`id`)) THEN
INSERT IGNORE INTO `idgen_migrate_edited` (name, id) SELECT 'customers', CAST(OLD.`id_new` AS DECIMAL(20));
END IF;
END 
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
('customers',1,1735689616694,'operator, process 13748','planned','mysql://idgen@127.0.0.1:28367/idgen_pinned_declared'),
('customers',2,1735689616807,'operator, process 13752','under way to expanded',''),
('customers',3,1735689616826,'operator, process 13752','planned -> expanded','{\"from\":\"planned\",\"to\":\"expanded\",\"checks\":[{\"name\":\"schema\",\"found\":\"the schema matches the plan\",\"open\":true},{\"name\":\"on-update\",\"found\":\"the backfill fires no trigger that was not accepted\",\"open\":true},{\"name\":\"columns\",\"found\":\"no trigger or routine relies on the number of columns\",\"open\":true}],\"steps\":[{\"title\":\"create the triggers\' counters\",\"lock\":\"beside\",\"attempts\":1,\"millis\":2,\"held_up_millis\":2,\"held_up_in_all_millis\":2},{\"title\":\"add columns to customers\",\"lock\":\"moment\",\"attempts\":1,\"millis\":0,\"held_up_millis\":0,\"held_up_in_all_millis\":0},{\"title\":\"create the triggers of customers\",\"lock\":\"moment\",\"attempts\":1,\"millis\":1,\"held_up_millis\":1,\"held_up_in_all_millis\":1},{\"title\":\"add columns to notes\",\"lock\":\"moment\",\"attempts\":1,\"millis\":0,\"held_up_millis\":0,\"held_up_in_all_millis\":0},{\"title\":\"create the triggers of notes\",\"lock\":\"moment\",\"attempts\":1,\"millis\":1,\"held_up_millis\":1,\"held_up_in_all_millis\":1},{\"title\":\"add columns to orders\",\"lock\":\"moment\",\"attempts\":1,\"millis\":0,\"held_up_millis\":0,\"held_up_in_all_millis\":0},{\"title\":\"create the triggers of orders\",\"lock\":\"moment\",\"attempts\":1,\"millis\":1,\"held_up_millis\":1,\"held_up_in_all_millis\":1},{\"title\":\"create index customers_idgen_order of customers\",\"lock\":\"beside\",\"attempts\":1,\"millis\":1,\"held_up_millis\":1,\"held_up_in_all_millis\":1}],\"longest_lock_millis\":2,\"held_up_in_all_millis\":6,\"report\":null}'),
('customers',4,1735689618930,'operator, process 13752','expanded -> dual-write','{\"from\":\"expanded\",\"to\":\"dual-write\",\"checks\":[{\"name\":\"schema\",\"found\":\"the schema matches the plan\",\"open\":true},{\"name\":\"instances\",\"found\":\"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name\",\"open\":true},{\"name\":\"on-update\",\"found\":\"the backfill fires no trigger that was not accepted\",\"open\":true},{\"name\":\"fence\",\"found\":\"apps may write new ids from 2025-01-01T00:00:18.804Z; it is now 2025-01-01T00:00:18.904Z\",\"open\":true}],\"steps\":[],\"longest_lock_millis\":0,\"held_up_in_all_millis\":0,\"report\":null}'),
('customers',5,1735689619006,'operator, process 13752','dual-write -> backfilling','{\"from\":\"dual-write\",\"to\":\"backfilling\",\"checks\":[{\"name\":\"schema\",\"found\":\"the schema matches the plan\",\"open\":true},{\"name\":\"instances\",\"found\":\"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name\",\"open\":true},{\"name\":\"on-update\",\"found\":\"the backfill fires no trigger that was not accepted\",\"open\":true}],\"steps\":[],\"longest_lock_millis\":0,\"held_up_in_all_millis\":0,\"report\":null}'),
('customers',6,1735689619113,'operator, process 13752','backfilling -> backfilled','{\"from\":\"backfilling\",\"to\":\"backfilled\",\"checks\":[{\"name\":\"schema\",\"found\":\"the schema matches the plan\",\"open\":true},{\"name\":\"instances\",\"found\":\"no instance of the app ever joined customers: if the app is running, check that it joins the migration under this name\",\"open\":true},{\"name\":\"on-update\",\"found\":\"the backfill fires no trigger that was not accepted\",\"open\":true},{\"name\":\"missing\",\"found\":\"0 rows of customers lack id_new\",\"open\":true},{\"name\":\"missing\",\"found\":\"0 rows of notes lack about_id_new\",\"open\":true},{\"name\":\"missing\",\"found\":\"0 rows of orders lack customer_id_new\",\"open\":true}],\"steps\":[],\"longest_lock_millis\":0,\"held_up_in_all_millis\":0,\"report\":null}');
DROP TABLE IF EXISTS `idgen_migrate_customers_position`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `idgen_migrate_customers_position` (
  `shard` int(11) NOT NULL,
  `last` bigint(20) NOT NULL,
  PRIMARY KEY (`shard`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `idgen_migrate_customers_position` VALUES
(0,0),
(1,0),
(2,0),
(3,0),
(4,0),
(5,0),
(6,0),
(7,0),
(8,0),
(9,0),
(10,0),
(11,0),
(12,0),
(13,0),
(14,0),
(15,0),
(16,0),
(17,0),
(18,0),
(19,0),
(20,0),
(21,0),
(22,0),
(23,0),
(24,0),
(25,0),
(26,0),
(27,0),
(28,0),
(29,0),
(30,0),
(31,0),
(32,0),
(33,0),
(34,0),
(35,0),
(36,0),
(37,0),
(38,0),
(39,0),
(40,0),
(41,0),
(42,0),
(43,0),
(44,0),
(45,0),
(46,0),
(47,0),
(48,0),
(49,0),
(50,0),
(51,0),
(52,0),
(53,0),
(54,0),
(55,0),
(56,0),
(57,0),
(58,0),
(59,0),
(60,0),
(61,0),
(62,0),
(63,0);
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
('customers',0,0,NULL,'[\"2024-01-03 00:00:00\",\"3\"]',0,-9223372036854775808,3,517747507200000,1735689619085,3,8181628314125819093,1932),
('customers',1,0,NULL,NULL,0,-9223372036854775808,2,0,1735689619096,2,0,2436),
('customers',2,0,NULL,NULL,0,-9223372036854775808,3,0,1735689619107,3,0,1010);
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
('customers','backfilled',6,0,NULL,1735689616805,1735689616824,'{\"format\":2,\"engine\":\"format 2 needs a later idgen\",\"plan\":{\"name\":\"customers\",\"engine\":\"mariadb\",\"target\":{\"scheme\":\"snowflake\",\"layout\":\"unused=1:tick=41:datacenter(node)=5:worker(node)=5:sequence=12\",\"epoch_millis\":1577836800000,\"tick_nanos\":1000000,\"backfill_lane\":1023,\"trigger_lane\":1022},\"suffix\":\"_new\",\"order\":{\"time\":{\"column\":{\"name\":\"created_at\",\"sql_type\":\"timestamp\",\"base\":null,\"kind\":\"time\",\"nullable\":true,\"default\":null},\"believed\":[1577836800000,1735689616804]}},\"tables\":[{\"schema\":null,\"name\":\"customers\",\"rows\":3,\"bytes\":16384,\"key\":[{\"name\":\"id\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":\"identity\"}],\"rewritten\":false,\"touched\":[]},{\"schema\":null,\"name\":\"notes\",\"rows\":2,\"bytes\":16384,\"key\":[{\"name\":\"number\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":null}],\"rewritten\":false,\"touched\":[]},{\"schema\":null,\"name\":\"orders\",\"rows\":3,\"bytes\":32768,\"key\":[{\"name\":\"number\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":null}],\"rewritten\":false,\"touched\":[]}],\"carriers\":[{\"table\":0,\"column\":{\"name\":\"id\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":\"identity\"},\"new\":\"id_new\"},{\"table\":1,\"column\":{\"name\":\"about_id\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":true,\"default\":null},\"new\":\"about_id_new\"},{\"table\":2,\"column\":{\"name\":\"customer_id\",\"sql_type\":\"int(11)\",\"base\":null,\"kind\":\"integer\",\"nullable\":false,\"default\":null},\"new\":\"customer_id_new\"}],\"indexes\":[{\"table\":0,\"name\":\"PRIMARY\",\"columns\":[\"id\"],\"primary\":true,\"unique\":true,\"constraint\":false},{\"table\":2,\"name\":\"orders_by_customer\",\"columns\":[\"customer_id\"],\"primary\":false,\"unique\":false,\"constraint\":false}],\"references\":[{\"table\":2,\"name\":\"orders_customer\",\"columns\":[\"customer_id\"],\"to\":0,\"to_columns\":[\"id\"],\"clauses\":\" ON DELETE CASCADE\",\"cleared\":[]}],\"findings\":[{\"risk\":\"care\",\"what\":\"notes.about_id is a declared reference: from the phase constrained until the old ids are dropped, triggers refuse a reference to a missing row, so write the row of customers first\",\"name\":\"\"}],\"fence\":157852818804,\"keep_key\":false,\"definitions\":[],\"fingerprint\":{\"column about of notes\":\"varchar(20) CHARACTER SET latin1 COLLATE latin1_swedish_ci\",\"column about_id of notes\":\"int(11)\",\"column created_at of customers\":\"timestamp\",\"column customer_id of orders\":\"int(11) NOT NULL\",\"column id of customers\":\"int(11) NOT NULL DEFAULT identity\",\"column name of customers\":\"varchar(20) CHARACTER SET latin1 COLLATE latin1_swedish_ci NOT NULL\",\"column number of notes\":\"int(11) NOT NULL\",\"column number of orders\":\"int(11) NOT NULL\",\"index PRIMARY of customers\":\"unique (id)\",\"index PRIMARY of notes\":\"unique (number)\",\"index PRIMARY of orders\":\"unique (number)\",\"index orders_by_customer of orders\":\"(customer_id)\",\"property declared 1 about_id\":\"{\\\"when\\\":[{\\\"name\\\":\\\"about\\\",\\\"sql_type\\\":\\\"varchar(20) CHARACTER SET latin1 COLLATE latin1_swedish_ci\\\",\\\"base\\\":null,\\\"kind\\\":\\\"text\\\",\\\"nullable\\\":true,\\\"default\\\":null},[\\\"customer\\\"]],\\\"zero\\\":true}\",\"property snapshot-isolation\":\"\",\"property whole-definitions\":\"\",\"reference orders_customer of orders\":\"(customer_id) to customers (id) ON DELETE CASCADE\"}}}');
DROP TABLE IF EXISTS `notes`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `notes` (
  `number` int(11) NOT NULL,
  `about` varchar(20) DEFAULT NULL,
  `about_id` int(11) DEFAULT NULL,
  `about_id_new` bigint(20) INVISIBLE DEFAULT NULL,
  PRIMARY KEY (`number`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `notes` (`number`, `about`, `about_id`, `about_id_new`) VALUES (1,'customer',3,530173447376990208),
(2,'order',10,10);
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'PIPES_AS_CONCAT,IGNORE_SPACE,STRICT_TRANS_TABLES,STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_customers_01_insert` BEFORE INSERT ON `notes` FOR EACH ROW BEGIN
IF NEW.`about_id` IS NOT NULL OR NEW.`about_id_new` IS NULL THEN
IF NEW.`about_id` IS NULL THEN SET NEW.`about_id_new` = NULL;
ELSEIF (NEW.`about` IS NULL OR NEW.`about` NOT IN ('customer') OR NEW.`about_id` IS NOT NULL AND NEW.`about_id` = 0) THEN SET NEW.`about_id_new` = NEW.`about_id`;
ELSE SET NEW.`about_id_new` = (SELECT r.`id_new` FROM `customers` r WHERE r.`id` = NEW.`about_id` LOCK IN SHARE MODE);
END IF;
ELSE
IF NEW.`about_id_new` IS NULL THEN SET NEW.`about_id` = NULL;
ELSEIF (NEW.`about` IS NULL OR NEW.`about` NOT IN ('customer') OR NEW.`about_id_new` IS NOT NULL AND NEW.`about_id_new` = 0) THEN SET NEW.`about_id` = NEW.`about_id_new`;
ELSE SET NEW.`about_id` = (SELECT r.`id` FROM `customers` r WHERE r.`id_new` = NEW.`about_id_new` LOCK IN SHARE MODE);
IF NEW.`about_id` IS NULL THEN SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 1452, MESSAGE_TEXT = 'idgen: notes.about_id breaks its foreign key: no row has this id';
END IF;
END IF;
END IF;
END 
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
/*!50003 SET sql_mode              = 'PIPES_AS_CONCAT,IGNORE_SPACE,STRICT_TRANS_TABLES,STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_customers_01_update` BEFORE UPDATE ON `notes` FOR EACH ROW BEGIN
IF (NOT (NEW.`about_id` <=> OLD.`about_id`) OR NOT (NEW.`about` <=> OLD.`about`) AND NOT (NOT (NEW.`about_id_new` <=> OLD.`about_id_new`))) OR (NEW.`about_id_new` IS NULL AND OLD.`about_id_new` IS NOT NULL) THEN
IF NEW.`about_id` IS NULL THEN SET NEW.`about_id_new` = NULL;
ELSEIF (NEW.`about` IS NULL OR NEW.`about` NOT IN ('customer') OR NEW.`about_id` IS NOT NULL AND NEW.`about_id` = 0) THEN SET NEW.`about_id_new` = NEW.`about_id`;
ELSE SET NEW.`about_id_new` = (SELECT r.`id_new` FROM `customers` r WHERE r.`id` = NEW.`about_id` LOCK IN SHARE MODE);
END IF;
ELSEIF (OLD.`about_id_new` IS NOT NULL OR OLD.`about_id` IS NULL) AND NOT (NEW.`about_id_new` <=> OLD.`about_id_new`) THEN
IF NEW.`about_id_new` IS NULL THEN SET NEW.`about_id` = NULL;
ELSEIF (NEW.`about` IS NULL OR NEW.`about` NOT IN ('customer') OR NEW.`about_id_new` IS NOT NULL AND NEW.`about_id_new` = 0) THEN SET NEW.`about_id` = NEW.`about_id_new`;
ELSE SET NEW.`about_id` = (SELECT r.`id` FROM `customers` r WHERE r.`id_new` = NEW.`about_id_new` LOCK IN SHARE MODE);
IF NEW.`about_id` IS NULL THEN SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 1452, MESSAGE_TEXT = 'idgen: notes.about_id breaks its foreign key: no row has this id';
END IF;
END IF;
END IF;
END 
*/;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
DROP TABLE IF EXISTS `orders`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `orders` (
  `number` int(11) NOT NULL,
  `customer_id` int(11) NOT NULL,
  `customer_id_new` bigint(20) INVISIBLE DEFAULT NULL,
  PRIMARY KEY (`number`),
  KEY `orders_by_customer` (`customer_id`),
  CONSTRAINT `orders_customer` FOREIGN KEY (`customer_id`) REFERENCES `customers` (`id`) ON DELETE CASCADE
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
/*!40101 SET character_set_client = @saved_cs_client */;
INSERT INTO `orders` (`number`, `customer_id`, `customer_id_new`) VALUES (10,1,529448671645790208),
(20,2,529811059511390208),
(30,2,529811059511390208);
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_unicode_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'PIPES_AS_CONCAT,IGNORE_SPACE,STRICT_TRANS_TABLES,STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_customers_02_insert` BEFORE INSERT ON `orders` FOR EACH ROW BEGIN
IF NEW.`customer_id_new` = -1 THEN SET NEW.`customer_id_new` = NULL;
END IF;
IF NEW.`customer_id` = -2147483648 THEN IF NEW.`customer_id_new` IS NOT NULL OR NOT EXISTS (SELECT 1 FROM `customers` r WHERE r.`id` = NEW.`customer_id`) THEN SET NEW.`customer_id` = NULL;
END IF;
END IF;
IF NEW.`customer_id` IS NOT NULL OR NEW.`customer_id_new` IS NULL THEN
IF NEW.`customer_id` IS NULL THEN SET NEW.`customer_id_new` = NULL;
ELSE SET NEW.`customer_id_new` = (SELECT r.`id_new` FROM `customers` r WHERE r.`id` = NEW.`customer_id` LOCK IN SHARE MODE);
END IF;
ELSE
IF NEW.`customer_id_new` IS NULL THEN SET NEW.`customer_id` = NULL;
ELSE SET NEW.`customer_id` = (SELECT r.`id` FROM `customers` r WHERE r.`id_new` = NEW.`customer_id_new` LOCK IN SHARE MODE);
IF NEW.`customer_id` IS NULL THEN SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 1452, MESSAGE_TEXT = 'idgen: orders.customer_id breaks its foreign key: no row has this id';
END IF;
END IF;
END IF;
END 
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
/*!50003 SET sql_mode              = 'PIPES_AS_CONCAT,IGNORE_SPACE,STRICT_TRANS_TABLES,STRICT_ALL_TABLES,ERROR_FOR_DIVISION_BY_ZERO,NO_AUTO_CREATE_USER,NO_ENGINE_SUBSTITUTION' */ ;
/*!50003 CREATE*/ /*!50017*/ /*!50003 TRIGGER `idgen_customers_02_update` BEFORE UPDATE ON `orders` FOR EACH ROW BEGIN
IF NOT (NEW.`customer_id` <=> OLD.`customer_id`) OR (NEW.`customer_id_new` IS NULL AND OLD.`customer_id_new` IS NOT NULL) THEN
IF NEW.`customer_id` IS NULL THEN SET NEW.`customer_id_new` = NULL;
ELSE SET NEW.`customer_id_new` = (SELECT r.`id_new` FROM `customers` r WHERE r.`id` = NEW.`customer_id` LOCK IN SHARE MODE);
END IF;
ELSEIF (OLD.`customer_id_new` IS NOT NULL OR OLD.`customer_id` IS NULL) AND NOT (NEW.`customer_id_new` <=> OLD.`customer_id_new`) THEN
IF NEW.`customer_id_new` IS NULL THEN SET NEW.`customer_id` = NULL;
ELSE SET NEW.`customer_id` = (SELECT r.`id` FROM `customers` r WHERE r.`id_new` = NEW.`customer_id_new` LOCK IN SHARE MODE);
IF NEW.`customer_id` IS NULL THEN SIGNAL SQLSTATE '23000' SET MYSQL_ERRNO = 1452, MESSAGE_TEXT = 'idgen: orders.customer_id breaks its foreign key: no row has this id';
END IF;
END IF;
END IF;
END 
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
