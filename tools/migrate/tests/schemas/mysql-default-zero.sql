CREATE TABLE shelves (id int AUTO_INCREMENT PRIMARY KEY, parent_id int DEFAULT 0);
INSERT INTO shelves (parent_id) VALUES (0), (1), (1);
