CREATE TABLE shelves (id serial PRIMARY KEY);
CREATE TABLE boxes (id serial PRIMARY KEY, shelf_id int NOT NULL REFERENCES shelves) WITH (autovacuum_enabled = off);
INSERT INTO shelves SELECT FROM generate_series(1, 200);
INSERT INTO boxes (shelf_id) SELECT 1 + g / 5 FROM generate_series(1, 990) g;
CREATE INDEX by_shelf ON boxes (shelf_id);
ALTER TABLE boxes CLUSTER ON by_shelf, ALTER shelf_id SET (n_distinct = -0.2);
ANALYZE;
