CREATE TABLE shelves (id uuid PRIMARY KEY DEFAULT gen_random_uuid());
CREATE TABLE drawers (LIKE shelves INCLUDING ALL);
INSERT INTO shelves SELECT FROM generate_series(1, 9);
INSERT INTO drawers SELECT FROM generate_series(1, 9);
CREATE TABLE pins (id serial PRIMARY KEY, pin_type int, entity_id uuid);
INSERT INTO pins (pin_type, entity_id) SELECT 1, id FROM shelves UNION ALL SELECT 2, id FROM drawers;
