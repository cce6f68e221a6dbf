CREATE SEQUENCE shelf_counter AS integer;
CREATE TABLE shelves (id int PRIMARY KEY DEFAULT nextval('shelf_counter'::text));
INSERT INTO shelves DEFAULT VALUES;
