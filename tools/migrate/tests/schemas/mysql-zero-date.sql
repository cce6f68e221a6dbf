SET sql_mode = '';
CREATE TABLE shelves (id int AUTO_INCREMENT PRIMARY KEY, dusted datetime NOT NULL DEFAULT '0000-00-00 00:00:00');
INSERT INTO shelves (dusted) VALUES ('2026-03-01');
